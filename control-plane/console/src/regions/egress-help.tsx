// Shows how to permit connections to a private IP address from an agent or the control plane.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { RegionState } from "../api/types";
import { isIpOrCidr, shellSafeDestination } from "./egress";
import { CopyableCommand } from "../parts/copyable-command";
import { TextField } from "../parts/inputs";

type RegionResult = Pick<RegionState, "region" | "blocked_destination">;

/** Agents block private addresses by default. This shows how to allow each blocked address. */
export function BlockedTargetHelp({ results }: { results: RegionResult[] }): JSX.Element {
  const byDestination = Map.groupBy(results, (result) =>
    shellSafeDestination(result.blocked_destination),
  );
  return (
    <>
      {[...byDestination].map(
        ([destination, blockedResults]) =>
          destination && (
            <AgentEgressInstructions
              key={destination}
              destination={destination}
              regions={blockedResults.map(({ region }) => region)}
            />
          ),
      )}
    </>
  );
}

interface AgentEgressInstructionsProps {
  destination: string;
  regions: string[];
}

function AgentEgressInstructions({
  destination,
  regions,
}: AgentEgressInstructionsProps): JSX.Element {
  const [enteredAddress, setEnteredAddress] = useState("");
  const isHostname = !isIpOrCidr(destination);
  const candidate = isHostname ? enteredAddress.trim() : destination;
  const address = isIpOrCidr(candidate) ? candidate : "ADDRESS";

  return (
    <div class="allow">
      <p>
        <b>
          {destination} {isHostname ? "resolves to" : "is"} a private address.
        </b>{" "}
        Agents block private addresses unless you allow them.
      </p>
      {isHostname && (
        <TextField
          label="IP address or CIDR range"
          name="address"
          example="10.0.0.0/8"
          value={enteredAddress}
          change={setEnteredAddress}
          hint={`To find the IP address, run "getent ahosts ${destination}" on the agent's host.`}
        />
      )}
      <p>
        Run this on each agent's host in the {regions.length === 1 ? "region" : "regions"}{" "}
        <b>{regions.join(", ")}</b>:
      </p>
      <CopyableCommand
        text={`sudo hyperverge-agent allow ${address} && sudo systemctl restart hyperverge-agent`}
      />
      <details>
        <summary>In a container, or with an older agent</summary>
        <p>Start the all-in-one container with:</p>
        <CopyableCommand text={`--env HYPERVERGE_AGENT_EGRESS__ALLOW=${address}`} />
        <p>Start a standalone agent container with:</p>
        <CopyableCommand text={`--env HYPERVERGE_EGRESS__ALLOW=${address}`} />
        <p>
          Agent versions up to 0.3.0 don't have this command. Add the address to{" "}
          <code>[egress] allow</code> in <code>/etc/hyperverge/agent.toml</code>, and restart the
          agent.
        </p>
      </details>
    </div>
  );
}

interface BlockedReceiverHelpProps {
  address: string | null | undefined;
}

/** Shown when the egress policy blocks a test notification. */
export function BlockedReceiverHelp({ address }: BlockedReceiverHelpProps): JSX.Element | null {
  if (!address || !isIpOrCidr(address)) return null;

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
      <CopyableCommand text={`allow = ["${address}"]`} />
      <p>Then reload the control plane:</p>
      <CopyableCommand text="sudo systemctl reload hyperverge-control-plane" />
      <details>
        <summary>In a container</summary>
        <p>Start the container with:</p>
        <CopyableCommand text={`--env HYPERVERGE_EGRESS__ALLOW=${address}`} />
      </details>
    </div>
  );
}
