// Regions and their agents, and how to place another one.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { call, now } from "../api/client";
import { useLoad } from "../api/load";
import type { Agent, MadeEnrollmentToken, Page_Agent, Page_Region } from "../api/types";
import { Action, Field, type Problems, Tabs, problemsOf } from "../parts/form";
import { Glyph } from "../parts/glyph";
import { Card, Nothing, Page } from "../parts/page";
import { span } from "../time";
import type { State } from "../words";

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

function standing(agent: Agent): [State, string] {
  if (agent.state !== "enrolled") return ["paused", agent.state_reason ?? agent.state];
  if (!agent.last_heartbeat_at) return ["unknown", "never connected"];
  const silent = span(now() - Date.parse(agent.last_heartbeat_at));
  return agent.lost_at ? ["down", `offline for ${silent}`] : ["up", `last seen ${silent} ago`];
}

export function Regions(): JSX.Element {
  const regions = useLoad<Page_Region>("/regions?limit=200", 5);
  const agents = useLoad<Page_Agent>("/agents?limit=200", 5);
  const known = agents.data?.items ?? [];
  const reload = (): void => {
    regions.reload();
    agents.reload();
  };
  return (
    <Page title="Regions">
      <Enrol regions={regions.data?.items.map((region) => region.name) ?? []} />
      {regions.data?.items.map((region) => (
        <Card key={region.id} title={region.name}>
          <Agents agents={known.filter((agent) => agent.region === region.name)} reload={reload} />
        </Card>
      ))}
      {(!regions.data || regions.data.items.length === 0) && <Nothing error={regions.error} loaded={regions.data !== undefined}>No region yet.</Nothing>}
    </Page>
  );
}

function Agents({ agents, reload }: { agents: Agent[]; reload: () => void }): JSX.Element {
  if (agents.length === 0) return <Nothing loaded>No agent. Its monitors have no data from here.</Nothing>;
  return (
    <div class="scrolls" tabIndex={0} role="region" aria-label="Agents">
      <table>
        <thead><tr><th>Host</th><th>State</th><th>Version</th><th class="number">Clock</th><th><span class="unseen">Actions</span></th></tr></thead>
        <tbody>
          {agents.map((agent) => {
            const [state, words] = standing(agent);
            return (
              <tr key={agent.id}>
                <td title={agent.id}><b>{agent.host_name}</b></td>
                <td><Glyph state={state} /> {words}</td>
                <td>{agent.version}</td>
                <td class="number">{agent.wall_skew_ms === null || agent.wall_skew_ms === undefined ? "" : `${agent.wall_skew_ms} ms`}</td>
                <td class="number">
                  {agent.state !== "revoked" && (
                    <Action class="button small" sure={`Revoke ${agent.host_name}? It can never come back with its present key.`}
                      act={async () => { await call("POST", `/agents/${agent.id}/revoke`); reload(); }}>Revoke</Action>
                  )}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

function Enrol({ regions }: { regions: string[] }): JSX.Element {
  const [region, setRegion] = useState("");
  const [made, setMade] = useState<MadeEnrollmentToken | null>(null);
  const [way, setWay] = useState<Way>("deb");
  const [problems, setProblems] = useState<Problems>({});
  const make = async (): Promise<void> => {
    try {
      setMade((await call<MadeEnrollmentToken>("POST", "/enrollment-tokens", { region })).body);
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
      {made && (
        <>
          <Tabs label="Way" value={way} options={WAYS} choose={setWay} />
          <pre class="commands">{text}</pre>
          <Action act={() => navigator.clipboard.writeText(text)}>Copy</Action>
          <p class="hint">Run them {way === "kubernetes" ? "where you manage the cluster" : "as root on the agent's host"}. The token is good for one agent, until {new Date(made.expires_at).toLocaleTimeString()}.</p>
        </>
      )}
    </Card>
  );
}
