// Asks for a report. The address holds the choice, so that a link shows the same one.
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { now } from "../api/client";
import { labelPair, labelTexts } from "../parts/picker-input";
import { useDraft } from "../parts/use-draft";
import { Field, Form } from "../parts/form";
import { LOCAL_ZONE, SelectField } from "../parts/inputs";
import { Card } from "../parts/page";
import { narrow, query } from "../routes";
import { utc } from "../time";
import { wallTime } from "../datetime-local";
import { CONTENT_FIELDS, type Content, ContentFields, optionalTexts } from "./content-fields";
import { type ReportPeriod, monthName, periodQuery, recentMonths } from "./period";
import { type ReportPreview, ReportView, fetchPreview } from "./report-view";
import type { FieldsProps } from "../parts/monitor-selection";

type Choice = Content & ReportPeriod;

const DAYS = [
  ["Start date", "from", "first"],
  ["End date", "to", "last"],
] as const;

const today = (): string => wallTime(now()).slice(0, 10);

function choiceOf(address: URLSearchParams): Choice {
  const list = (name: string): string[] => address.get(name)?.split(",") ?? [];
  const [thisMonth, lastMonth = ""] = recentMonths(today());
  return {
    month: address.get("month") ?? (address.has("first") ? "" : lastMonth),
    first: address.get("first") ?? `${thisMonth}-01`,
    last: address.get("last") ?? today(),
    time_zone: address.get("time_zone") ?? (utc.value ? "UTC" : LOCAL_ZONE),
    monitors: list("monitor"),
    labels: Object.fromEntries(list("label").map(labelPair)),
    group_by: address.get("group_by") ?? "",
    title: address.get("title") ?? "",
    public: address.get("public") === "true",
  };
}

function PeriodFields({ value, change, problems }: FieldsProps<ReportPeriod>): JSX.Element {
  const options = [...new Set([...recentMonths(today()), value.month, ""])];
  const words = Object.fromEntries(
    options.map((month) => [month, month ? monthName(month) : "Custom range"]),
  );
  return (
    <div class="field-row period">
      <SelectField
        label="Period"
        name="month"
        problems={problems}
        options={options}
        words={words}
        value={value.month}
        change={(month) => change({ month })}
      />
      {!value.month &&
        DAYS.map(([label, name, key]) => (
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
  const [choice, change] = useDraft(() => choiceOf(query.value));
  const [shown, setShown] = useState<{ choice: Choice; preview: ReportPreview }>();
  const root = useRef<HTMLDivElement>(null);
  const send = async (): Promise<void> => {
    const { month, first, last, title, group_by, time_zone } = choice;
    const [monitor, label] = [choice.monitors.join(","), labelTexts(choice.labels).join(",")];
    const asked = {
      ...periodQuery(choice),
      ...optionalTexts(choice),
      monitor: monitor || undefined,
      label: label || undefined,
      public: choice.public,
    };
    narrow({
      month,
      first: month ? "" : first,
      last: month ? "" : last,
      time_zone: time_zone || "UTC",
      monitor,
      label,
      group_by,
      title,
      public: choice.public ? "true" : "",
    });
    setShown({ choice, preview: await fetchPreview(asked) });
  };
  // A large report takes seconds, so only an address with a period asks for one at once.
  useEffect(() => {
    if (query.value.has("month") || query.value.has("first"))
      root.current?.querySelector<HTMLElement>("[type=submit]")?.click();
  }, []);
  return (
    <div ref={root}>
      <Card>
        <Form send={send} submit="Show report" shown={[...CONTENT_FIELDS, "month", "from", "to"]}>
          {(problems) => (
            <>
              <PeriodFields value={choice} change={change} problems={problems} />
              <ContentFields value={choice} change={change} problems={problems} />
            </>
          )}
        </Form>
      </Card>
      {/* A change hides the report. Otherwise an internal one could be downloaded below "Customer-facing". */}
      {shown?.choice === choice && <ReportView {...shown.preview} />}
    </div>
  );
}
