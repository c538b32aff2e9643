// Three steps to the first notification. Each ticks itself off.
import type { ComponentChildren, JSX } from "preact";
import { useLoad } from "../api/load";
import { may } from "../api/me";
import { Page } from "../parts/page";
import { href } from "../routes";

export function FirstRun(): JSX.Element {
  const agents = useLoad("/agents", { query: { limit: 1 } }, 3).data?.items ?? [];
  const channels = useLoad("/channels", { query: { limit: 1 } }, 3).data?.items ?? [];
  return (
    <Page title="Welcome">
      <ol class="card first-run">
        <Step done={agents.length > 0} title="Place an agent">
          Agents check your targets. One on this machine is enough to begin. <a href={href("/regions")}>Add a region and its agent</a>
        </Step>
        <Step done={channels.length > 0} title="Choose who is notified">
          A mail address, a Slack channel or a webhook. <a href={href("/notifications")}>Add a channel</a>
        </Step>
        <Step done={false} title="Name a target">
          A web page, an API, a mail server, a certificate.{" "}
          {may("editor") && <><a class="button main" href={href("/monitors/new")}>New monitor</a> <a class="button" href={href("/import")}>Import</a></>}
        </Step>
      </ol>
    </Page>
  );
}

const Step = ({ done, title, children }: { done: boolean; title: string; children: ComponentChildren }): JSX.Element => (
  <li class={done ? "done" : ""}>
    <h2>{title}{done && <small> done</small>}</h2>
    <p>{children}</p>
  </li>
);
