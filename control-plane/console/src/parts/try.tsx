// One check from each region, now, of a monitor that need not be saved.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { STREAMED, answer, api, byId, lines } from "../api/client";
import type { Check, CheckResult, MonitorSpec } from "../api/types";
import { millis } from "../time";
import { reasonLabel } from "../words";
import { BlockedTargetHelp } from "../regions/egress-help";
import { Action, type Problems, problemsOf } from "./form";
import { Glyph, toState } from "./glyph";
import { Card } from "./page";
import { PhaseBar, PhaseLegend, total } from "./phases";
import { scrollToFirstError } from "./scroll-to-error";
import { StepTimes } from "../monitors/step-times";
import { TraceLink } from "../monitors/trace-link";

const SAID: Record<string, string> = {
  up: "Test passed.",
  degraded: "Test passed with warnings. The monitor would be degraded.",
  down: "Test failed. The monitor would be down.",
  unknown: "Inconclusive: not enough regions could run the check.",
};
const SAID_NOW: Record<string, string> = { ...SAID, up: "Check passed.", degraded: "Check passed with warnings (degraded).", down: "Check failed." };

interface TryProps {
  /** A saved monitor: its results are kept. */
  saved?: string;
  /** What to check, as it stands in the form. */
  monitor?: () => object;
  /** Rules that it breaks, for the form's fields. */
  refuse?: (problems: Problems) => void;
  /** Differs whenever the form does. */
  draft?: string;
  /** Differs whenever the form would send another request. */
  request?: string;
  /** Shows what the target answered. */
  answers?: (check: Check) => ComponentChildren;
}

export function Try({ saved, monitor, refuse, draft, request, answers }: TryProps): JSX.Element {
  const [seen, setSeen] = useState<Check | null>(null);
  const [isDone, setDone] = useState(false);
  const [tried, setTried] = useState({ draft, request });
  const ask = async (): Promise<void> => {
    setDone(false);
    setSeen(null);
    setTried({ draft, request });
    try {
      if (saved) setSeen(await answer(api.POST("/monitors/{id}/check", byId(saved))));
      else await lines<Check>(api.POST("/checks", { ...STREAMED, params: { query: { preview: true } }, body: monitor?.() as MonitorSpec }), setSeen);
      setDone(true);
      refuse?.({});
    } catch (refused) {
      setSeen(null);
      const problems = problemsOf(refused);
      if (!refuse || "" in problems) throw refused;
      refuse(problems);
      // Also when the same error comes a second time.
      requestAnimationFrame(() => scrollToFirstError(document.querySelector("main form")));
    }
  };
  const scale = Math.max(1, ...(seen?.items.map((check) => total(check.phases)) ?? []));
  return (
    <Card title={saved ? "Check now" : "Test monitor"} aside={<Action act={ask}>Check from every region</Action>}>
      {seen && draft !== tried.draft ? <p role="status">Settings have changed since this test. Run it again to see the result.</p> : seen ? (
        <div role="status">
          <p>{isDone ? <><Glyph state={toState(seen.verdict)} /> {(saved ? SAID_NOW : SAID)[seen.verdict]}</> : "Waiting for the remaining regions…"}</p>
          <ul class="tried">
            {seen.items.map((check) => <Seen key={check.region} check={check} scale={scale} />)}
            {seen.missing.map(({ region, why }) => (
              <li key={region}><b>{region}</b> <span class="grow">Not checked: {why}.</span></li>
            ))}
          </ul>
          <PhaseLegend />
        </div>
      ) : <p class="hint">{saved ? "Runs an extra check from every region. The results are saved and can trigger alerts." : "Runs one check from every region. No results are saved and no alerts are sent."}</p>}
      {seen && isDone && !saved && request === tried.request && <BlockedTargetHelp results={seen.items} />}
      {seen && isDone && request === tried.request && answers?.(seen)}
    </Card>
  );
}

function Seen({ check, scale }: { check: CheckResult; scale: number }): JSX.Element {
  const state = check.outcome === "ok" ? "up" : check.outcome === "fail" ? "down" : toState(check.outcome);
  return (
    <li>
      <Glyph state={state} label /> <b>{check.region}</b>
      <span class="grow">{check.status ?? reasonLabel(check.reason)}</span>
      <span>{millis(total(check.phases))}</span>
      <PhaseBar phases={check.phases} scale={scale} />
      <StepTimes details={check.details} />
      {check.message && <small>{check.message}</small>}
      {check.trace_id && <small>Trace <TraceLink check={check} /></small>}
      {check.sample && <details><summary>Response body (excerpt)</summary><pre>{check.sample}</pre></details>}
    </li>
  );
}
