// The exact lines that let an agent, or the control plane, reach a private address.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { RegionState } from "../api/types";
import { isNetwork, safeDestination } from "./egress";
import { Command } from "../parts/copyable-command";
import { TextField } from "../parts/inputs";

type Result = Pick<RegionState, "region" | "blocked_destination">;

/** One box for each destination that agents refused. */
export function AllowTarget({ results }: { results: Result[] }): JSX.Element {
  const byDestination = Map.groupBy(results, (result) =>
    safeDestination(result.blocked_destination),
  );
  return (
    <>
      {[...byDestination].map(
        ([destination, alike]) =>
          destination && (
            <AgentLines
              key={destination}
              destination={destination}
              regions={alike.map(({ region }) => region)}
            />
          ),
      )}
    </>
  );
}

function AgentLines({
  destination,
  regions,
}: {
  destination: string;
  regions: string[];
}): JSX.Element {
  const [typed, setTyped] = useState("");
  const isName = !isNetwork(destination);
  const address = (isName ? [typed.trim()] : [destination]).find(isNetwork) ?? "ADDRESS";
  return (
    <div class="allow">
      <p>
        <b>
          {destination} {isName ? "resolves to" : "is"} a private address.
        </b>{" "}
        Agents block private addresses unless you allow them.
      </p>
      {isName && (
        <TextField
          label="IP address or CIDR range"
          name="address"
          example="10.0.0.0/8"
          value={typed}
          change={setTyped}
          hint={`To find the IP address, run "getent ahosts ${destination}" on the agent's host.`}
        />
      )}
      <p>
        Run this on each agent's host in the {regions.length === 1 ? "region" : "regions"}{" "}
        <b>{regions.join(", ")}</b>:
      </p>
      <Command
        text={`sudo hyperverge-agent allow ${address} && sudo systemctl restart hyperverge-agent`}
      />
      <details>
        <summary>In a container, or with an older agent</summary>
        <p>Start the all-in-one container with:</p>
        <Command text={`--env HYPERVERGE_AGENT_EGRESS__ALLOW=${address}`} />
        <p>Start a standalone agent container with:</p>
        <Command text={`--env HYPERVERGE_EGRESS__ALLOW=${address}`} />
        <p>
          Agent versions up to 0.3.0 don't have this command. Add the address to{" "}
          <code>[egress] allow</code> in <code>/etc/hyperverge/agent.toml</code>, and restart the
          agent.
        </p>
      </details>
    </div>
  );
}

/** For the error of a test message. */
export function AllowReceiver({
  address,
}: {
  address: string | null | undefined;
}): JSX.Element | null {
  if (!address || !isNetwork(address)) return null;
  return (
    <div class="allow">
      <p>
        <b>{address} is a private address.</b> Notifications to private addresses are blocked unless
        you allow them.
      </p>
      <p>
        Set this under <code>[egress]</code> in <code>/etc/hyperverge/control-plane.toml</code>, or
        add the address to the existing list:
      </p>
      <Command text={`allow = ["${address}"]`} />
      <p>Then reload the control plane:</p>
      <Command text="sudo systemctl reload hyperverge-control-plane" />
      <details>
        <summary>In a container</summary>
        <p>Start the container with:</p>
        <Command text={`--env HYPERVERGE_EGRESS__ALLOW=${address}`} />
      </details>
    </div>
  );
}
