// Shows how to permit connections to a private IP address from an agent or the control plane.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { RegionState } from "../api/types";
import { isIpOrCidr, shellSafeDestination } from "./egress";
import { type Installation, InstallationTabs } from "./installation-tabs";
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
        Allow it on each agent in the {regions.length === 1 ? "region" : "regions"}{" "}
        <b>{regions.join(", ")}</b>:
      </p>
      <InstallationTabs region={regions[0]}>
        {(installation) => <AgentSteps installation={installation} address={address} />}
      </InstallationTabs>
    </div>
  );
}

interface StepsProps {
  installation: Installation;
  address: string;
}

function AgentSteps({ installation, address }: StepsProps): JSX.Element {
  if (installation === "package") {
    return (
      <CopyableCommand
        text={`sudo hyperverge-agent allow ${address} && sudo systemctl restart hyperverge-agent`}
      />
    );
  }

  const prefix = installation === "one-host" ? "HYPERVERGE_AGENT" : "HYPERVERGE";
  const variable = `${prefix}_EGRESS__ALLOW=${address}`;
  return <EnvironmentStep installation={installation} variable={variable} binary="agent" />;
}

interface EnvironmentStepProps {
  installation: Installation;
  variable: string;
  binary: string;
}

function EnvironmentStep({ installation, variable, binary }: EnvironmentStepProps): JSX.Element {
  const isContainer = installation === "container";
  const process = installation === "one-host" ? 'container, or "hyperverge one-host",' : binary;
  return (
    <>
      <p>
        {isContainer
          ? "Recreate the container with this option:"
          : `Start the ${process} again with this environment variable:`}
      </p>
      <CopyableCommand text={isContainer ? `--env ${variable}` : variable} />
      <p class="hint">
        It replaces <code>[egress] allow</code> in the configuration file, so include any addresses
        that you already allow, separated by commas.
      </p>
    </>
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
      <InstallationTabs>
        {(installation) => <ControlPlaneSteps installation={installation} address={address} />}
      </InstallationTabs>
    </div>
  );
}

function ControlPlaneSteps({ installation, address }: StepsProps): JSX.Element {
  if (installation !== "package") {
    const variable = `HYPERVERGE_EGRESS__ALLOW=${address}`;
    return (
      <EnvironmentStep installation={installation} variable={variable} binary="control plane" />
    );
  }

  return (
    <>
      <p>
        Set this under <code>[egress]</code> in <code>/etc/hyperverge/control-plane.toml</code>, or
        add the address to the existing list:
      </p>
      <CopyableCommand text={`allow = ["${address}"]`} />
      <p>Then reload the control plane:</p>
      <CopyableCommand text="sudo systemctl reload hyperverge-control-plane" />
    </>
  );
}
