// The enrolment tokens that can still place an agent.
import type { JSX } from "preact";
import { api, byId, now } from "../api/client";
import { useAll } from "../api/load";
import { plural } from "../time";
import { Action } from "./form";
import { Nothing } from "./page";

export function EnrolmentTokens(): JSX.Element | null {
  const { data = [], error, reload } = useAll("/enrollment-tokens", 30);
  const open = data.filter(({ used = 0, uses = 1, expires_at }) => used < uses && Date.parse(expires_at) > now());
  if (open.length === 0) return error ? <Nothing error={error} loaded={false}> </Nothing> : null;
  return (
    <details class="sunken">
      <summary>{plural(open.length, "open token")}</summary>
      <ul class="lines">
        {open.map(({ id, region, used, uses, expires_at }) => (
          <li key={id} class="channel">
            <span class="grow"><b>{region}</b> <small>{used} of {uses} used, until {new Date(expires_at).toLocaleString()}</small></span>
            <Action class="button small" sure={`Withdraw this token for ${region}? Agents that it enrolled stay.`}
              act={async () => { await api.DELETE("/enrollment-tokens/{id}", byId(id)); reload(); }}>Withdraw</Action>
          </li>
        ))}
      </ul>
    </details>
  );
}
