// The search dialog's results. An empty query lists the main pages and any unhealthy monitors.
import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { live, silentSince } from "../api/board";
import { hasRole, mayCreate, mayEdit, me } from "../api/me";
import { kindValues } from "../api/types";
import { formatError } from "../errors";
import type { ManualHit } from "../manual/search";
import { useManualSearch } from "../manual/use-search";
import { Glyph } from "../parts/glyph";
import { href, path, query } from "../routes";
import { ORDER } from "../words";
import { MAIN_PAGES, pageEntries } from "./pages";
import {
  findByName,
  type IndexedEntry,
  type RankedResults,
  rankEntries,
  type SearchEntry,
  toIndexedEntry,
} from "./rank";
import {
  indexMonitor,
  type ResourceList,
  useMonitorIncidents,
  useResourceLists,
} from "./resources";
import { selectorResults } from "./selectors";
import { type MonitorFormLink, newMonitorFormLink, settingEntries } from "./settings";

export interface SearchResultsProps {
  input: HTMLInputElement;
  text: string;
  /**
   * Whether the user pressed Enter. An exact match opens immediately. Otherwise, the top result
   * opens after all lists have loaded.
   */
  isSubmitted: boolean;
  onNavigate: (to: string) => void;
}

const MAX_UNHEALTHY_MONITORS = 6;
const MAX_MANUAL_RESULTS = 5;
const LISTBOX_ID = "find-results";

function defaultResults(monitors: IndexedEntry[]): RankedResults {
  const unhealthyMonitors = ORDER.filter((state) => state !== "up" && state !== "paused").flatMap(
    (state) => monitors.filter(({ entry }) => entry.state === state),
  );
  return {
    results: [
      ...MAIN_PAGES,
      ...unhealthyMonitors.slice(0, MAX_UNHEALTHY_MONITORS).map(({ entry }) => entry),
    ],
    hiddenCount: 0,
    isExact: true,
  };
}

const meetsRequiredRole: typeof hasRole = (role) =>
  role === "editor" ? mayCreate() : hasRole(role);

function currentMonitorFormLink(): MonitorFormLink | undefined {
  const id = /^\/monitors\/([^/]+)/.exec(path.value)?.[1] ?? "";
  const monitor = live.value?.items.get(id === "new" ? (query.value.get("clone") ?? "") : id);
  const kind =
    kindValues.find((value) => value === (monitor?.kind ?? query.value.get("kind"))) ?? "http";

  // The user is already on the new monitor form. Keep the URL's query string, because changing it
  // would reset the form.
  if (id === "new") return { ...newMonitorFormLink(kind), path: path.value + location.search };
  if (!mayEdit(monitor?.labels.team)) return undefined;

  return (
    monitor && {
      kind,
      label: `Edit ${monitor.title ?? monitor.name}`,
      path: `/monitors/${id}/edit`,
    }
  );
}

const manualEntry = ({ title, heading, to }: ManualHit): SearchEntry => ({
  kind: "Manual",
  name: heading || title,
  note: heading ? title : undefined,
  to,
});

function useSearchResults(text: string): RankedResults & { lists: ResourceList[] } {
  const board = live.value;
  const monitors = useMemo(() => [...(board?.items.values() ?? [])].map(indexMonitor), [board]);
  const pages = useMemo(
    () =>
      [
        ...pageEntries(meetsRequiredRole),
        ...settingEntries(meetsRequiredRole, currentMonitorFormLink()),
      ].map(toIndexedEntry),
    [me.value, board],
  );

  const isUnreachable = !board && silentSince.value !== null;
  const lists = [
    {
      name: "monitors",
      entries: monitors,
      isLoading: !board && !isUnreachable,
      error: isUnreachable ? "the control plane is unreachable" : "",
    },
    ...useResourceLists(text !== ""),
    useMonitorIncidents(findByName(monitors, text)?.aliases?.[0]),
  ];
  const manual = useManualSearch(text);
  if (text === "") return { ...defaultResults(monitors), lists: [] };

  const selected = selectorResults(text, [...(board?.items.values() ?? [])]);
  if (selected) return { ...selected, lists: [] };

  const ranked = rankEntries([...lists.flatMap(({ entries }) => entries), ...pages], text);
  const manualEntries = manual.hits
    .filter((hit) => !ranked.results.some(({ to }) => to === hit.to))
    .slice(0, MAX_MANUAL_RESULTS)
    .map(manualEntry);
  // The manual's results come last, so Enter waits for them only if there are no others.
  const isLoading = manual.isLoading && ranked.results.length === 0;

  return {
    ...ranked,
    results: [...ranked.results, ...manualEntries],
    lists: [...lists, { name: "the manual", entries: [], isLoading, error: manual.error }],
  };
}

export function SearchResults({
  input,
  text,
  isSubmitted,
  onNavigate,
}: SearchResultsProps): JSX.Element {
  const { results, hiddenCount, isExact, lists } = useSearchResults(text);

  // Identify the selected result by its path. Its index can change as more results load.
  const [selection, setSelection] = useState({ text, to: "" });

  const selectionIndex =
    selection.text === text ? results.findIndex(({ to }) => to === selection.to) : -1;
  const activeIndex = Math.max(0, selectionIndex);
  const activePath = results[activeIndex]?.to;

  // The user's role determines which lists to request, so the search is loading until the role is
  // known.
  const isLoading = !me.value || lists.some((list) => list.isLoading);

  useLayoutEffect(() => {
    if (isSubmitted && activePath && (isExact || selectionIndex >= 0 || !isLoading)) {
      onNavigate(activePath);
    }

    const handleKeyDown = (event: KeyboardEvent): void => {
      const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
      if (!step) return;
      event.preventDefault();
      setSelection({ text, to: results.at((activeIndex + step) % results.length)?.to ?? "" });
    };

    input.addEventListener("keydown", handleKeyDown);
    return () => input.removeEventListener("keydown", handleKeyDown);
  });

  useLayoutEffect(() => {
    const option = activePath ? document.getElementById(`${LISTBOX_ID}-${activeIndex}`) : null;
    option?.scrollIntoView({ block: "nearest" });

    const ariaAttributes = {
      role: "combobox",
      "aria-controls": LISTBOX_ID,
      "aria-expanded": String(Boolean(option)),
      "aria-activedescendant": option?.id ?? "",
    };
    for (const [name, value] of Object.entries(ariaAttributes)) input.setAttribute(name, value);
  }, [input, activePath, activeIndex]);

  return (
    <>
      <div id={LISTBOX_ID} role="listbox" aria-label="Results" hidden={results.length === 0}>
        {results.map((entry, index) => (
          <ResultOption
            key={entry.to}
            id={`${LISTBOX_ID}-${index}`}
            entry={entry}
            isActive={index === activeIndex}
            onNavigate={onNavigate}
          />
        ))}
      </div>
      <LoadErrors lists={lists.filter(({ error }) => error)} />
      <p role="status">{isLoading ? "Searching…" : resultCountNote(results.length, hiddenCount)}</p>
    </>
  );
}

interface ResultOptionProps {
  id: string;
  entry: SearchEntry;
  isActive: boolean;
  onNavigate: SearchResultsProps["onNavigate"];
}

function ResultOption({ id, entry, isActive, onNavigate }: ResultOptionProps): JSX.Element {
  const handleClick = (event: MouseEvent): void => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    onNavigate(entry.to);
  };

  return (
    <a
      id={id}
      href={href(entry.to)}
      role="option"
      aria-selected={isActive}
      tabIndex={-1}
      onClick={handleClick}
    >
      {entry.state && <Glyph state={entry.state} label />} <b>{entry.name}</b>{" "}
      <small>{entry.note}</small> <span class="find-kind">{entry.kind}</span>
    </a>
  );
}

/** Reports lists that failed to load, so that an error isn't mistaken for an empty result. */
function LoadErrors({ lists }: { lists: ResourceList[] }): JSX.Element | null {
  if (lists.length === 0) return null;

  return (
    <p role="alert">
      Results are incomplete. Could not search: {lists.map(({ name }) => name).join(", ")}.{" "}
      {formatError(lists[0]?.error)}
    </p>
  );
}

function resultCountNote(visibleCount: number, hiddenCount: number): string | null {
  if (visibleCount === 0) return "No results.";
  if (hiddenCount === 0) return null;
  return `${hiddenCount} more not shown. Keep typing to narrow the results.`;
}
