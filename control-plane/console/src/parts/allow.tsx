// The exact lines that let an agent, or the control plane, reach a private address.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { RegionState } from "../api/types";
import { isNetwork, safeDestination } from "../egress";
import { Command } from "./command";
import { TextField } from "./inputs";

type Result = Pick<RegionState, "region" | "blocked_destination">;

/** One box for each destination that agents refused. */
export function AllowTarget({ results }: { results: Result[] }): JSX.Element {
  const byDestination = Map.groupBy(results, (result) => safeDestination(result.blocked_destination));
  return <>{[...byDestination].map(([destination, alike]) => destination && <AgentLines key={destination} destination={destination} regions={alike.map(({ region }) => region)} />)}</>;
}

function AgentLines({ destination, regions }: { destination: string; regions: string[] }): JSX.Element {
  const [typed, setTyped] = useState("");
  const isName = !isNetwork(destination);
  const address = (isName ? [typed.trim()] : [destination]).find(isNetwork) ?? "ADDRESS";
  return (
    <div class="allow">
      <p><b>{destination} {isName ? "has" : "is"} a private address.</b> An agent checks it only if its own host allows that.</p>
      {isName && (
        <TextField label="Its address or network" name="address" example="10.0.0.0/8" value={typed} change={setTyped}
          hint={`On the agent's host, "getent ahosts ${destination}" prints its addresses.`} />
      )}
      <p>Run this on each agent's host in the {regions.length === 1 ? "region" : "regions"} <b>{regions.join(", ")}</b>:</p>
      <Command text={`sudo hyperverge-agent allow ${address} && sudo systemctl restart hyperverge-agent`} />
      <details>
        <summary>In a container, or with an older agent</summary>
        <p>Start the one-host container with:</p>
        <Command text={`--env HYPERVERGE_AGENT_EGRESS__ALLOW=${address}`} />
        <p>Start the agent's own container with:</p>
        <Command text={`--env HYPERVERGE_EGRESS__ALLOW=${address}`} />
        <p>Agents of 0.3.0 and older lack the command. Add the address to <code>[egress] allow</code> in <code>/etc/hyperverge/agent.toml</code>, and restart the agent.</p>
      </details>
    </div>
  );
}

/** For the error of a test message. */
export function AllowReceiver({ address }: { address: string | null | undefined }): JSX.Element | null {
  if (!address || !isNetwork(address)) return null;
  return (
    <div class="allow">
      <p><b>{address} is a private address.</b> The control plane sends to it only if its settings allow that.</p>
      <p>Set this under <code>[egress]</code> in <code>/etc/hyperverge/control-plane.toml</code>, or add the address to the list that is there:</p>
      <Command text={`allow = ["${address}"]`} />
      <p>Then reload the control plane:</p>
      <Command text="sudo systemctl reload hyperverge-control-plane" />
      <details>
        <summary>In a container</summary>
        <p>Start it with:</p>
        <Command text={`--env HYPERVERGE_EGRESS__ALLOW=${address}`} />
      </details>
    </div>
  );
}
