// The incident list's filters. They are kept in the URL, so that a link shows the same list.
import type { JSX } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { Tabs } from "../parts/form";
import { TeamFilter } from "../parts/team-filter";
import { href, narrow, query } from "../routes";
import { FILTER_NAMES } from "./query";

const DATE_FILTERS = [
  ["from", "From"],
  ["to", "To"],
] as const;

const STATE_OPTIONS = [
  ["", "All"],
  ["unresolved", "Open"],
  ["resolved", "Resolved"],
] as const;

const SUBJECT_OPTIONS = [
  ["", "All types"],
  ["monitor", "Monitors"],
  ["agent", "Agents"],
  ["region", "Regions"],
  ["latency", "Latency"],
  ["objective", "SLOs"],
  ["database", "Installation"],
  ["channel", "Channels"],
  ["secret", "Secrets"],
] as const;

const getFilterValue = (name: string): string => query.value.get(name) ?? "";
const setFilter = (name: string, value: string): void => narrow({ [name]: value, cursor: null });

export const hasFilters = (): boolean => FILTER_NAMES.some(getFilterValue);

export const IncidentFilters = (): JSX.Element => (
  <div class="filter incident-filter">
    <input
      id="filter"
      type="search"
      aria-label="Search incidents"
      placeholder="Search incidents"
      value={getFilterValue("text")}
      onInput={(event) => setFilter("text", event.currentTarget.value)}
    />
    <LabelFilter value={getFilterValue("label")} />
    <TeamFilter />
    <Tabs
      label="Status"
      value={getFilterValue("state")}
      options={STATE_OPTIONS}
      choose={(state) => setFilter("state", state)}
    />
    <select
      aria-label="Incident type"
      value={getFilterValue("subject")}
      onChange={(event) => setFilter("subject", event.currentTarget.value)}
    >
      {SUBJECT_OPTIONS.map(([subject, label]) => (
        <option key={subject} value={subject}>
          {label}
        </option>
      ))}
    </select>
    <div class="date-range">
      {DATE_FILTERS.map(([name, label]) => (
        <label key={name}>
          {label}{" "}
          <input
            type="date"
            value={getFilterValue(name)}
            onInput={(event) => setFilter(name, event.currentTarget.value)}
          />
        </label>
      ))}
    </div>
    {hasFilters() && (
      <p class="shown">
        {getFilterValue("group") && "Showing one incident group. "}
        {getFilterValue("monitor") && "Showing one monitor. "}
        <a href={href("/incidents")}>Clear filters</a>
      </p>
    )}
  </div>
);

/**
 * Applies the filter only when the user presses Enter or leaves the field. A partly typed label
 * matches nothing, so the API would search the whole history in vain.
 */
function LabelFilter({ value }: { value: string }): JSX.Element {
  const [draft, setDraft] = useState(value);
  useLayoutEffect(() => setDraft(value), [value]);

  const applyFilter = (text: string): void => setFilter("label", text.trim());

  const handleInput = (text: string): void => {
    setDraft(text);
    if (!text) applyFilter(text);
  };

  return (
    <input
      type="search"
      aria-label="Filter by label"
      placeholder="Label, e.g. team:shop"
      value={draft}
      onInput={(event) => handleInput(event.currentTarget.value)}
      onChange={(event) => applyFilter(event.currentTarget.value)}
    />
  );
}
