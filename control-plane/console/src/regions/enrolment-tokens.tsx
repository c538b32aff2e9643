// Lists the enrolment tokens that haven't expired or been used up.
import type { JSX } from "preact";
import { api, byId, now } from "../api/client";
import { useAll } from "../api/load";
import { full, plural } from "../time";
import { Action } from "../parts/form";
import { Nothing } from "../parts/page";

export function EnrolmentTokens(): JSX.Element | null {
  const { data = [], error, reload } = useAll("/enrollment-tokens", 30);
  const activeTokens = data.filter(
    ({ used = 0, uses = 1, expires_at }) => used < uses && Date.parse(expires_at) > now(),
  );
  if (activeTokens.length === 0) {
    return error ? (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    ) : null;
  }

  return (
    <details class="sunken">
      <summary>{plural(activeTokens.length, "active enrolment token")}</summary>
      <ul class="lines">
        {activeTokens.map(({ id, region, used, uses, expires_at }) => (
          <li key={id} class="channel">
            <span class="grow">
              <b>{region}</b>{" "}
              <small>
                {used} of {uses} used, expires {full(expires_at)}
              </small>
            </span>
            <Action
              class="button small"
              sure={`Revoke this enrolment token for ${region}? Agents that are already enrolled are not affected.`}
              act={async () => {
                await api.DELETE("/enrollment-tokens/{id}", byId(id));
                reload();
              }}
            >
              Revoke
            </Action>
          </li>
        ))}
      </ul>
    </details>
  );
}
