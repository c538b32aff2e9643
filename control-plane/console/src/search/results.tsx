// What Find lists for a text. Without one: the main pages, and the monitors that are not well.
import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { live, silentSince } from "../api/board";
import { may, mayCreate, mayEdit, me } from "../api/me";
import { kindValues } from "../api/types";
import { sentence } from "../errors";
import { Glyph } from "../parts/glyph";
import { href, path, query } from "../routes";
import { ORDER } from "../words";
import { type List, indexMonitor, useIncidentsOf, useLists } from "./resources";
import { MANUAL_ENTRIES } from "./manual";
import { MAIN_PAGES, pageEntries } from "./pages";
import { type Entry, type Indexed, type Matches, index, named, rank } from "./rank";
import { type MonitorForm, newMonitorForm, settingEntries } from "./settings";

export interface ResultsProps {
  input: HTMLInputElement;
  text: string;
  /** Enter was pressed. It waits for the lists that could have a better match. */
  isEntered: boolean;
  open: (to: string) => void;
}

const MAX_UNWELL = 6;
const LIST = "find-results";

function overview(monitors: Indexed[]): Matches {
  const unwell = ORDER.filter((state) => state !== "up" && state !== "paused").flatMap((state) =>
    monitors.filter(({ entry }) => entry.state === state),
  );
  return {
    shown: [...MAIN_PAGES, ...unwell.slice(0, MAX_UNWELL).map(({ entry }) => entry)],
    more: 0,
    isExact: true,
  };
}

const mayOpen: typeof may = (role) => (role === "editor" ? mayCreate() : may(role));

function currentMonitorForm(): MonitorForm | undefined {
  const id = /^\/monitors\/([^/]+)/.exec(path.value)?.[1] ?? "";
  const monitor = live.value?.items.get(id === "new" ? (query.value.get("clone") ?? "") : id);
  const kind =
    kindValues.find((value) => value === (monitor?.kind ?? query.value.get("kind"))) ?? "http";
  // Keep the query, so that the form keeps what has been typed into it.
  if (id === "new") return { ...newMonitorForm(kind), path: path.value + location.search };
  if (!mayEdit(monitor?.labels.team)) return undefined;
  return (
    monitor && {
      kind,
      label: `Edit ${monitor.title ?? monitor.name}`,
      path: `/monitors/${id}/edit`,
    }
  );
}

function useMatches(text: string): Matches & { lists: List[] } {
  const board = live.value;
  const monitors = useMemo(() => [...(board?.items.values() ?? [])].map(indexMonitor), [board]);
  const pages = useMemo(
    () => [...pageEntries(mayOpen), ...settingEntries(mayOpen, currentMonitorForm())].map(index),
    [me.value, board],
  );
  const isMissing = !board && silentSince.value !== null;
  const lists = [
    {
      name: "monitors",
      entries: monitors,
      isLoading: !board && !isMissing,
      error: isMissing ? "the control plane is unreachable" : "",
    },
    ...useLists(text !== ""),
    useIncidentsOf(named(monitors, text)?.aliases?.[0]),
  ];
  if (text === "") return { ...overview(monitors), lists: [] };
  return {
    ...rank([...lists.flatMap(({ entries }) => entries), ...pages, ...MANUAL_ENTRIES], text),
    lists,
  };
}

export function Results({ input, text, isEntered, open }: ResultsProps): JSX.Element {
  const { shown, more, isExact, lists } = useMatches(text);
  // By its address, because a list that arrives changes the places.
  const [moved, setMoved] = useState({ text, to: "" });
  const movedTo = moved.text === text ? shown.findIndex(({ to }) => to === moved.to) : -1;
  const at = Math.max(0, movedTo);
  const chosen = shown[at]?.to;
  // The role decides which lists load.
  const isLoading = !me.value || lists.some((list) => list.isLoading);
  useLayoutEffect(() => {
    if (isEntered && chosen && (isExact || movedTo >= 0 || !isLoading)) open(chosen);
    const move = (event: KeyboardEvent): void => {
      const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
      if (!step) return;
      event.preventDefault();
      setMoved({ text, to: shown.at((at + step) % shown.length)?.to ?? "" });
    };
    input.addEventListener("keydown", move);
    return () => input.removeEventListener("keydown", move);
  });
  useLayoutEffect(() => {
    const option = chosen ? document.getElementById(`${LIST}-${at}`) : null;
    option?.scrollIntoView({ block: "nearest" });
    const roles = {
      role: "combobox",
      "aria-controls": LIST,
      "aria-expanded": String(Boolean(option)),
      "aria-activedescendant": option?.id ?? "",
    };
    for (const [name, value] of Object.entries(roles)) input.setAttribute(name, value);
  }, [input, chosen, at]);
  return (
    <>
      <div id={LIST} role="listbox" aria-label="Results" hidden={shown.length === 0}>
        {shown.map((entry, place) => (
          <Option
            key={entry.to}
            id={`${LIST}-${place}`}
            entry={entry}
            isChosen={place === at}
            open={open}
          />
        ))}
      </div>
      <Failures lists={lists.filter(({ error }) => error)} />
      <p role="status">
        {isLoading
          ? "Searching…"
          : shown.length === 0
            ? "No results."
            : more > 0 && `${more} more not shown. Keep typing to narrow the results.`}
      </p>
    </>
  );
}

function Option({
  id,
  entry,
  isChosen,
  open,
}: {
  id: string;
  entry: Entry;
  isChosen: boolean;
  open: ResultsProps["open"];
}): JSX.Element {
  const click = (event: MouseEvent): void => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    open(entry.to);
  };
  return (
    <a
      id={id}
      href={href(entry.to)}
      role="option"
      aria-selected={isChosen}
      tabIndex={-1}
      onClick={click}
    >
      {entry.state && <Glyph state={entry.state} label />} <b>{entry.name}</b>{" "}
      <small>{entry.note}</small> <span class="find-kind">{entry.kind}</span>
    </a>
  );
}

/** A list that is missing must not look like one without a match. */
function Failures({ lists }: { lists: List[] }): JSX.Element | null {
  if (lists.length === 0) return null;
  return (
    <p role="alert">
      Results are incomplete. Could not search: {lists.map(({ name }) => name).join(", ")}.{" "}
      {sentence(lists[0]?.error)}
    </p>
  );
}
