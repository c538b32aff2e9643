// What a job has reported: as a list, and as the evidence of its incident.
import type { JSX } from "preact";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { Incident, JobReport } from "../api/types";
import { reportsDuring } from "../incidents/summary";
import { Glyph } from "../parts/glyph";
import { Card } from "../parts/page";
import { Time } from "../parts/time";

const STATE: Record<string, "up" | "down" | "unknown"> = { success: "up", failure: "down" };
const WORD: Record<string, string> = {
  start: "Started",
  success: "Succeeded",
  failure: "Failed",
  log: "Log received",
};

/** The monitor's page has the others. */
const AS_EVIDENCE = 10;
const REFRESH_SECONDS = 10;

/** The log of `opened` shows without a click. */
export const JobReports = ({
  reports,
  opened,
}: {
  reports: JobReport[];
  opened?: JobReport;
}): JSX.Element => (
  <ul class="lines">
    {reports.map((report) => (
      <li class="channel" key={report.at}>
        <Time at={report.at} now={now()} exact />
        <Glyph state={STATE[report.kind] ?? "unknown"} />
        <span class="grow">
          {WORD[report.kind]}
          {report.exit_code ? ` with exit code ${report.exit_code}` : ""}
          {report.log && (
            <details class="told" open={report === opened}>
              <summary>Log</summary>
              <pre>{report.log}</pre>
            </details>
          )}
        </span>
      </li>
    ))}
  </ul>
);

export function JobEvidence({ incident }: { incident: Incident }): JSX.Element | null {
  const { data } = useLoad(
    "/monitors/{id}/heartbeat",
    { path: { id: incident.subject.id } },
    incident.resolved_at ? 0 : REFRESH_SECONDS,
  );
  const reports = reportsDuring(incident, data?.reports ?? []).slice(0, AS_EVIDENCE);
  if (reports.length === 0) return null;
  return (
    <Card title="Recent pings">
      <JobReports
        reports={reports}
        opened={reports.find(({ kind, log }) => log && kind !== "success")}
      />
    </Card>
  );
}
