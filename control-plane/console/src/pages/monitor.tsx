// One monitor: how it stands, its uptime, latency by region, its checks and incidents.
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { askNow, live, stateOfMonitor } from "../api/board";
import { answer, api, byId, now } from "../api/client";
import { Subject, useLoad } from "../api/load";
import { mayEdit } from "../api/me";
import { silence } from "../api/silence";
import type { Monitor } from "../api/types";
import { incidentState } from "../incidents/summary";
import { MonitorIncidentBanner } from "../incidents/monitor-banner";
import { confirmAction } from "../parts/confirm-dialog";
import { Checks } from "../parts/checks";
import { Action } from "../parts/form";
import { Glyph, toState } from "../parts/glyph";
import { Job } from "../parts/job";
import { Latency } from "../parts/latency";
import { ChangesCard } from "../monitors/changes";
import { SilenceButtons } from "../parts/silence-buttons";
import { MeasurementsCard } from "../monitors/measurements";
import { Card, Nothing, Page } from "../parts/page";
import { TracerouteCard } from "../monitors/traceroute";
import { useNarrow } from "../parts/rows";
import { MonitorBadges, MonitorSummary } from "../monitors/monitor-summary";
import { DayStrip } from "../parts/strip";
import { Time } from "../parts/time";
import { Try } from "../parts/try";
import { did } from "../parts/undo";
import { When } from "../parts/when";
import { type Preset, parseTimeRange } from "../charts/time-range";
import { MonitorCorrections } from "../reports/corrections";
import { go, href, monitorHref, query, readdress } from "../routes";
import { ContinueSetupLink } from "../onboarding/continue-setup";
import type { Team } from "../auth/teams";
import { lasted, milliseconds, percent } from "../time";
import { deletionQuestion } from "../words";
import { momentOf } from "./moment";

/** A young monitor would fill only a corner of a day's chart. */
const usualRange = ({ created_at }: Monitor): Preset => (["15m", "1h"] as const).find((preset) => now() - Date.parse(created_at) < milliseconds(preset)) ?? "24h";

export const MonitorPage = ({ id }: { id: string }): JSX.Element => <Subject.Provider value={stateOfMonitor(id)}><Parts id={id} /></Subject.Provider>;

function Parts({ id }: { id: string }): JSX.Element {
  const { data: monitor, error, reload } = useLoad("/monitors/{id}", { path: { id } }, 15);
  // The address may have a name. The live state and some requests need the id, which also survives a rename.
  useEffect(() => {
    if (monitor && monitor.id !== id) readdress(monitorHref(monitor.id) + location.search);
  }, [monitor?.id]);
  if (monitor?.id !== id) return <Page title="Monitor" under={["Monitors", "/"]}><Nothing error={error} loaded={false}> </Nothing></Page>;
  const state = toState(live.value?.items.get(monitor.id)?.verdict ?? monitor.state.verdict, monitor.enabled);
  const isJob = monitor.kind === "heartbeat";
  const team = monitor.labels?.team;
  const mayAsk = monitor.enabled && !isJob && mayEdit(team);
  const range = parseTimeRange(query.value, usualRange(monitor));
  const change = async (body: Record<string, unknown>): Promise<void> => {
    await api.PATCH("/monitors/{id}", { ...byId(id), body });
    reload();
    askNow();
  };
  const hush = async (hours: number): Promise<void> => {
    const text = `${monitor.name} silenced for ${hours}h.`;
    did(text, await silence([monitor.name], text, hours));
    askNow();
  };
  const pause = async (): Promise<void> => {
    const { enabled = true } = monitor;
    await change({ enabled: !enabled });
    did(`${monitor.name} ${enabled ? "paused" : "resumed"}.`, () => change({ enabled }));
  };
  const remove = async (): Promise<void> => {
    const references = await answer(api.GET("/monitors/{id}/references", byId(id)));
    if (!(await confirmAction(deletionQuestion(monitor.name, references.items, monitor.source), { confirmLabel: "Delete", danger: true }))) return;
    await api.DELETE("/monitors/{id}", byId(id));
    askNow();
    go("/");
  };
  return (
    <Page title={monitor.title ?? monitor.name} under={["Monitors", "/"]} badge={<MonitorBadges id={monitor.id} state={state} />}
      actions={
        <>
          {mayEdit(team) && <span class="silence-buttons"><span aria-hidden="true">Silence</span><SilenceButtons team={team} silence={hush} /></span>}
          <Action needs="editor" team={team} act={pause}>{monitor.enabled ? "Pause" : "Resume"}</Action>
          {!isJob && <a class="button" href={href(`/monitors/${id}/what-if`)}>Backtest</a>}
          {mayEdit(team) && <a class="button" data-key="e" href={href(`/monitors/${id}/edit`)}>Edit</a>}
          {mayEdit(team) && <a class="button" href={href(`/monitors/new?clone=${id}`)}>Clone</a>}
          <Action needs="editor" team={team} act={remove}>Delete</Action>
        </>
      }>
      <MonitorIncidentBanner id={id} />
      <ContinueSetupLink />
      <MonitorSummary id={id} monitor={monitor} />
      <Uptime id={id} team={team} name={monitor.name} />
      {!isJob && <Latency id={id} interval={monitor.interval ?? "30s"} range={range} />}
      {monitor.measure && <MeasurementsCard id={id} names={Object.keys(monitor.measure)} interval={monitor.interval ?? "30s"} />}
      <div class="two">
        {isJob ? <div><Job id={id} monitor={monitor} /></div> : <Checks id={id} {...(typeof range === "string" ? {} : range)} />}
        <div>
          <Incidents id={id} />
          {mayAsk && <Try saved={id} />}
          {mayAsk && <TracerouteCard id={id} />}
          <ChangesCard key={monitor.revision} monitor={monitor} />
        </div>
      </div>
    </Page>
  );
}

function Uptime({ id, name, team }: { id: string; name: string; team: Team }): JSX.Element {
  const { data, isCurrent, error, reload } = useLoad("/history", { query: { monitor: id } }, 60);
  const item = data?.items[0];
  const isNarrow = useNarrow();
  const shares = [["24 hours", "1"], ["7 days", "7"], ["30 days", "30"], ["90 days", "90"]] as const;
  const numbers = item && (
    <dl class="uptimes">
      {shares.map(([text, days]) => (
        <div key={days}>
          <dt>{text}</dt>
          <dd>{percent(item.uptime[days])}{item.measured && item.measured.uptime[days] !== item.uptime[days] && <small> measured {percent(item.measured.uptime[days])}</small>}</dd>
        </div>
      ))}
      {typeof item.checks?.good_share === "number" && <div><dt>Successful checks, 90 days</dt><dd>{percent(item.checks.good_share)}</dd></div>}
    </dl>
  );
  return (
    <Card title="Uptime" class="uptime-card">
      {item ? (
        <>
          {numbers}
          <DayStrip days={item.days} watchedSince={item.watched_since} now={now()} count={isNarrow ? 45 : 90} />
          <div class="ends"><span>{isNarrow ? 45 : 90} days ago</span><span>today</span></div>
          <MonitorCorrections name={name} team={team} corrections={item.corrections ?? []} reload={reload} />
        </>
      ) : <Nothing error={error} loaded={isCurrent}>This monitor has not been checked yet.</Nothing>}
    </Card>
  );
}

function Incidents({ id }: { id: string }): JSX.Element {
  const { data, isCurrent, error } = useLoad("/incidents", { query: { monitor: id, limit: 10 } }, 10);
  return (
    <Card title="Incidents" aside={<a href={href(`/incidents?monitor=${id}`)}>View all</a>}>
      {data && data.items.length > 0 ? (
        <ul class="lines">
          {data.items.map((incident) => (
            <li key={incident.id}>
              <a href={href(`/incidents/${incident.id}`)}>
                <Time at={incident.started_at} now={now()} />
                <Glyph state={incidentState(incident)} label />
                <span class="grow">{incident.summary}</span>
                <span>{lasted(incident, now())}</span>
              </a>
            </li>
          ))}
        </ul>
      ) : <Nothing error={error} loaded={isCurrent}>No incidents yet.</Nothing>}
      <div class="sunken">
        <b>Why was I not notified?</b>
        <p>Choose a time to see the status in each region and who was notified.</p>
        <When choose={(at) => momentOf(id, at)} />
      </div>
    </Card>
  );
}
