// One named secret: where its value comes from, where it may go, and what uses it.
import { KeyRound } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { isAdmin, mayRotate } from "../auth/permissions";
import { api, byId, now } from "../api/client";
import type { Me, Secret, SecretUse } from "../api/types";
import { copy } from "../clipboard";
import { href } from "../routes";
import { reference } from "./draft";
import { span } from "../time";
import { Action } from "../parts/form";
import { ChangeSecret, RotateSecret } from "./secret-forms";
import { Time } from "../parts/time";

/** More uses than these are behind a summary. */
const OPEN_USES = 8;

interface SecretLineProps {
  secret: Secret;
  me: Me | undefined;
  reload: () => void;
}

export function SecretLine({ secret, me, reload }: SecretLineProps): JSX.Element {
  const [form, setForm] = useState<"rotate" | "change" | null>(null);
  const [status, setStatus] = useState("");
  const toggle = (which: "rotate" | "change") => (): void => {
    setStatus("");
    setForm(form === which ? null : which);
  };
  const saved = (message: string) => (): void => {
    setForm(null);
    setStatus(message);
    reload();
  };
  const copyReference = async (): Promise<void> => {
    await copy(reference(secret.name));
    setStatus(`Copied ${reference(secret.name)}`);
  };
  const remove = async (): Promise<void> => {
    await api.DELETE("/secrets/{id}", byId(secret.id));
    reload();
  };
  return (
    <li id={secret.id} class="channel secret resource">
      <span class="emblem">
        <KeyRound aria-hidden="true" />
      </span>
      <div class="grow">
        <b>{secret.name}</b>
        <Failure secret={secret} />
        <Facts secret={secret} />
        <span role="status">{status}</span>
      </div>
      <div class="inline">
        <Action class="button small" act={copyReference}>
          Copy reference
        </Action>
        {mayRotate(me, secret) && (
          <button
            type="button"
            class="button small"
            aria-expanded={form === "rotate"}
            onClick={toggle("rotate")}
          >
            Rotate
          </button>
        )}
        {isAdmin(me) && (
          <button
            type="button"
            class="button small"
            aria-expanded={form === "change"}
            onClick={toggle("change")}
          >
            Edit
          </button>
        )}
        {isAdmin(me) && (
          <Action
            class="button small"
            sure={`Delete ${secret.name}? Its value cannot be restored.`}
            act={remove}
          >
            Delete
          </Action>
        )}
      </div>
      {form === "rotate" && (
        <RotateSecret secret={secret} saved={saved("Secret rotated.")} cancel={toggle("rotate")} />
      )}
      {form === "change" && (
        <ChangeSecret secret={secret} saved={saved("Changes saved.")} cancel={toggle("change")} />
      )}
    </li>
  );
}

function Failure({ secret: { failing_since, failure } }: { secret: Secret }): JSX.Element | null {
  if (!failing_since) return null;
  return (
    <span class="rule">
      Refresh failing for {span(Math.max(0, now() - Date.parse(failing_since)))}: {failure}. The
      last known value is still in use.
    </span>
  );
}

const Facts = ({ secret }: { secret: Secret }): JSX.Element => (
  <dl class="facts-list">
    <div>
      <dt>Allowed hosts</dt>
      <dd>{secret.hosts.join(", ")}</dd>
    </div>
    {secret.source && (
      <div>
        <dt>Source</dt>
        <dd>
          <code>{secret.source}</code>{" "}
          {secret.refreshed_at && (
            <small>
              last refreshed <Time at={secret.refreshed_at} now={now()} />
            </small>
          )}
        </dd>
      </div>
    )}
    <div>
      <dt>Value</dt>
      <dd>
        {secret.source ? "Last changed" : "Entered manually, last changed"}{" "}
        <Time at={secret.value_changed_at} now={now()} />
      </dd>
    </div>
    <div>
      <dt>Used by</dt>
      <dd>
        <Uses secret={secret} />
      </dd>
    </div>
  </dl>
);

const pageOf = ({ kind, id }: SecretUse): string =>
  kind === "monitor" ? `/monitors/${id}` : `/notifications?channel=${id}`;

function Uses({ secret: { uses, used_by } }: { secret: Secret }): JSX.Element {
  if (uses === 0) return <>Not in use</>;
  const list = (
    <ul class="facts">
      {used_by.map((use) => (
        <li key={use.id}>
          {use.kind} <a href={href(pageOf(use))}>{use.name}</a>
        </li>
      ))}
      {uses > used_by.length && <li>and {uses - used_by.length} more</li>}
    </ul>
  );
  return uses > OPEN_USES ? (
    <details>
      <summary>{uses} monitors and channels</summary>
      {list}
    </details>
  ) : (
    list
  );
}
