// The checks of a monitor, newest first. Each opens to what the agent wrote down.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { live } from "../api/board";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { CheckResult, Page_CheckResult } from "../api/types";
import { bytes, full, millis } from "../time";
import { PHASE, PHASES, reason } from "../words";
import { Glyph, toState } from "./glyph";
import { Card, Nothing } from "./page";
import { PhaseBar, total } from "./phases";
import { Time } from "./time";

const keyOf = (check: CheckResult): string => `${check.due_at}${check.region}${check.burst_index}`;

export function Checks({ id }: { id: string }): JSX.Element {
  const [region, setRegion] = useState("");
  /** Cursors of the pages that were left behind, the present one last. */
  const [pages, setPages] = useState<string[]>([]);
  const [open, setOpen] = useState("");
  const cursor = pages.at(-1);
  const asked = new URLSearchParams({ limit: "20", ...(region && { region }), ...(cursor && { cursor }) });
  const { data, error } = useLoad<Page_CheckResult>(`/monitors/${id}/results?${asked}`, cursor ? 0 : 10);
  const scale = Math.max(1, ...(data?.items.map((check) => total(check.phases)) ?? []));
  const choose = (name: string): void => {
    setRegion(name);
    setPages([]);
  };
  const filter = (
    <select aria-label="Region" value={region} onChange={(event) => choose(event.currentTarget.value)}>
      <option value="">All regions</option>
      {live.value?.regions.map((name) => <option key={name} value={name}>{name}</option>)}
    </select>
  );
  return (
    <Card title="Checks" aside={filter}>
      {data && data.items.length > 0 ? (
        <div class="scrolls" tabIndex={0} role="region" aria-label="Checks">
          <table>
            <thead><tr><th>Time</th><th>Region</th><th>Answer</th><th class="wide">Phases</th><th class="number">Took</th></tr></thead>
            <tbody>
              {data.items.map((check) => {
                const key = keyOf(check);
                return <Line key={key} check={check} scale={scale} isOpen={open === key} toggle={() => setOpen(open === key ? "" : key)} />;
              })}
            </tbody>
          </table>
        </div>
      ) : <Nothing error={error} loaded={data !== undefined}>{cursor ? "There are no older ones." : "No check yet. The first one comes within seconds."}</Nothing>}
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
  const state = check.outcome === "ok" ? "up" : check.outcome === "fail" ? "down" : toState(check.outcome);
  return (
    <>
      <tr>
        <td><button type="button" class="link" aria-expanded={isOpen} onClick={toggle}><Time at={check.started_at} now={now()} exact /></button></td>
        <td>{check.region}</td>
        <td><Glyph state={state} label /> {check.status ?? (reason(check.reason) || "ok")}</td>
        <td class="wide"><PhaseBar phases={check.phases} scale={scale} /></td>
        <td class="number">{millis(total(check.phases))}</td>
      </tr>
      {isOpen && <tr><td class="told" colSpan={5}><Told check={check} /></td></tr>}
    </>
  );
}

function Told({ check }: { check: CheckResult }): JSX.Element {
  const { tls, http, dns } = check.details ?? {};
  const facts: [string, string | null | undefined][] = [
    ["Time", full(check.started_at)],
    ["Message", check.message],
    ["Phases", PHASES.filter((phase) => check.phases[phase]).map((phase) => `${PHASE[phase]} ${millis(check.phases[phase])}`).join(", ")],
    ["Address", check.address],
    ["Failed addresses", check.details?.failed_addresses?.map((one) => `${one.address} (${reason(one.reason)})`).join(", ")],
    ["HTTP", http && `${http.version}, ${bytes(check.body_bytes)}, ${check.redirects} redirects`],
    ["Certificate", tls && `${tls.subject}, by ${tls.issuer}${check.certificate_expires_at ? `, until ${full(check.certificate_expires_at)}` : ""}`],
    ["DNS", dns && JSON.stringify(dns)],
    ["Asked", check.burst_id ? "to confirm a failure or a recovery, or by a person" : null],
  ];
  return (
    <>
      <dl class="facts-list">
        {facts.filter(([, text]) => text).map(([name, text]) => <div key={name}><dt>{name}</dt><dd>{text}</dd></div>)}
      </dl>
      {check.sample && <><b>The answer began with</b><pre>{check.sample}</pre></>}
    </>
  );
}
