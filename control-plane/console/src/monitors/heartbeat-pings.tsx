// Lists a heartbeat monitor's pings, on the monitor and incident pages.
import type { JSX } from "preact";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { Incident, JobReport } from "../api/types";
import { pingsDuringIncident } from "../incidents/summary";
import { Glyph } from "../parts/glyph";
import { Card } from "../parts/page";
import { Time } from "../parts/time";

const STATE_BY_PING_KIND: Record<string, "up" | "down" | "unknown"> = {
  success: "up",
  failure: "down",
};

const PING_LABELS: Record<string, string> = {
  start: "Started",
  success: "Succeeded",
  failure: "Failed",
  log: "Log received",
};

const MAX_INCIDENT_PINGS = 10;
const REFRESH_SECONDS = 10;

interface PingListProps {
  pings: JobReport[];
  expandedPing?: JobReport;
}

/** Lists a heartbeat monitor's pings. The log of `expandedPing` starts expanded. */
export const PingList = ({ pings, expandedPing }: PingListProps): JSX.Element => (
  <ul class="lines">
    {pings.map((ping) => (
      <li class="channel" key={ping.at}>
        <Time at={ping.at} now={now()} exact />
        <Glyph state={STATE_BY_PING_KIND[ping.kind] ?? "unknown"} />
        <span class="grow">
          {PING_LABELS[ping.kind]}
          {ping.exit_code ? ` with exit code ${ping.exit_code}` : ""}
          {ping.log && (
            <details class="told" open={ping === expandedPing}>
              <summary>Log</summary>
              <pre>{ping.log}</pre>
            </details>
          )}
        </span>
      </li>
    ))}
  </ul>
);

export function IncidentPings({ incident }: { incident: Incident }): JSX.Element | null {
  const { data } = useLoad(
    "/monitors/{id}/heartbeat",
    { path: { id: incident.subject.id } },
    incident.resolved_at ? 0 : REFRESH_SECONDS,
  );
  const pings = pingsDuringIncident(incident, data?.reports ?? []).slice(0, MAX_INCIDENT_PINGS);
  if (pings.length === 0) return null;

  return (
    <Card title="Recent pings">
      <PingList
        pings={pings}
        expandedPing={pings.find(({ kind, log }) => log && kind !== "success")}
      />
    </Card>
  );
}
