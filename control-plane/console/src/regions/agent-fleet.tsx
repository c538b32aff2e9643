// Lists the agents in all regions, and compares their versions.
import type { JSX } from "preact";
import { useLoad } from "../api/load";
import { Card } from "../parts/page";
import { AgentFilters, selectedAgentQuery } from "./agent-filters";
import { AgentTable } from "./agent-table";
import { VersionComparison } from "./agent-versions";

const REFRESH_SECONDS = 30;

export function AgentFleet({ regions }: { regions: string[] }): JSX.Element {
  const versions = useLoad("/agents/versions", {}, REFRESH_SECONDS).data;
  return (
    <>
      {versions && <VersionComparison data={versions} />}
      <Card title="Agents">
        <AgentFilters
          regions={regions}
          versions={versions?.items.map((item) => item.version) ?? []}
        />
        <AgentTable query={selectedAgentQuery()} emptyText="No agents match." />
      </Card>
    </>
  );
}
