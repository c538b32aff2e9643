// Three steps from an empty installation to a test message that arrived. Each ticks itself off.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { live } from "../api/board";
import { useLoad } from "../api/load";
import { may } from "../api/me";
import type { ChannelTest } from "../api/types";
import { Page } from "../parts/page";
import { href } from "../routes";
import { AgentStep } from "../onboarding/agent-step";
import { isStarting } from "../onboarding/continue-setup";
import { ChannelStep } from "../onboarding/channel-step";
import { TargetStep } from "../onboarding/monitor-step";
import "../onboarding/onboarding.css";

const REFRESH_SECONDS = 2;

export function Start(): JSX.Element {
  const agents = useLoad("/agents", { query: { limit: 200, state: "enrolled" } }, REFRESH_SECONDS);
  const online = agents.data?.items.filter((agent) => agent.last_heartbeat_at && !agent.lost_at);
  /** The board has a new monitor only after a moment. */
  const [created, setCreated] = useState<string>();
  const monitor = live.value?.items.get(created ?? "") ?? live.value?.items.values().next().value;
  const [tested, setTested] = useState<ChannelTest | null>(null);
  const isChecked = monitor?.enabled === true && monitor.verdict !== "unknown";
  const isReady = Boolean(online?.length) && isChecked && tested?.accepted === true;
  useEffect(() => {
    isStarting.value = !isReady;
  }, [isReady]);
  return (
    <Page title="Welcome">
      <div class="start">
        <p class="lead">Set up your first monitor and alert in three steps.</p>
        <ol class="card">
          <AgentStep online={online} error={agents.error} />
          <TargetStep id={monitor?.id ?? created} isDone={isChecked} created={setCreated} />
          <ChannelStep tested={tested} setTested={setTested} />
        </ol>
        <div role="status">
          {isReady && (
            <div class="card ready">
              <h2>Setup complete</h2>
              <p>
                HyperVerge is now monitoring <b>{monitor.title ?? monitor.name}</b>. By default,
                alerts go to the channel you just tested.
              </p>
              <div class="inline">
                <a class="button main" href={href("/")}>
                  View monitors
                </a>
                <a class="button" href={href("/regions?view=agents")}>
                  Add a region
                </a>
                {may("admin") && (
                  <a class="button" href={href("/settings?part=readiness")}>
                    Prepare for production
                  </a>
                )}
              </div>
            </div>
          )}
        </div>
      </div>
    </Page>
  );
}
