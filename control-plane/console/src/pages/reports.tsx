// The reports page, with tabs for reports, email schedules and uptime corrections.
import type { JSX } from "preact";
import { Tabs } from "../parts/form";
import { Page } from "../parts/page";
import { CorrectionList } from "../reports/corrections";
import { ReportForm } from "../reports/report-form";
import { ScheduleList } from "../reports/schedules";
import { narrow, query } from "../routes";

const TABS = [
  ["", "Report"],
  ["schedules", "Schedules"],
  ["corrections", "Corrections"],
] as const;

export function ReportsPage(): JSX.Element {
  const tab = query.value.get("part") ?? "";
  return (
    <Page title="Reports">
      <div class="filter">
        <Tabs
          label="Section"
          value={tab}
          options={TABS}
          choose={(selected) => narrow({ part: selected })}
        />
      </div>
      <TabContent tab={tab} />
    </Page>
  );
}

function TabContent({ tab }: { tab: string }): JSX.Element {
  if (tab === "schedules") return <ScheduleList />;
  if (tab === "corrections") return <CorrectionList />;
  return <ReportForm />;
}
