// The checks of a monitor, newest first. Each opens to what the agent wrote down.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { live } from "../api/board";
import { now } from "../api/client";
import { useRead } from "../api/load";
import { fetchFirstNonEmptyPage } from "../api/results";
import type { CheckResult } from "../api/types";
import { clock, fullWithSeconds, millis, moment } from "../time";
import { reasonLabel } from "../words";
import { CheckDetails } from "../monitors/check-details";
import { Tabs } from "./form";
import { Glyph, outcomeState } from "./glyph";
import { Card, Nothing } from "./page";
import { PhaseBar, total } from "./phases";
import { Time } from "./time";

const keyOf = (check: CheckResult): string => `${check.due_at}${check.region}${check.burst_index}`;

const OUTCOMES = [["", "All"], ["fail", "Failed"], ["degraded", "Degraded"]] as const;
type ShownOutcome = (typeof OUTCOMES)[number][0];

interface ChecksProps {
  id: string;
  /** The range of the list, in milliseconds since the epoch. */
  from?: number | undefined;
  to?: number | undefined;
}

export function Checks({ id, from, to }: ChecksProps): JSX.Element {
  const [region, setRegion] = useState("");
  const [outcome, setOutcome] = useState<ShownOutcome>("");
  const range = { ...(from !== undefined && { from: new Date(from).toISOString() }), ...(to !== undefined && { to: new Date(to).toISOString() }) };
  const asked = { limit: 20, ...(region && { region }), ...(outcome && { outcome }), ...range };
  const list = JSON.stringify([id, asked]);
  /** Cursors of the pages that were left behind, the present one last. They belong to one list. */
  const [visited, setVisited] = useState({ list, cursors: [] as string[] });
  const pages = visited.list === list ? visited.cursors : [];
  const setPages = (cursors: string[]): void => setVisited({ list, cursors });
  const [open, setOpen] = useState("");
  const cursor = pages.at(-1);
  const { data, isCurrent, error } = useRead(`${list}${cursor}`, () => fetchFirstNonEmptyPage({ path: { id }, query: { ...asked, cursor } }), cursor ? 0 : outcome ? 60 : 10);
  const scale = Math.max(1, ...(data?.items.map((check) => total(check.phases)) ?? []));
  const isFiltered = Boolean(region || outcome || range.from || range.to);
  const none = data?.next_cursor ? "No matching checks yet. Select Older to search further back." : cursor ? "No older checks." : isFiltered ? "No checks match these filters." : "No checks yet.";
  const filter = (
    <div class="inline">
      <Tabs label="Outcome" value={outcome} options={OUTCOMES} choose={setOutcome} />
      <select aria-label="Region" value={region} onChange={(event) => setRegion(event.currentTarget.value)}>
        <option value="">All regions</option>
        {live.value?.regions.map((name) => <option key={name} value={name}>{name}</option>)}
      </select>
    </div>
  );
  return (
    <Card title="Checks" aside={filter}>
      {from !== undefined && to !== undefined && <p class="hint">From {fullWithSeconds(from)} to {fullWithSeconds(to)}</p>}
      {data && data.items.length > 0 ? (
        <div class="scrolls" tabIndex={0} role="region" aria-label="Checks">
          <table>
            <thead><tr><th>Time</th><th>Region</th><th>Result</th><th class="wide">Timing</th><th class="number">Response time</th></tr></thead>
            <tbody>
              {data.items.map((check) => {
                const key = keyOf(check);
                return <Line key={key} check={check} scale={scale} isOpen={open === key} toggle={() => setOpen(open === key ? "" : key)} />;
              })}
            </tbody>
          </table>
        </div>
      ) : <Nothing error={error} loaded={isCurrent}>{none}</Nothing>}
      <div class="inline">
        {cursor && <button type="button" class="button small" onClick={() => setPages(pages.slice(0, -1))}>Newer</button>}
        {data?.next_cursor && <button type="button" class="button small" onClick={() => setPages([...pages, data.next_cursor ?? ""])}>Older</button>}
      </div>
    </Card>
  );
}

interface LineProps {
  check: CheckResult;
  scale: number;
  isOpen: boolean;
  toggle: () => void;
}

function Line({ check, scale, isOpen, toggle }: LineProps): JSX.Element {
  const state = outcomeState(check.outcome);
  const day = moment(check.started_at, now());
  return (
    <>
      {/* The button is for the keyboard. Its click reaches the row. */}
      <tr class="opens" onClick={toggle}>
        <td><button type="button" class="link" aria-expanded={isOpen}>{day !== clock(check.started_at) && `${day}, `}<Time at={check.started_at} now={now()} exact /></button></td>
        <td>{check.region}</td>
        <td class="answered"><Glyph state={state} label /> {[check.status, reasonLabel(check.reason)].filter(Boolean).join(", ") || "OK"}</td>
        <td class="wide"><PhaseBar phases={check.phases} scale={scale} /></td>
        <td class="number">{millis(total(check.phases))}</td>
      </tr>
      {isOpen && <tr><td class="told" colSpan={5}><CheckDetails check={check} /></td></tr>}
    </>
  );
}
