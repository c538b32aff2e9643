// The head of a monitor's page: its state in sentences, and its facts.
import type { JSX } from "preact";
import { live } from "../api/board";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { Monitor } from "../api/types";
import { sentence } from "../errors";
import { worstRegions } from "../incidents/summary";
import { href } from "../routes";
import { standing } from "./status-text";
import { duration, full, stamp } from "../time";
import { KIND, type State, UNCONFIRMED } from "../words";
import { AllowTarget } from "../regions/egress-help";
import { MonitorDifferences } from "../regions/differences";
import { Badge } from "../parts/glyph";

const REFRESH_SECONDS = 3;
/** Regions may see different certificates. Among these checks, the page names the one that expires first. */
const RECENT_CHECKS = 50;

/** The verdict, and what it would hide: failures below the quorum, and that nobody is notified. */
export function Badges({ id, state }: { id: string; state: State }): JSX.Element {
  const item = live.value?.items.get(id);
  const regions =
    live.value?.regions.flatMap((region, place) =>
      item?.seats[place] ? { region, state: item.seats[place].state } : [],
    ) ?? [];
  const belowQuorum = state === "up" && worstRegions(regions);
  return (
    <>
      {state === "up" && item?.failing_unconfirmed ? (
        <Badge state="failing">{UNCONFIRMED}</Badge>
      ) : (
        <Badge state={state} />
      )}
      {belowQuorum && <Badge state="degraded">{belowQuorum}</Badge>}
      {item?.held_until && (
        <a class="badge" href={href("/maintenance")}>
          Silenced until {stamp(item.held_until, now())}
        </a>
      )}
    </>
  );
}

export function Standing({ id, monitor }: { id: string; monitor: Monitor }): JSX.Element {
  const { data: checks } = useLoad(
    "/monitors/{id}/results",
    { path: { id }, query: { limit: RECENT_CHECKS } },
    60,
  );
  const until = [...Map.groupBy(checks?.items ?? [], (check) => check.region).values()]
    .flatMap(([newest]) => newest?.certificate_expires_at ?? [])
    .sort()[0];
  const labels = Object.entries(monitor.labels ?? {}) as [string, string][];
  const schedule = monitor.heartbeat?.cron
    ? `on the schedule ${monitor.heartbeat.cron} (${monitor.heartbeat.time_zone ?? "UTC"})`
    : `every ${duration(monitor.interval ?? "30s")}`;
  return (
    <div class="standing">
      {!monitor.enabled ? (
        <p>This monitor is paused, so no checks are running.</p>
      ) : monitor.kind === "heartbeat" ? (
        <p>Expects a ping {schedule}.</p>
      ) : (
        <RegionStates id={id} interval={monitor.interval ?? "30s"} />
      )}
      <ul class="facts">
        {monitor.title && (
          <li>
            <code>{monitor.name}</code>
          </li>
        )}
        <li>
          <code>
            {KIND[monitor.kind ?? "http"] ?? monitor.kind} {monitor.target}
          </code>
        </li>
        {labels.map(([name, value]) => (
          <li key={name}>
            <a class="chip" href={href(`/?text=${encodeURIComponent(`${name}:${value}`)}`)}>
              {name}:{value}
            </a>
          </li>
        ))}
        {monitor.source && (
          <li>
            Managed as code ({monitor.source}). The next apply will overwrite edits made here.
          </li>
        )}
        {until && <li>Certificate valid until {full(until)}</li>}
        {monitor.runbook && (
          <li>
            <a href={monitor.runbook} rel="noreferrer noopener" target="_blank">
              Runbook
            </a>
          </li>
        )}
      </ul>
    </div>
  );
}

function RegionStates({ id, interval }: { id: string; interval: string }): JSX.Element {
  const { data, isCurrent, error } = useLoad(
    "/monitors/{id}/regions",
    { path: { id } },
    REFRESH_SECONDS,
  );
  return (
    <>
      <p>
        {error
          ? `Could not load the status by region. ${sentence(error)}`
          : data && isCurrent
            ? standing(data.items, duration(interval), now()).join(" ")
            : "\u00a0"}
      </p>
      <MonitorDifferences id={id} />
      {data?.items
        .filter((item) => item.no_vote)
        .map((item) => (
          <p key={item.region} class="hint">
            <b>{item.region}</b> is excluded from the quorum: {item.no_vote}
          </p>
        ))}
      <AllowTarget results={data?.items ?? []} />
    </>
  );
}
