// Step 1 of the setup guide: install an agent.
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { askNow, live } from "../api/board";
import { hasRole } from "../api/me";
import type { Agent } from "../api/types";
import { EnrolmentForm } from "../regions/enrolment-form";
import { Glyph } from "../parts/glyph";
import { Nothing } from "../parts/page";
import { plural } from "../time";
import { expectsLocalAgent } from "./single-host";
import { SetupStep } from "./step";

interface AgentStepProps {
  onlineAgents: Agent[] | undefined;
  error: string;
}

export function AgentStep({ onlineAgents, error }: AgentStepProps): JSX.Element {
  const isDone = Boolean(onlineAgents?.length);

  useEffect(() => {
    if (isDone) expectsLocalAgent.value = "";
  }, [isDone]);

  return (
    <SetupStep isDone={isDone} title="Install an agent">
      <AgentStatus onlineAgents={onlineAgents} error={error} />
    </SetupStep>
  );
}

function AgentStatus({ onlineAgents, error }: AgentStepProps): JSX.Element {
  if (!onlineAgents || !live.value) {
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  }
  if (onlineAgents.length > 0) return <OnlineAgents agents={onlineAgents} />;
  return <WaitingForAgent regions={live.value.regions} />;
}

const OnlineAgents = ({ agents }: { agents: Agent[] }): JSX.Element => (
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

function describeExpectedAgent(regions: string[]): string {
  if (expectsLocalAgent.value) return "the local agent";
  return regions.length > 0 ? `an agent in ${regions.join(", ")}` : "";
}

function WaitingForAgent({ regions }: { regions: string[] }): JSX.Element {
  const expectedAgent = describeExpectedAgent(regions);

  // Decide only on the first render whether the token form is open. Creating a token adds a region,
  // and that sets `expectedAgent`. The form must stay open then, because it shows the install
  // command.
  const isFormOpen = useRef(!expectedAgent).current;

  return (
    <>
      {expectedAgent ? (
        <>
          <p role="status" class="waiting">
            <Glyph state="unknown" /> Waiting for {expectedAgent} to connect. This page updates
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
      {hasRole("admin") ? (
        <details open={isFormOpen}>
          <summary>Installation instructions</summary>
          <EnrolmentForm regions={regions} reload={askNow} />
        </details>
      ) : (
        <p class="hint">Ask an admin to install an agent.</p>
      )}
    </>
  );
}
