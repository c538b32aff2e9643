// The ways to install an agent with a new enrolment token: one line, or by hand.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { MadeEnrollmentToken } from "../api/types";
import { Command } from "./command";
import { Tabs } from "./form";

const WAYS = [["deb", "Debian, Ubuntu"], ["rpm", "Fedora, RHEL"], ["container", "Container"], ["kubernetes", "Kubernetes"]] as const;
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
    ].join("\n");
  }
  const install = way === "deb" ? "apt install ./hyperverge-agent_*.deb" : "dnf install ./hyperverge-agent-*.rpm";
  return [install, `runuser -u hyperverge-agent -- ${enrol}`, "systemctl enable --now hyperverge-agent"].join("\n");
}

export function Install({ made }: { made: MadeEnrollmentToken }): JSX.Element {
  const [way, setWay] = useState<Way>("deb");
  const { install_line: line, install_note: note, uses = 1 } = made;
  return (
    <div class="install">
      {line && (
        <>
          <p>Paste this line as root on a new Debian or RPM host. It installs, enrols and starts the agent of <b>{made.region}</b>.</p>
          <Command text={line} />
        </>
      )}
      {note && <p class="hint caution">{note}</p>}
      {line && <p class="hint">To let the agent check a private network, add <code>--allow 10.0.0.0/8</code> to the end of the line, after a space.</p>}
      <p class="hint">The token is good for {uses === 1 ? "one agent" : `${uses} agents`}, until {new Date(made.expires_at).toLocaleString()}.</p>
      <details open={!line}>
        <summary>The token, and other ways to install</summary>
        <Tabs label="Way" value={way} options={WAYS} choose={setWay} />
        <p class="hint">Run these commands {way === "kubernetes" ? "where you manage the cluster" : "as root on the agent's host"}:</p>
        <Command text={commands(way, made.token, made.region)} />
        <p class="hint">The token alone:</p>
        <Command text={made.token} />
      </details>
    </div>
  );
}
