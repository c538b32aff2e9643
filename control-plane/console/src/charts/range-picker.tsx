// Chooses the time range of a page: a preset, or two times.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import { PRESETS, type Period, type Range, periodOf, rangeQuery } from "./time-range";
import { narrow } from "../routes";
import { utc } from "../time";
import { Field, Tabs } from "../parts/form";

const OPTIONS = [
  ...PRESETS.map((preset) => [preset, preset] as const),
  ["custom", "Custom"] as const,
];

/** A cursor belongs to one range, so the list starts again. */
export const showRange = (range: Range): void =>
  narrow({ range: null, from: null, to: null, cursor: null, ...rangeQuery(range) });

const toField = (at: number): string =>
  new Date(at - (utc.value ? 0 : new Date(at).getTimezoneOffset() * 60_000))
    .toISOString()
    .slice(0, 19);
const fromField = (text: string): number => Date.parse(utc.value ? `${text}Z` : text);

export function RangePicker({ range }: { range: Range }): JSX.Element {
  const isPreset = typeof range === "string";
  const choose = (word: (typeof OPTIONS)[number][0]): void =>
    showRange(word === "custom" ? periodOf(range, now()) : word);
  return (
    <div class="range">
      <Tabs
        label="Time range"
        value={isPreset ? range : "custom"}
        options={OPTIONS}
        choose={choose}
      />
      {!isPreset && <Times key={`${range.from} ${range.to} ${utc.value}`} period={range} />}
    </div>
  );
}

function Times({ period }: { period: Period }): JSX.Element {
  const [texts, setTexts] = useState({ from: toField(period.from), to: toField(period.to) });
  const [from, to] = [fromField(texts.from), fromField(texts.to)];
  const problem = Number.isNaN(from + to)
    ? "Enter a start and end time."
    : from >= Math.min(to, now())
      ? "The start must be before the end, and in the past."
      : "";
  const submit = (event: Event): void => {
    event.preventDefault();
    showRange({ from, to });
  };
  return (
    <form class="inline" onSubmit={submit}>
      {(
        [
          ["from", "From"],
          ["to", "To"],
        ] as const
      ).map(([end, label]) => (
        <Field key={end} name={end} label={utc.value ? `${label} (UTC)` : label}>
          <input
            type="datetime-local"
            step={1}
            value={texts[end]}
            onInput={(event) => setTexts({ ...texts, [end]: event.currentTarget.value })}
          />
        </Field>
      ))}
      <button type="submit" class="button" disabled={problem !== ""}>
        Show
      </button>
      {problem && (
        <span class="rule" role="alert">
          {problem}
        </span>
      )}
    </form>
  );
}
