// The first step: an agent is online.
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { askNow, live } from "../api/board";
import { may } from "../api/me";
import type { Agent } from "../api/types";
import { Enrol } from "../parts/enrol";
import { Glyph } from "../parts/glyph";
import { Nothing } from "../parts/page";
import { plural } from "../time";
import { ownAgent } from "./one-host";
import { Step } from "./step";

export function AgentStep({ online, error }: { online: Agent[] | undefined; error: string }): JSX.Element {
  const isDone = Boolean(online?.length);
  useEffect(() => {
    if (isDone) ownAgent.value = "";
  }, [isDone]);
  return (
    <Step isDone={isDone} title="Place an agent">
      {!online || !live.value ? <Nothing error={error} loaded={false}> </Nothing>
        : isDone ? <Online agents={online} /> : <Awaited regions={live.value.regions} />}
    </Step>
  );
}

const Online = ({ agents }: { agents: Agent[] }): JSX.Element => (
  <p role="status">
    {agents.length === 1 ? <>The agent on <b>{agents[0]?.host_name}</b> is</> : `${plural(agents.length, "agent")} are`} online
    in <b>{[...new Set(agents.map(({ region }) => region))].sort().join(", ")}</b>.
  </p>
);

function Awaited({ regions }: { regions: string[] }): JSX.Element {
  const awaited = ownAgent.value ? "this host's own agent" : regions.length > 0 ? `an agent in ${regions.join(", ")}` : "";
  // A new token makes a region. The form must then stay open, because it shows the line to paste.
  const isFormOpen = useRef(!awaited).current;
  return (
    <>
      {awaited ? (
        <>
          <p role="status" class="waiting"><Glyph state="unknown" /> Waiting for {awaited}. This page goes on by itself.</p>
          <p class="hint">If it takes more than a minute, <code>hyperverge-agent doctor</code> on its host says why.</p>
        </>
      ) : <p>Agents check your targets, each from its region. One on this machine is enough to begin.</p>}
      {may("admin") ? (
        <details open={isFormOpen}>
          <summary>Install an agent</summary>
          <Enrol regions={regions} reload={askNow} />
        </details>
      ) : <p class="hint">An admin can install one.</p>}
    </>
  );
}
