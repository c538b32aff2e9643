// All monitors by regions, and what is wrong now.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { firstPage, live } from "../api/board";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import { may } from "../api/me";
import type { Incident } from "../api/types";
import { incidentState } from "../incident";
import { grouped, matches, order, stateOf, useCalm } from "../parts/arrange";
import { BulkBar, chosen } from "../parts/bulk";
import { Coverage } from "../parts/coverage";
import { Differences, useDifferences } from "../parts/differences";
import { Tabs } from "../parts/form";
import { Glyph, toState } from "../parts/glyph";
import { Matrix } from "../parts/matrix";
import { Nothing, Page } from "../parts/page";
import { href, narrow, query } from "../routes";
import { lasted } from "../time";
import { ORDER, STATE, type State } from "../words";

/** Labels that can group the list. */
const LABELS = 50;

export function Monitors(): JSX.Element {
  const board = live.value ?? firstPage.value;
  const of = (name: string): string => query.value.get(name) ?? "";
  const [text, only, group] = [of("text"), of("state") as State | "", of("group")];
  const [folded, setFolded] = useState<ReadonlySet<string>>(new Set());
  const sorted = useMemo(() => {
    const words = text.toLowerCase().split(/\s+/).filter(Boolean);
    const all = [...(board?.items.values() ?? [])].filter((item) => matches(item, words));
    return all.filter((item) => only === "" || stateOf(item) === only).sort(order);
  }, [board, text, only]);
  const [items, touch] = useCalm(sorted, [text, only, group].join(" "));
  const lines = useMemo(() => (group ? grouped(items, group, folded) : items), [items, group, folded]);
  const labels = useMemo(() => [...new Set([...(board?.items.values() ?? [])].flatMap((item) => Object.keys(item.labels)))].sort().slice(0, LABELS), [board]);
  const differences = useDifferences();
  const fold = (value: string): void => setFolded(new Set(folded.has(value) ? [...folded].filter((one) => one !== value) : [...folded, value]));
  const counts = board?.counts;
  const total = counts && Object.values(counts).reduce((sum, count) => sum + count, 0);
  const isPartial = board !== null && board.items.size < (total ?? 0);
  const tabs = [
    ["", <>All <i>{total?.toLocaleString()}</i></>],
    ...ORDER.map((state) => [
      state,
      <>
        <Glyph state={state} /> <span class="wide">{STATE[state]}</span> <i>{counts?.[state === "paused" ? "disabled" : state].toLocaleString()}</i>
      </>,
    ]),
  ] as [State | "", JSX.Element][];
  return (
    <Page title="Monitors" actions={may("editor") && <><a class="button" href={href("/import")}>Import</a><a class="button main" href={href("/monitors/new")}>New monitor</a></>}>
      <Coverage />
      <Differences loaded={differences} />
      <OpenIncidents />
      {chosen.value.size > 0 ? <BulkBar /> : <div class="filter">
        <input id="filter" type="search" aria-label="Filter monitors" placeholder="Name, target or label:value" value={text}
          onInput={(event) => narrow({ text: event.currentTarget.value })} />
        <Tabs label="State" value={only} options={tabs} choose={(state) => narrow({ state })} />
        {labels.length > 0 && (
          <select aria-label="Group by" value={group} onChange={(event) => narrow({ group: event.currentTarget.value })}>
            <option value="">Not grouped</option>
            {labels.map((name) => <option key={name} value={name}>By {name}</option>)}
          </select>
        )}
      </div>}
      {isPartial && <p role="status"><small>These are the {board.items.size} worst monitors. The others are loading.</small></p>}
      {items.length > 0 && board ? (
        <div onPointerMove={touch} onFocusIn={touch}>
          <Matrix lines={lines} regions={board.regions} differences={differences.data?.items ?? []} fold={fold} />
        </div>
      ) : (
        <Nothing loaded={board !== null && !isPartial}>
          No monitor matches. <a href={href("/")}>Show all</a>
        </Nothing>
      )}
    </Page>
  );
}

function OpenIncidents(): JSX.Element | null {
  const { data } = useLoad("/incidents", { query: { state: "unresolved", limit: 8 } }, 5);
  // The differences between regions already say what an incident of latency says.
  const incidents = data?.items.filter((incident) => incident.subject.kind !== "latency") ?? [];
  if (!data || (incidents.length === 0 && !data.next_cursor)) return null;
  const gravity = (incident: Incident): number => ORDER.indexOf(toState(incident.verdict));
  const worstFirst = incidents.sort((a, b) => gravity(a) - gravity(b));
  return (
    <ul class="card open-incidents" aria-label="Open incidents">
      {worstFirst.map((incident) => (
        <li key={incident.id}>
          <a href={href(`/incidents/${incident.id}`)}>
            <Glyph state={incidentState(incident)} label />
            <span class="grow">{incident.summary}</span>
            <small>{incident.acknowledged_by ? `${incident.acknowledged_by.name ?? incident.acknowledged_by.email ?? "somebody"} has it` : incident.notified ? "nobody has it yet" : "nobody was notified"}</small>
            <b>{lasted(incident, now())}</b>
          </a>
        </li>
      ))}
      {data.next_cursor && <li><a href={href("/incidents")}>More incidents</a></li>}
    </ul>
  );
}

