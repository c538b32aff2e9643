// Creates an enrolment token, and shows the commands that place an agent with it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import type { MadeEnrollmentToken } from "../api/types";
import { Action, Field, type Problems, Rest, Tabs, problemsOf } from "./form";
import { Card } from "./page";

const WAYS = [["deb", "Debian, Ubuntu"], ["rpm", "Fedora, RHEL"], ["container", "Container"], ["kubernetes", "Kubernetes"]] as const;
type Way = (typeof WAYS)[number][0];

const AUTOSCALING = { uses: 10_000, ephemeral: true, expires_in: "365d" };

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

export function Enrol({ regions }: { regions: string[] }): JSX.Element {
  const [region, setRegion] = useState("");
  const [isPrivate, setPrivate] = useState(false);
  const [isScaled, setScaled] = useState(false);
  const [made, setMade] = useState<MadeEnrollmentToken | null>(null);
  const [way, setWay] = useState<Way>("deb");
  const [problems, setProblems] = useState<Problems>({});
  const make = async (): Promise<void> => {
    try {
      const wanted = { region, ...(isPrivate ? { private: true } : {}), ...(isScaled ? AUTOSCALING : {}) };
      setMade(await answer(api.POST("/enrollment-tokens", { body: wanted })));
      setProblems({});
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  const text = made ? commands(way, made.token, made.region) : "";
  return (
    <Card title="Place an agent">
      <div class="inline">
        <Field label="Region" name="region" problems={problems}>
          <input list="regions" placeholder="eu-west" value={region} onInput={(event) => setRegion(event.currentTarget.value)} />
          <datalist id="regions">{regions.map((name) => <option key={name} value={name} />)}</datalist>
        </Field>
        <Action class="button main" act={make} disabled={region === ""}>Show the commands</Action>
      </div>
      <p class="hint">A new name makes a new region.</p>
      <div class="checks">
        <label><input type="checkbox" checked={isPrivate} onChange={() => setPrivate(!isPrivate)} /> Private: it checks only monitors that choose it</label>
        <label><input type="checkbox" checked={isScaled} onChange={() => setScaled(!isScaled)} /> Autoscaling: one token for many agents, which leave without an alert</label>
      </div>
      <Rest problems={problems} shown={["region"]} />
      {made && (
        <>
          <Tabs label="Way" value={way} options={WAYS} choose={setWay} />
          <pre class="commands">{text}</pre>
          <Action act={() => navigator.clipboard.writeText(text)}>Copy</Action>
          <p class="hint">Run them {way === "kubernetes" ? "where you manage the cluster" : "as root on the agent's host"}. The token is good for {made.uses === 1 ? "one agent" : `${made.uses} agents`}, until {new Date(made.expires_at).toLocaleString()}.</p>
        </>
      )}
    </Card>
  );
}
