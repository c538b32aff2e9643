// Recurrence settings for maintenance windows.
import type { JSX } from "preact";
import { type Day, type Repeats, dayValues } from "../api/types";
import { fromDateTimeLocal, toDateTimeLocal } from "../datetime-local";
import type { UpdateDraft } from "../parts/use-draft";
import type { Problems } from "../parts/form";
import { LOCAL_ZONE, SelectField, TimeField } from "../parts/inputs";
import { Picker } from "../parts/picker";

const RECURRENCE_PERIODS = ["never", "every day", "every week", "every month"] as const;
const WEEK_ORDINALS = ["first", "second", "third", "fourth", "last"];

const MONTH_DAY_OPTIONS = [
  ...WEEK_ORDINALS.flatMap((week) => dayValues.map((day) => `${week} ${day}`)),
  ...Array.from({ length: 30 }, (_, day) => `${day + 1}`),
  "last day",
];

export interface RecurrenceDraft {
  period: (typeof RECURRENCE_PERIODS)[number];
  weekdays: Day[];
  monthDays: string[];
  zone: string;
  until: string;
}

function recurrencePeriod({ on = [], monthly = [] }: Repeats): RecurrenceDraft["period"] {
  if (monthly.length > 0) return "every month";
  return on.length > 0 ? "every week" : "every day";
}

export function toRecurrenceDraft(repeats?: Repeats | null): RecurrenceDraft {
  if (!repeats) {
    return { period: "never", weekdays: [], monthDays: [], zone: LOCAL_ZONE, until: "" };
  }

  const { on = [], monthly = [], time_zone: zone, until } = repeats;
  const period = recurrencePeriod(repeats);

  return {
    period,
    weekdays: on,
    monthDays: monthly.map(String),
    zone,
    until: until ? toDateTimeLocal(until, zone) : "",
  };
}

export function fromRecurrenceDraft(
  { period, weekdays, monthDays, zone, until }: RecurrenceDraft,
  stored?: Repeats | null,
): Repeats | undefined {
  if (period === "never") return undefined;

  const days = {
    on: period === "every week" ? weekdays : [],
    monthly: period === "every month" ? monthDays : [],
  };

  // Require at least one day, because the API would interpret an empty list as "every day".
  if (period !== "every day" && days.on.length + days.monthly.length === 0) {
    throw new Error("Select at least one day to repeat on.");
  }

  return {
    ...days,
    time_zone: zone,
    until: until ? fromDateTimeLocal(until, stored?.until, zone) : null,
  };
}

export function describeRecurrence({ on = [], monthly = [] }: Repeats): string {
  const days = monthly.map((day) => (Number(day) ? `day ${day}` : day));
  const text =
    days.length > 0 ? `${days.join(", ")} of each month` : `every ${on.join(", ") || "day"}`;
  return text.replace(/\b\w(?=\w+day)/g, (letter) => letter.toUpperCase());
}

/** Converts input such as "15th", "31" or "1st Sunday" into one of `MONTH_DAY_OPTIONS`. */
function normaliseMonthDay(text: string): string {
  const normalised = text
    .toLowerCase()
    .replace(/\s+/g, " ")
    .replace(/(\d)(st|nd|rd|th|\.)/, "$1");
  return normalised
    .replace(/^31$/, "last day")
    .replace(/^[1-4](?= )/, (week) => WEEK_ORDINALS[Number(week) - 1] ?? week);
}

interface RecurrenceFieldsProps {
  value: RecurrenceDraft;
  change: UpdateDraft<RecurrenceDraft>;
  problems: Problems;
}

export function RecurrenceFields({ value, change, problems }: RecurrenceFieldsProps): JSX.Element {
  const toOptions = (values: readonly string[]): { value: string }[] =>
    values.map((day) => ({ value: day }));

  return (
    <div class="field-row">
      <SelectField
        label="Repeats"
        name="period"
        options={RECURRENCE_PERIODS}
        value={value.period}
        change={(period) => change({ period })}
      />
      {value.period === "every week" && (
        <Picker
          label="Days of the week"
          name="repeats.on"
          problems={problems}
          options={toOptions(dayValues)}
          value={value.weekdays}
          change={(weekdays) => change({ weekdays: weekdays as Day[] })}
        />
      )}
      {value.period === "every month" && (
        <Picker
          label="Days of the month"
          name="repeats.monthly"
          problems={problems}
          hint="For example, first Sunday, last Friday, 15. If a month is too short for a date, its last day is used."
          options={toOptions(MONTH_DAY_OPTIONS)}
          normalise={normaliseMonthDay}
          value={value.monthDays}
          change={(monthDays) => change({ monthDays })}
        />
      )}
      {value.period !== "never" && (
        <TimeField
          label="Repeat until"
          name="repeats.until"
          problems={problems}
          hint="Optional."
          value={value.until}
          change={(until) => change({ until })}
        />
      )}
    </div>
  );
}
