// Lists a region's agents, with actions to drain, resume and revoke them.
import type { JSX } from "preact";
import { api, byId, now } from "../api/client";
import { useLoad } from "../api/load";
import type { Agent, FallbackChannel } from "../api/types";
import { span } from "../time";
import type { State } from "../words";
import { Action } from "../parts/form";
import { Glyph } from "../parts/glyph";
import { Nothing, Scrolls } from "../parts/page";

const AGENT_ACTIONS = {
  drain: (id: string) => api.POST("/agents/{id}/drain", byId(id)),
  resume: (id: string) => api.POST("/agents/{id}/resume", byId(id)),
  revoke: (id: string) => api.POST("/agents/{id}/revoke", byId(id)),
};

function agentStatus(agent: Agent): [State, string] {
  if (agent.state !== "enrolled") return ["down", `${agent.state}: ${agent.state_reason ?? ""}`];
  if (!agent.last_heartbeat_at) return ["unknown", "never connected"];

  const sinceHeartbeat = span(now() - Date.parse(agent.last_heartbeat_at));
  if (agent.draining) return ["paused", `draining, last seen ${sinceHeartbeat} ago`];
  if (agent.old_keys) {
    return [
      "degraded",
      `has outdated control plane keys, last seen ${sinceHeartbeat} ago. Upgrade or re-enrol the agent`,
    ];
  }

  return agent.lost_at
    ? ["down", `offline for ${sinceHeartbeat}`]
    : ["up", `last seen ${sinceHeartbeat} ago`];
}

function rotationReminder(agent: Agent, channels: FallbackChannel[]): string {
  const names = channels
    .filter(({ agents }) =>
      agents.some(({ id, state }) => id === agent.id && state !== "unsupported"),
    )
    .map(({ name }) => name);
  return names.length > 0
    ? ` Afterwards, rotate the credentials of its fallback channels: ${names.join(", ")}.`
    : "";
}

export function AgentTable({ region }: { region: string }): JSX.Element {
  const { data, error, reload } = useLoad(
    "/agents",
    { query: { limit: 200, state: "enrolled,quarantined", region } },
    5,
  );
  const fallbackChannels = useLoad("/fallback", {}).data?.channels ?? [];

  // Hide offline ephemeral agents, unless monitors are still assigned to them.
  const agents =
    data?.items.filter((agent) => !(agent.ephemeral && agent.lost_at && !agent.monitors)) ?? [];
  if (agents.length === 0) {
    return (
      <Nothing error={error} loaded={data !== undefined}>
        This region has no agents, so no checks run here.
      </Nothing>
    );
  }

  const actionHandler =
    (agent: Agent, action: keyof typeof AGENT_ACTIONS) => async (): Promise<void> => {
      await AGENT_ACTIONS[action](agent.id);
      reload();
    };

  return (
    <Scrolls label={`Agents in ${region}`}>
      <table class="figures">
        <thead>
          <tr>
            <th>Host</th>
            <th>Status</th>
            <th>Version</th>
            <th class="number">Monitors</th>
            <th class="number">Clock skew</th>
            <th>
              <span class="unseen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {agents.map((agent) => {
            const [state, statusText] = agentStatus(agent);
            return (
              <tr key={agent.id} id={agent.id}>
                <td class="whole" title={agent.id}>
                  <b>{agent.host_name}</b>
                  {agent.ephemeral && " (ephemeral)"}
                </td>
                <td class="whole">
                  <Glyph state={state} /> {statusText}
                </td>
                <td data-label="Version">{agent.version}</td>
                <td class="number" data-label="Monitors">
                  {agent.monitors}
                </td>
                <td class="number" data-label="Clock skew">
                  {agent.wall_skew_ms === null || agent.wall_skew_ms === undefined
                    ? ""
                    : `${agent.wall_skew_ms} ms`}
                </td>
                <td class="number whole">
                  {agent.state === "enrolled" && (
                    <Action
                      needs="admin"
                      class="button small"
                      act={actionHandler(agent, agent.draining ? "resume" : "drain")}
                    >
                      {agent.draining ? "Resume" : "Drain"}
                    </Action>
                  )}{" "}
                  <Action
                    needs="admin"
                    class="button small"
                    sure={`Revoke ${agent.host_name}? The agent will be disconnected, and must be enrolled again to reconnect.${rotationReminder(agent, fallbackChannels)}`}
                    act={actionHandler(agent, "revoke")}
                  >
                    Revoke
                  </Action>
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      {data?.next_cursor && (
        <p class="hint">
          Showing the first 200. Run <code>hyperverge agents list</code> for the full list.
        </p>
      )}
    </Scrolls>
  );
}
