// The regions: how each stands now, their comparison, and their agents.
import type { JSX } from "preact";
import { isEmpty, live } from "../api/board";
import { useAll } from "../api/load";
import { hasRole } from "../api/me";
import { useFleetStatus } from "../dashboard/fleet-status";
import { RegionTiles } from "../dashboard/tiles";
import { AgentFleet } from "../regions/agent-fleet";
import { DifferenceList } from "../regions/differences";
import { EnrolmentForm } from "../regions/enrolment-form";
import { Tabs } from "../parts/form";
import { Card, Nothing, Page } from "../parts/page";
import { RegionForm } from "../regions/region-form";
import { RegionGrid } from "../regions/region-grid";
import { href, narrow, query, regionHref } from "../routes";
import { plural } from "../time";

const VIEWS = [["compare", "Compare"], ["agents", "Agents"]] as const;

export function Regions(): JSX.Element {
  const { regions, differences } = useFleetStatus();
  const hasComparison = !isEmpty.value && live.value?.regions.length !== 0;
  const view = VIEWS.find(([word]) => word === query.value.get("view"))?.[0] ?? (hasComparison ? "compare" : "agents");
  return (
    <Page title="Regions" actions={view === "compare" && hasRole("admin") && <a class="button main" href={href("/regions?view=agents")}>Add a region</a>}>
      <div class="filter"><Tabs label="View" value={view} options={VIEWS} choose={(chosen) => narrow({ view: chosen })} /></div>
      <div class="glance"><RegionTiles regions={regions} /></div>
      {view === "compare" ? <><DifferenceList loaded={differences} /><RegionGrid differences={differences.data?.items ?? []} /></> : <Fleet />}
    </Page>
  );
}

function Fleet(): JSX.Element {
  const regions = useAll("/regions", 5);
  return (
    <>
      {hasRole("admin") && <Card title="Install an agent"><EnrolmentForm reload={regions.reload} regions={regions.data?.map((region) => region.name) ?? []} /></Card>}
      {regions.data && regions.data.length > 0 && <AgentFleet regions={regions.data.map((region) => region.name)} />}
      {regions.data?.map((region) => (
        <Card key={region.id} title={region.private ? `${region.name} (private)` : region.name} aside={<a href={regionHref(region.name)}>View region</a>}>
          <p>{region.agents > 0 ? plural(region.agents, "agent", "agents") : "This region has no agents, so no checks run here."}</p>
          <RegionForm region={region} reload={regions.reload} />
        </Card>
      ))}
      {(!regions.data || regions.data.length === 0) && <Nothing error={regions.error} loaded={regions.data !== undefined}>No regions yet.</Nothing>}
    </>
  );
}
