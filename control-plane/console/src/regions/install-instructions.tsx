// Agent installation instructions: a one-line command, and manual steps for each platform.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { MadeEnrollmentToken } from "../api/types";
import { full } from "../time";
import { CopyableCommand } from "../parts/copyable-command";
import { Tabs } from "../parts/form";

const INSTALL_METHODS = [
  ["deb", "Debian, Ubuntu"],
  ["rpm", "Fedora, RHEL"],
  ["docker", "Docker"],
  ["podman", "Podman"],
  ["kubernetes", "Kubernetes"],
] as const;

type InstallMethod = (typeof INSTALL_METHODS)[number][0];

function containerCommands(runtime: "docker" | "podman", token: string, region: string): string {
  // Give each region its own container and volume. An agent ignores the enrolment token if its
  // volume already contains an enrolment.
  const name = `hyperverge-agent-${region}`;
  const isPodman = runtime === "podman";
  const runCommand = [
    `${runtime} run --detach --name ${name} --hostname "$(uname -n)"`,
    `--restart always --stop-timeout 60 -v ${name}:/var/lib/hyperverge-agent`,
    ...(isPodman ? ["--sysctl net.ipv4.ping_group_range='65532 65532'"] : []),
    `-e HYPERVERGE_ENROLLMENT__TOKEN=${token} hyperverge-agent`,
  ].join(" \\\n    ");
  return isPodman ? `${runCommand}\nsystemctl enable podman-restart` : runCommand;
}

function installCommands(method: InstallMethod, token: string, region: string): string {
  const enrolCommand = `hyperverge-agent enroll ${token} --config /etc/hyperverge/agent.toml`;
  if (method === "kubernetes") {
    const secretName = `hyperverge-${region}`;
    return [
      `kubectl --namespace hyperverge create secret generic ${secretName} --from-literal=token=${token}`,
      `helm upgrade hyperverge deploy/helm/hyperverge --namespace hyperverge --reuse-values --set agents.${region}.tokenSecret=${secretName}`,
    ].join("\n");
  }
  if (method === "docker" || method === "podman") return containerCommands(method, token, region);

  const installPackage =
    method === "deb"
      ? "apt install ./hyperverge-agent_*.deb"
      : "dnf install ./hyperverge-agent-*.rpm";

  return [
    installPackage,
    `runuser -u hyperverge-agent -- ${enrolCommand}`,
    "systemctl enable --now hyperverge-agent",
  ].join("\n");
}

interface InstallInstructionsProps {
  enrolment: MadeEnrollmentToken;
}

export function InstallInstructions({ enrolment }: InstallInstructionsProps): JSX.Element {
  const [method, setMethod] = useState<InstallMethod>("deb");
  const { install_line: installCommand, install_note: note, uses = 1 } = enrolment;

  return (
    <div class="install">
      {installCommand && (
        <>
          <p>
            Run this command as root on a Debian- or RPM-based host to install, enrol and start an
            agent in <b>{enrolment.region}</b>.
          </p>
          <CopyableCommand text={installCommand} />
        </>
      )}
      {note && <p class="hint caution">{note}</p>}
      {installCommand && (
        <p class="hint">
          To let the agent check a private network, append <code>--allow 10.0.0.0/8</code> to the
          command.
        </p>
      )}
      <p class="hint">
        The token can enrol {uses === 1 ? "one agent" : `${uses} agents`} and expires on{" "}
        {full(enrolment.expires_at)}.
      </p>
      <details open={!installCommand}>
        <summary>Enrolment token and other installation methods</summary>
        <Tabs
          label="Installation method"
          value={method}
          options={INSTALL_METHODS}
          choose={setMethod}
        />
        <p class="hint">
          Run these commands{" "}
          {method === "kubernetes"
            ? "on a machine with access to the cluster"
            : "as root on the agent's host"}
          :
        </p>
        <CopyableCommand text={installCommands(method, enrolment.token, enrolment.region)} />
        <p class="hint">Enrolment token:</p>
        <CopyableCommand text={enrolment.token} />
      </details>
    </div>
  );
}
