// A monitor's open incident, at the top of the monitor's page.
import type { JSX } from "preact";
import { live } from "../api/board";
import { useLoad } from "../api/load";
import { ProblemBanner } from "../dashboard/status-banners";
import { incidentToProblem } from "../dashboard/problems";

const REFRESH_SECONDS = 5;

export function MonitorIncidentBanner({ id }: { id: string }): JSX.Element | null {
  const incidents =
    useLoad("/incidents", { query: { monitor: id, state: "unresolved" } }, REFRESH_SECONDS).data
      ?.items ?? [];
  if (incidents.length === 0) return null;

  return (
    <ul class="situation open-incidents" aria-label="Open incidents">
      {incidents.map((incident) => (
        <ProblemBanner
          key={incident.id}
          {...incidentToProblem(incident, live.value?.items.get(id))}
          action="View incident"
        />
      ))}
    </ul>
  );
}
