// The reports page, with tabs for reports, email schedules, corrections and routine reviews.
import type { JSX } from "preact";
import { Tabs } from "../parts/form";
import { Page } from "../parts/page";
import { TeamFilter } from "../parts/team-filter";
import { AlertCountList } from "../reports/alert-counts";
import { CorrectionList } from "../reports/corrections";
import { ExpirationList } from "../reports/expirations";
import { ReportForm } from "../reports/report-form";
import { ScheduleList } from "../reports/schedules";
import { narrow, query } from "../routes";

const TABS = [
  ["", "Report"],
  ["schedules", "Schedules"],
  ["corrections", "Corrections"],
  ["expiring", "Expiring"],
  ["alerts", "Most alerts"],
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
        {(tab === "expiring" || tab === "alerts") && <TeamFilter />}
      </div>
      <TabContent key={query.value.get("team")} tab={tab} />
    </Page>
  );
}

function TabContent({ tab }: { tab: string }): JSX.Element {
  if (tab === "schedules") return <ScheduleList />;
  if (tab === "corrections") return <CorrectionList />;
  if (tab === "expiring") return <ExpirationList />;
  if (tab === "alerts") return <AlertCountList />;
  return <ReportForm />;
}
