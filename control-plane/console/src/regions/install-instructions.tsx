// The ways to install an agent with a new enrolment token: one line, or by hand.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { MadeEnrollmentToken } from "../api/types";
import { full } from "../time";
import { Command } from "../parts/copyable-command";
import { Tabs } from "../parts/form";

const WAYS = [
  ["deb", "Debian, Ubuntu"],
  ["rpm", "Fedora, RHEL"],
  ["container", "Container"],
  ["kubernetes", "Kubernetes"],
] as const;
type Way = (typeof WAYS)[number][0];

function commands(way: Way, token: string, region: string): string {
  const enrol = `hyperverge-agent enroll ${token} --config /etc/hyperverge/agent.toml`;
  if (way === "kubernetes") {
    const secret = `hyperverge-${region}`;
    return [
      `kubectl --namespace hyperverge create secret generic ${secret} --from-literal=token=${token}`,
      `helm upgrade hyperverge deploy/helm/hyperverge --namespace hyperverge --reuse-values --set agents.${region}.tokenSecret=${secret}`,
    ].join("\n");
  }
  if (way === "container") {
    return [
      "podman run --rm --volume hyperverge-agent:/var/lib/hyperverge-agent hyperverge-agent \\",
      `    enroll ${token} --config /etc/hyperverge/agent.toml`,
      "podman run --detach --restart always --volume hyperverge-agent:/var/lib/hyperverge-agent \\",
      "    --sysctl net.ipv4.ping_group_range='65532 65532' hyperverge-agent",
      "systemctl enable podman-restart",
    ].join("\n");
  }
  const install =
    way === "deb" ? "apt install ./hyperverge-agent_*.deb" : "dnf install ./hyperverge-agent-*.rpm";
  return [
    install,
    `runuser -u hyperverge-agent -- ${enrol}`,
    "systemctl enable --now hyperverge-agent",
  ].join("\n");
}

export function Install({ made }: { made: MadeEnrollmentToken }): JSX.Element {
  const [way, setWay] = useState<Way>("deb");
  const { install_line: line, install_note: note, uses = 1 } = made;
  return (
    <div class="install">
      {line && (
        <>
          <p>
            Run this command as root on a Debian- or RPM-based host to install, enrol and start an
            agent in <b>{made.region}</b>.
          </p>
          <Command text={line} />
        </>
      )}
      {note && <p class="hint caution">{note}</p>}
      {line && (
        <p class="hint">
          To let the agent check a private network, append <code>--allow 10.0.0.0/8</code> to the
          command.
        </p>
      )}
      <p class="hint">
        The token can enrol {uses === 1 ? "one agent" : `${uses} agents`} and expires on{" "}
        {full(made.expires_at)}.
      </p>
      <details open={!line}>
        <summary>Enrolment token and other installation methods</summary>
        <Tabs label="Installation method" value={way} options={WAYS} choose={setWay} />
        <p class="hint">
          Run these commands{" "}
          {way === "kubernetes"
            ? "on a machine with access to the cluster"
            : "as root on the agent's host"}
          :
        </p>
        <Command text={commands(way, made.token, made.region)} />
        <p class="hint">Enrolment token:</p>
        <Command text={made.token} />
      </details>
    </div>
  );
}
