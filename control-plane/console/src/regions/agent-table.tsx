// Lists agents, and drains or resumes the selected ones.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api } from "../api/client";
import { useLoad } from "../api/load";
import { hasRole } from "../api/me";
import type { Agent } from "../api/types";
import { Action } from "../parts/form";
import { CheckboxField } from "../parts/inputs";
import { Nothing, Scrolls } from "../parts/page";
import type { AgentQuery } from "./agent-filters";
import { AgentRow } from "./agent-row";

const MAX_AGENT_ROWS = 200;
const REFRESH_SECONDS = 5;

const isRetiredEphemeralAgent = (agent: Agent): boolean =>
  Boolean(agent.ephemeral) && agent.status === "offline" && !agent.monitors;

interface BulkActionsProps {
  selectableIds: string[];
  ids: string[];
  select: (ids: string[]) => void;
  reload: () => void;
}

function BulkActions({ selectableIds, ids, select, reload }: BulkActionsProps): JSX.Element {
  const clearSelectionAndReload = (): void => {
    select([]);
    reload();
  };

  return (
    <div class="inline">
      <CheckboxField
        label="Select all"
        value={ids.length === selectableIds.length}
        change={(isChecked) => select(isChecked ? selectableIds : [])}
      />
      {ids.length > 0 && (
        <>
          <Action
            class="button small"
            sure={`Drain the ${ids.length} selected? Their checks move to other agents in the same region. An agent with nobody to take over keeps running its checks.`}
            act={() => api.POST("/agents/drain", { body: { ids } }).then(clearSelectionAndReload)}
          >
            Drain {ids.length} selected
          </Action>
          <Action
            class="button small"
            act={() => api.POST("/agents/resume", { body: { ids } }).then(clearSelectionAndReload)}
          >
            Resume {ids.length} selected
          </Action>
        </>
      )}
    </div>
  );
}

interface AgentTableProps {
  query: AgentQuery;
  emptyText: string;
}

export function AgentTable({ query, emptyText }: AgentTableProps): JSX.Element {
  const state = query.status ? undefined : "enrolled,quarantined";
  const { data, error, reload } = useLoad(
    "/agents",
    { query: { ...query, state, limit: MAX_AGENT_ROWS } },
    REFRESH_SECONDS,
  );
  const fallbackChannels = useLoad("/fallback", {}).data?.channels ?? [];
  const [checkedIds, select] = useState<string[]>([]);

  const agents =
    data?.items.filter((agent) => query.status || !isRetiredEphemeralAgent(agent)) ?? [];
  if (agents.length === 0 && !data?.next_cursor) {
    return (
      <Nothing error={error} loaded={data !== undefined}>
        {emptyText}
      </Nothing>
    );
  }

  const selectableIds = hasRole("admin")
    ? agents.filter((agent) => agent.state === "enrolled").map((agent) => agent.id)
    : [];
  // A filter may hide an agent after it was selected. Actions must not affect hidden agents.
  const ids = checkedIds.filter((id) => selectableIds.includes(id));
  const toggle = (id: string): void =>
    select(ids.includes(id) ? ids.filter((other) => other !== id) : [...ids, id]);

  return (
    <>
      {selectableIds.length > 0 && (
        <BulkActions selectableIds={selectableIds} ids={ids} select={select} reload={reload} />
      )}
      <Scrolls label="Agent list">
        <table class="figures">
          <thead>
            <tr>
              <th>Host</th>
              <th>Status</th>
              <th>Region</th>
              <th>Connects from</th>
              <th>Version</th>
              <th class="number">Monitors</th>
              <th class="number">Clock skew</th>
              <th>
                <span class="unseen">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {agents.map((agent) => (
              <AgentRow
                key={agent.id}
                agent={agent}
                fallbackChannels={fallbackChannels}
                isSelected={ids.includes(agent.id)}
                toggle={selectableIds.includes(agent.id) ? () => toggle(agent.id) : undefined}
                reload={reload}
              />
            ))}
          </tbody>
        </table>
        {data?.next_cursor && (
          <p class="hint">
            Showing the first {MAX_AGENT_ROWS}. Run <code>hyperverge agents list</code> for the full
            list.
          </p>
        )}
      </Scrolls>
    </>
  );
}
