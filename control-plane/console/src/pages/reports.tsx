// Reports, the schedules that mail them, and the corrections that they include.
import type { JSX } from "preact";
import { Tabs } from "../parts/form";
import { Page } from "../parts/page";
import { Corrections } from "../reports/corrections";
import { ReportForm } from "../reports/report-form";
import { Schedules } from "../reports/schedules";
import { narrow, query } from "../routes";

const PARTS = [
  ["", "Report"],
  ["schedules", "Schedules"],
  ["corrections", "Corrections"],
] as const;

export function Reports(): JSX.Element {
  const part = query.value.get("part") ?? "";
  return (
    <Page title="Reports">
      <div class="filter">
        <Tabs
          label="Section"
          value={part}
          options={PARTS}
          choose={(word) => narrow({ part: word })}
        />
      </div>
      {part === "schedules" ? (
        <Schedules />
      ) : part === "corrections" ? (
        <Corrections />
      ) : (
        <ReportForm />
      )}
    </Page>
  );
}
