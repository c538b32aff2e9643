// Regions and their agents.
import type { JSX } from "preact";
import { useLoad } from "../api/load";
import { may } from "../api/me";
import { Agents } from "../parts/agents";
import { Enrol } from "../parts/enrol";
import { Card, Nothing, Page } from "../parts/page";
import { RegionForm } from "../parts/region-form";
import { Versions } from "../parts/versions";
import { href, regionHref } from "../routes";

export function Regions(): JSX.Element {
  const regions = useLoad("/regions", { query: { limit: 200 } }, 5);
  return (
    <Page title="Regions" actions={<a class="button" href={href("/compare")}>Compare regions</a>}>
      {may("admin") && <Card title="Place an agent"><Enrol reload={regions.reload} regions={regions.data?.items.map((region) => region.name) ?? []} /></Card>}
      <Versions />
      {regions.data?.items.map((region) => (
        <Card key={region.id} title={region.private ? `${region.name} (private)` : region.name} aside={<a href={regionHref(region.name)}>Monitors and differences</a>}>
          <Agents region={region.name} />
          <RegionForm region={region} reload={regions.reload} />
        </Card>
      ))}
      {(!regions.data || regions.data.items.length === 0) && <Nothing error={regions.error} loaded={regions.data !== undefined}>No region yet.</Nothing>}
    </Page>
  );
}
