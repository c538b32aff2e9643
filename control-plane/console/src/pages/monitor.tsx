// One monitor: how it stands, its uptime, latency by region, its checks and incidents.
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { askNow, live } from "../api/board";
import { answer, api, byId, now } from "../api/client";
import { useLoad } from "../api/load";
import { silence } from "../api/silence";
import type { Monitor } from "../api/types";
import { Checks } from "../parts/checks";
import { Action } from "../parts/form";
import { Badge, Glyph, toState } from "../parts/glyph";
import { Job } from "../parts/job";
import { LatencyCard } from "../parts/latency";
import { MeasurementsCard } from "../parts/measurements";
import { Card, Nothing, Page } from "../parts/page";
import { Trace } from "../parts/paths";
import { useNarrow } from "../parts/rows";
import { DayStrip } from "../parts/strip";
import { Time } from "../parts/time";
import { Try } from "../parts/try";
import { did } from "../parts/undo";
import { When } from "../parts/when";
import { go, href } from "../routes";
import { full, lasted, percent, plural, span } from "../time";
import { KIND, type State, deletionQuestion, reason } from "../words";
import { momentOf } from "./moment";

export function MonitorPage({ id }: { id: string }): JSX.Element {
  const { data: monitor, error, reload } = useLoad("/monitors/{id}", { path: { id } }, 15);
  if (!monitor) return <Page title="Monitor"><Nothing error={error} loaded={false}> </Nothing></Page>;
  const state = toState(monitor.state.verdict, monitor.enabled);
  const isJob = monitor.kind === "heartbeat";
  const change = async (body: Record<string, unknown>): Promise<void> => {
    await api.PATCH("/monitors/{id}", { ...byId(id), body });
    reload();
    askNow();
  };
  const hush = async (): Promise<void> => {
    const text = `${monitor.name} is silenced for an hour.`;
    did(text, await silence([monitor.name], text));
  };
  const pause = async (): Promise<void> => {
    const { enabled = true } = monitor;
    await change({ enabled: !enabled });
    did(`${monitor.name} is ${enabled ? "paused" : "checked again"}.`, () => change({ enabled }));
  };
  const remove = async (): Promise<void> => {
    const references = await answer(api.GET("/monitors/{id}/references", byId(id)));
    if (!window.confirm(deletionQuestion(monitor.name, references.items))) return;
    await api.DELETE("/monitors/{id}", byId(id));
    askNow();
    go("/");
  };
  return (
    <Page title={monitor.name} under={["Monitors", "/"]} badge={<Badge state={state} />}
      actions={
        <>
          <Action by="s" act={hush}>Silence for 1 h</Action>
          <Action act={pause}>{monitor.enabled ? "Pause" : "Resume"}</Action>
          {!isJob && <a class="button" href={href(`/monitors/${id}/what-if`)}>What if</a>}
          <a class="button" data-key="e" href={href(`/monitors/${id}/edit`)}>Edit</a>
          <Action act={remove}>Delete</Action>
        </>
      }>
      <Standing id={id} monitor={monitor} />
      <Uptime id={id} state={state} />
      {!isJob && <LatencyCard id={id} interval={monitor.interval ?? "30s"} createdAt={monitor.created_at} />}
      {monitor.measure && <MeasurementsCard id={id} names={Object.keys(monitor.measure)} interval={monitor.interval ?? "30s"} />}
      <div class="two">
        {isJob ? <div><Job id={id} monitor={monitor} /></div> : <Checks id={id} />}
        <div>
          <Incidents id={id} />
          {monitor.enabled && !isJob && <Try saved={id} />}
          {monitor.enabled && !isJob && <Trace id={id} />}
        </div>
      </div>
    </Page>
  );
}

/** How it stands, in a sentence. */
function Standing({ id, monitor }: { id: string; monitor: Monitor }): JSX.Element {
  const item = live.value?.items.get(id);
  const { data: checks } = useLoad("/monitors/{id}/results", { path: { id }, query: { limit: 1 } }, 60);
  const until = checks?.items[0]?.certificate_expires_at;
  const seats = item?.seats.filter((seat) => seat !== null) ?? [];
  const wrong = seats.filter((seat) => seat.state === "down" || seat.state === "degraded");
  const why = reason(wrong[0]?.reason);
  const labels = Object.entries(monitor.labels ?? {}) as [string, string][];
  const sentence = !monitor.enabled
    ? "Nobody checks it while it is paused."
    : monitor.kind === "heartbeat"
    ? `A job that reports by itself, ${monitor.heartbeat?.cron ? `at ${monitor.heartbeat.cron} (${monitor.heartbeat.time_zone ?? "UTC"})` : `every ${monitor.interval}`}.`
    : wrong.length === 0
      ? `${plural(seats.length, "region")} ${seats.length === 1 ? "checks" : "check"} it every ${monitor.interval}.`
      : `${wrong[0]?.state === "down" ? "Down" : "Degraded"} in ${wrong.length} of ${plural(seats.length, "region")}${why ? `: ${why}` : ""}, for ${span(now() - Date.parse(item?.since ?? ""))}.`;
  return (
    <div class="standing">
      <p>{sentence}</p>
      {monitor.enabled && monitor.kind !== "heartbeat" && <WithoutVote id={id} />}
      <ul class="facts">
        <li><code>{KIND[monitor.kind ?? "http"] ?? monitor.kind} {monitor.target}</code></li>
        {labels.map(([name, value]) => (
          <li key={name}><a href={href(`/?text=${encodeURIComponent(`${name}:${value}`)}`)}>{name}:{value}</a></li>
        ))}
        {monitor.source && <li>From the files of {monitor.source}, whose next apply undoes other changes</li>}
        {until && <li>Certificate valid until {full(until)}</li>}
        {monitor.runbook && <li><a href={monitor.runbook} rel="noreferrer noopener" target="_blank">Runbook</a></li>}
      </ul>
    </div>
  );
}

/** The regions that do not count for the quorum, and why. */
function WithoutVote({ id }: { id: string }): JSX.Element {
  const { data } = useLoad("/monitors/{id}/regions", { path: { id } }, 15);
  const regions = data?.items.filter((item) => item.no_vote) ?? [];
  return <>{regions.map((item) => <p key={item.region} class="hint"><b>{item.region}</b> has no vote: {item.no_vote}</p>)}</>;
}

function Uptime({ id, state }: { id: string; state: State }): JSX.Element {
  const { data, error, reload } = useLoad("/history", { query: { monitor: id } }, 60);
  const loadedIn = useRef(state);
  useEffect(() => {
    if (loadedIn.current !== state) reload();
    loadedIn.current = state;
  }, [state, reload]);
  const item = data?.items[0];
  const isNarrow = useNarrow();
  const shares = [["24 h", "1"], ["7 days", "7"], ["30 days", "30"], ["90 days", "90"]] as const;
  const numbers = item && (
    <dl class="numbers">
      {shares.map(([text, days]) => (
        <div key={days}><dt>{text}</dt><dd>{percent(item.uptime[days] as number | null)}</dd></div>
      ))}
      {typeof item.checks?.good_share === "number" && <div><dt>Good checks, 90 days</dt><dd>{percent(item.checks.good_share)}</dd></div>}
    </dl>
  );
  return (
    <Card title="Uptime" aside={numbers}>
      {item ? (
        <>
          <DayStrip days={item.days} watchedSince={item.watched_since} now={now()} count={isNarrow ? 45 : 90} />
          <div class="ends"><span>{isNarrow ? 45 : 90} days ago</span><span>today</span></div>
        </>
      ) : <Nothing error={error} loaded={data !== undefined}>It was never checked.</Nothing>}
    </Card>
  );
}

function Incidents({ id }: { id: string }): JSX.Element {
  const { data, error } = useLoad("/incidents", { query: { monitor: id, limit: 10 } }, 10);
  return (
    <Card title="Incidents" aside={<a href={href(`/incidents?monitor=${id}`)}>All</a>}>
      {data && data.items.length > 0 ? (
        <ul class="lines">
          {data.items.map((incident) => (
            <li key={incident.id}>
              <a href={href(`/incidents/${incident.id}`)}>
                <Time at={incident.started_at} now={now()} />
                <Glyph state={incident.resolved_at ? "up" : toState(incident.verdict)} label />
                <span class="grow">{incident.summary}</span>
                <span>{lasted(incident, now())}</span>
              </a>
            </li>
          ))}
        </ul>
      ) : <Nothing error={error} loaded={data !== undefined}>None so far.</Nothing>}
      <div class="sunken">
        <b>Why was I not notified?</b>
        <p>Choose a time to see what each region said then, and who was notified.</p>
        <When choose={(at) => momentOf(id, at)} />
      </div>
    </Card>
  );
}
