// The form for generating a report. Settings are kept in the URL, so that links can be shared.
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { now } from "../api/client";
import { formatConditions, splitConditions, toSelectorFields } from "../parts/selector";
import { useDraft } from "../parts/use-draft";
import { Field, Form } from "../parts/form";
import { LOCAL_ZONE, SelectField } from "../parts/inputs";
import { Card } from "../parts/page";
import { narrow, query } from "../routes";
import { utc } from "../time";
import { toDateTimeLocal } from "../datetime-local";
import {
  REPORT_CONTENT_FIELD_NAMES,
  type ReportContent,
  ReportContentFields,
  omitBlankFields,
} from "./content-fields";
import { type ReportPeriod, monthName, toPeriodQuery, recentMonths } from "./period";
import { type ReportPreview, ReportView, fetchPreview } from "./report-view";
import type { FieldsProps } from "../parts/monitor-selection";

type ReportSettings = ReportContent & ReportPeriod;

const DATE_FIELDS = [
  ["Start date", "from", "startDate"],
  ["End date", "to", "endDate"],
] as const;

const today = (): string => toDateTimeLocal(now()).slice(0, 10);

function settingsFromQuery(params: URLSearchParams): ReportSettings {
  const listParam = (name: string): string[] => params.get(name)?.split(",") ?? [];
  const [thisMonth, lastMonth = ""] = recentMonths(today());

  return {
    month: params.get("month") ?? (params.has("first") ? "" : lastMonth),
    startDate: params.get("first") ?? `${thisMonth}-01`,
    endDate: params.get("last") ?? today(),
    time_zone: params.get("time_zone") ?? (utc.value ? "UTC" : LOCAL_ZONE),
    monitors: listParam("monitor"),
    ...toSelectorFields(splitConditions(params.get("label") ?? "").filter(Boolean)),
    group_by: params.get("group_by") ?? "",
    title: params.get("title") ?? "",
    public: params.get("public") === "true",
  };
}

function PeriodFields({ value, change, problems }: FieldsProps<ReportPeriod>): JSX.Element {
  const options = [...new Set([...recentMonths(today()), value.month, ""])];
  const monthLabels = Object.fromEntries(
    options.map((month) => [month, month ? monthName(month) : "Custom range"]),
  );

  return (
    <div class="field-row period">
      <SelectField
        label="Period"
        name="month"
        problems={problems}
        options={options}
        optionLabels={monthLabels}
        value={value.month}
        change={(month) => change({ month })}
      />
      {!value.month &&
        DATE_FIELDS.map(([label, name, key]) => (
          <Field key={key} label={label} name={name} problems={problems}>
            <input
              type="date"
              value={value[key]}
              onInput={(event) => change({ [key]: event.currentTarget.value })}
            />
          </Field>
        ))}
    </div>
  );
}

export function ReportForm(): JSX.Element {
  const [settings, change] = useDraft(() => settingsFromQuery(query.value));
  const [report, setReport] = useState<{ settings: ReportSettings; preview: ReportPreview }>();
  const root = useRef<HTMLDivElement>(null);

  const handleSubmit = async (): Promise<void> => {
    const { month, startDate, endDate, title, group_by, time_zone } = settings;
    const monitor = settings.monitors.join(",");
    const label = formatConditions(settings).join(",");
    const reportQuery = {
      ...toPeriodQuery(settings),
      ...omitBlankFields(settings),
      monitor: monitor || undefined,
      label: label || undefined,
      public: settings.public,
    };
    narrow({
      month,
      first: month ? "" : startDate,
      last: month ? "" : endDate,
      time_zone: time_zone || "UTC",
      monitor,
      label,
      group_by,
      title,
      public: settings.public ? "true" : "",
    });
    setReport({ settings, preview: await fetchPreview(reportQuery) });
  };

  // Generating a large report is slow. Submit the form automatically only if the URL specifies a
  // period.
  useEffect(() => {
    if (query.value.has("month") || query.value.has("first")) {
      root.current?.querySelector<HTMLElement>("[type=submit]")?.click();
    }
  }, []);

  return (
    <div ref={root}>
      <Card>
        <Form
          isQuery
          send={handleSubmit}
          submit="Show report"
          shown={[...REPORT_CONTENT_FIELD_NAMES, "month", "from", "to"]}
        >
          {(problems) => (
            <>
              <PeriodFields value={settings} change={change} problems={problems} />
              <ReportContentFields value={settings} change={change} problems={problems} />
            </>
          )}
        </Form>
      </Card>
      {/* Hide a stale report, so that nobody mistakes an internal report for a customer one. */}
      {report?.settings === settings && <ReportView {...report.preview} />}
    </div>
  );
}
