// How a maintenance window repeats.
import type { JSX } from "preact";
import { type Day, type Repeats, dayValues } from "../api/types";
import { instant, wallTime } from "../datetime-local";
import type { Change } from "../parts/use-draft";
import type { Problems } from "../parts/form";
import { LOCAL_ZONE, SelectField, TimeField } from "../parts/inputs";
import { Picker } from "../parts/picker";

const PERIODS = ["never", "every day", "every week", "every month"] as const;
const WEEKS = ["first", "second", "third", "fourth", "last"];
const MONTH_DAYS = [
  ...WEEKS.flatMap((week) => dayValues.map((day) => `${week} ${day}`)),
  ...Array.from({ length: 30 }, (_, day) => `${day + 1}`),
  "last day",
];

export interface Schedule {
  period: (typeof PERIODS)[number];
  on: Day[];
  monthly: string[];
  zone: string;
  until: string;
}

export function scheduleOf(repeats?: Repeats | null): Schedule {
  if (!repeats) return { period: "never", on: [], monthly: [], zone: LOCAL_ZONE, until: "" };
  const { on = [], monthly = [], time_zone: zone, until } = repeats;
  const period = monthly.length > 0 ? "every month" : on.length > 0 ? "every week" : "every day";
  return {
    period,
    on,
    monthly: monthly.map(String),
    zone,
    until: until ? wallTime(until, zone) : "",
  };
}

export function repeatsOf(
  { period, on, monthly, zone, until }: Schedule,
  stored?: Repeats | null,
): Repeats | undefined {
  if (period === "never") return undefined;
  const days = {
    on: period === "every week" ? on : [],
    monthly: period === "every month" ? monthly : [],
  };
  // The API reads no days as every day.
  if (period !== "every day" && days.on.length + days.monthly.length === 0)
    throw new Error("Select at least one day to repeat on.");
  return { ...days, time_zone: zone, until: until ? instant(until, stored?.until, zone) : null };
}

export function inWords({ on = [], monthly = [] }: Repeats): string {
  const days = monthly.map((day) => (Number(day) ? `day ${day}` : day));
  const text =
    days.length > 0 ? `${days.join(", ")} of each month` : `every ${on.join(", ") || "day"}`;
  return text.replace(/\b\w(?=\w+day)/g, (letter) => letter.toUpperCase());
}

/** Reads "15th", "31" and "1st Sunday" as the list writes them. */
function monthDay(text: string): string {
  const plain = text
    .toLowerCase()
    .replace(/\s+/g, " ")
    .replace(/(\d)(st|nd|rd|th|\.)/, "$1");
  return plain
    .replace(/^31$/, "last day")
    .replace(/^[1-4](?= )/, (week) => WEEKS[Number(week) - 1] ?? week);
}

export function RepeatFields({
  value,
  change,
  problems,
}: {
  value: Schedule;
  change: Change<Schedule>;
  problems: Problems;
}): JSX.Element {
  const options = (values: readonly string[]): { value: string }[] =>
    values.map((one) => ({ value: one }));
  return (
    <div class="field-row">
      <SelectField
        label="Repeats"
        name="period"
        options={PERIODS}
        value={value.period}
        change={(period) => change({ period })}
      />
      {value.period === "every week" && (
        <Picker
          label="Days of the week"
          name="repeats.on"
          problems={problems}
          options={options(dayValues)}
          value={value.on}
          change={(on) => change({ on: on as Day[] })}
        />
      )}
      {value.period === "every month" && (
        <Picker
          label="Days of the month"
          name="repeats.monthly"
          problems={problems}
          hint="For example, first Sunday, last Friday, 15. If a month is too short for a date, its last day is used."
          options={options(MONTH_DAYS)}
          normalise={monthDay}
          value={value.monthly}
          change={(monthly) => change({ monthly })}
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
