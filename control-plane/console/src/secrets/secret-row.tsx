// A row in the secret list, with the secret's source, allowed hosts and usage.
import { KeyRound } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId, now } from "../api/client";
import type { Me, Secret, SecretUse } from "../api/types";
import { isAdmin, mayRotateSecret } from "../auth/permissions";
import { copyToClipboard } from "../clipboard";
import { Action } from "../parts/form";
import { Time } from "../parts/time";
import { leaveOrAsk } from "../parts/unsaved";
import { href } from "../routes";
import { span } from "../time";
import { secretReference } from "./draft";
import { EditSecretForm, RotateSecretForm } from "./secret-forms";

/**
 * A secret's row lists the monitors and channels that use the secret. The list starts collapsed if
 * it is longer than this.
 */
const MAX_USAGES_BEFORE_COLLAPSING = 8;

interface SecretRowProps {
  secret: Secret;
  me: Me | undefined;
  reload: () => void;
}

export function SecretRow({ secret, me, reload }: SecretRowProps): JSX.Element {
  const [openForm, setOpenForm] = useState<"rotate" | "change" | null>(null);
  const [status, setStatus] = useState("");

  const toggleForm = (form: "rotate" | "change") => (): void => {
    setStatus("");
    if (openForm === form) setOpenForm(null);
    else void leaveOrAsk(() => setOpenForm(form), document.getElementById(secret.id) ?? undefined);
  };

  const closeWithMessage = (message: string) => (): void => {
    setOpenForm(null);
    setStatus(message);
    reload();
  };

  const copyReference = async (): Promise<void> => {
    await copyToClipboard(secretReference(secret.name));
    setStatus(`Copied ${secretReference(secret.name)}`);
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
        <RefreshError secret={secret} />
        <SecretDetails secret={secret} />
        <span role="status">{status}</span>
      </div>
      <div class="inline">
        <Action class="button small" act={copyReference}>
          Copy reference
        </Action>
        {mayRotateSecret(me, secret) && (
          <button
            type="button"
            class="button small"
            aria-expanded={openForm === "rotate"}
            onClick={toggleForm("rotate")}
          >
            Rotate
          </button>
        )}
        {isAdmin(me) && (
          <button
            type="button"
            class="button small"
            aria-expanded={openForm === "change"}
            onClick={toggleForm("change")}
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
      {openForm === "rotate" && (
        <RotateSecretForm
          secret={secret}
          onSaved={closeWithMessage("Secret rotated.")}
          cancel={toggleForm("rotate")}
        />
      )}
      {openForm === "change" && (
        <EditSecretForm
          secret={secret}
          onSaved={closeWithMessage("Changes saved.")}
          cancel={toggleForm("change")}
        />
      )}
    </li>
  );
}

interface RefreshErrorProps {
  secret: Secret;
}

function RefreshError({
  secret: { failing_since, failure },
}: RefreshErrorProps): JSX.Element | null {
  if (!failing_since) return null;

  return (
    <span class="rule">
      Refresh failing for {span(Math.max(0, now() - Date.parse(failing_since)))}: {failure}. The
      last known value is still in use.
    </span>
  );
}

const SecretDetails = ({ secret }: { secret: Secret }): JSX.Element => (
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
        <UsedByList secret={secret} />
      </dd>
    </div>
  </dl>
);

const resourcePath = ({ kind, id }: SecretUse): string =>
  kind === "monitor" ? `/monitors/${id}` : `/notifications?channel=${id}`;

function UsedByList({ secret: { uses, used_by } }: { secret: Secret }): JSX.Element {
  if (uses === 0) return <>Not in use</>;

  const list = (
    <ul class="facts">
      {used_by.map((usage) => (
        <li key={usage.id}>
          {usage.kind} <a href={href(resourcePath(usage))}>{usage.name}</a>
        </li>
      ))}
      {uses > used_by.length && <li>and {uses - used_by.length} more</li>}
    </ul>
  );

  return uses > MAX_USAGES_BEFORE_COLLAPSING ? (
    <details>
      <summary>{uses} monitors and channels</summary>
      {list}
    </details>
  ) : (
    list
  );
}
