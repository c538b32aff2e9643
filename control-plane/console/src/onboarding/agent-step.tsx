// The first step: an agent is online.
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { askNow, live } from "../api/board";
import { may } from "../api/me";
import type { Agent } from "../api/types";
import { Enrol } from "../regions/enrolment-form";
import { Glyph } from "../parts/glyph";
import { Nothing } from "../parts/page";
import { plural } from "../time";
import { ownAgent } from "./single-host";
import { Step } from "./step";

export function AgentStep({
  online,
  error,
}: {
  online: Agent[] | undefined;
  error: string;
}): JSX.Element {
  const isDone = Boolean(online?.length);
  useEffect(() => {
    if (isDone) ownAgent.value = "";
  }, [isDone]);
  return (
    <Step isDone={isDone} title="Install an agent">
      {!online || !live.value ? (
        <Nothing error={error} loaded={false}>
          {" "}
        </Nothing>
      ) : isDone ? (
        <Online agents={online} />
      ) : (
        <Awaited regions={live.value.regions} />
      )}
    </Step>
  );
}

const Online = ({ agents }: { agents: Agent[] }): JSX.Element => (
  <p role="status">
    {agents.length === 1 ? (
      <>
        The agent on <b>{agents[0]?.host_name}</b> is
      </>
    ) : (
      `${plural(agents.length, "agent")} are`
    )}{" "}
    online in <b>{[...new Set(agents.map(({ region }) => region))].sort().join(", ")}</b>.
  </p>
);

function Awaited({ regions }: { regions: string[] }): JSX.Element {
  const awaited = ownAgent.value
    ? "the local agent"
    : regions.length > 0
      ? `an agent in ${regions.join(", ")}`
      : "";
  // A new token makes a region. The form must then stay open, because it shows the line to paste.
  const isFormOpen = useRef(!awaited).current;
  return (
    <>
      {awaited ? (
        <>
          <p role="status" class="waiting">
            <Glyph state="unknown" /> Waiting for {awaited} to connect. This page updates
            automatically.
          </p>
          <p class="hint">
            If this takes more than a minute, run <code>hyperverge-agent doctor</code> on the
            agent's host.
          </p>
        </>
      ) : (
        <p>Agents run your checks from each region. One agent is enough to get started.</p>
      )}
      {may("admin") ? (
        <details open={isFormOpen}>
          <summary>Installation instructions</summary>
          <Enrol regions={regions} reload={askNow} />
        </details>
      ) : (
        <p class="hint">Ask an admin to install an agent.</p>
      )}
    </>
  );
}
