// Selects a page's time range, either from presets or with custom start and end times.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import { Field, Tabs } from "../parts/form";
import { narrow } from "../routes";
import { utc } from "../time";
import { type Period, RANGE_PRESETS, type TimeRange, toPeriod, toRangeQuery } from "./time-range";

const RANGE_OPTIONS = [
  ...RANGE_PRESETS.map((preset) => [preset, preset] as const),
  ["custom", "Custom"] as const,
];

/**
 * Stores the time range in the URL. Also resets pagination, because the pagination cursor is only
 * valid for the previous range.
 */
export const setTimeRange = (range: TimeRange): void =>
  narrow({ range: null, from: null, to: null, cursor: null, ...toRangeQuery(range) });

/** The value of a `datetime-local` input with seconds, in the time zone that the console shows. */
export const toInputValue = (timestamp: number): string =>
  new Date(timestamp - (utc.value ? 0 : new Date(timestamp).getTimezoneOffset() * 60_000))
    .toISOString()
    .slice(0, 19);

export const fromInputValue = (text: string): number => Date.parse(utc.value ? `${text}Z` : text);

export function RangePicker({ range }: { range: TimeRange }): JSX.Element {
  const isPreset = typeof range === "string";

  const selectOption = (option: (typeof RANGE_OPTIONS)[number][0]): void =>
    setTimeRange(option === "custom" ? toPeriod(range, now()) : option);

  return (
    <div class="range">
      <Tabs
        label="Time range"
        value={isPreset ? range : "custom"}
        options={RANGE_OPTIONS}
        choose={selectOption}
      />
      {!isPreset && (
        <CustomRangeForm key={`${range.from} ${range.to} ${utc.value}`} period={range} />
      )}
    </div>
  );
}

const PERIOD_FIELDS = [
  ["from", "From"],
  ["to", "To"],
] as const;

/** Returns an error message, or an empty string if the period is valid. */
function validatePeriod({ from, to }: Period): string {
  if (Number.isNaN(from) || Number.isNaN(to)) return "Enter a start and end time.";
  if (from >= Math.min(to, now())) return "The start must be before the end, and in the past.";
  return "";
}

function CustomRangeForm({ period }: { period: Period }): JSX.Element {
  const [inputs, setInputs] = useState({
    from: toInputValue(period.from),
    to: toInputValue(period.to),
  });
  const from = fromInputValue(inputs.from);
  const to = fromInputValue(inputs.to);
  const validationError = validatePeriod({ from, to });

  const submit = (event: Event): void => {
    event.preventDefault();
    setTimeRange({ from, to });
  };

  return (
    <form class="inline" onSubmit={submit}>
      {PERIOD_FIELDS.map(([bound, label]) => (
        <Field key={bound} name={bound} label={utc.value ? `${label} (UTC)` : label}>
          <input
            type="datetime-local"
            step={1}
            value={inputs[bound]}
            onInput={(event) => setInputs({ ...inputs, [bound]: event.currentTarget.value })}
          />
        </Field>
      ))}
      <button type="submit" class="button" disabled={validationError !== ""}>
        Show
      </button>
      {validationError && (
        <span class="rule" role="alert">
          {validationError}
        </span>
      )}
    </form>
  );
}
