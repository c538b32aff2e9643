// The status and key settings at the top of a monitor's page.
import type { JSX } from "preact";
import { live } from "../api/board";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { Monitor } from "../api/types";
import { formatError } from "../errors";
import { describeWorstRegions } from "../incidents/summary";
import { href } from "../routes";
import { describeRegionStates } from "./status-text";
import { duration, full, stamp } from "../time";
import { KIND, type State, UNCONFIRMED } from "../words";
import { BlockedTargetHelp } from "../regions/egress-help";
import { MonitorDifferences } from "../regions/differences";
import { Badge } from "../parts/glyph";

const REFRESH_SECONDS = 3;
/**
 * Regions can see different certificates, so this many recent checks are searched for the earliest
 * expiry date.
 */
const RECENT_CHECK_LIMIT = 50;

/**
 * Shows the monitor's status badge. Another badge appears if the monitor is silenced, or if the
 * monitor is up but some regions are failing.
 */
export function MonitorBadges({ id, state }: { id: string; state: State }): JSX.Element {
  const liveStatus = live.value?.items.get(id);
  const regions =
    live.value?.regions.flatMap((region, index) =>
      liveStatus?.seats[index] ? { region, state: liveStatus.seats[index].state } : [],
    ) ?? [];
  const belowQuorumText = state === "up" && describeWorstRegions(regions);

  return (
    <>
      {state === "up" && liveStatus?.failing_unconfirmed ? (
        <Badge state="failing">{UNCONFIRMED}</Badge>
      ) : (
        <Badge state={state} />
      )}
      {belowQuorumText && <Badge state="degraded">{belowQuorumText}</Badge>}
      {liveStatus?.held_until && (
        <a class="badge" href={href("/maintenance")}>
          Silenced until {stamp(liveStatus.held_until, now())}
        </a>
      )}
    </>
  );
}

export function MonitorSummary({ id, monitor }: { id: string; monitor: Monitor }): JSX.Element {
  const { data: checks } = useLoad(
    "/monitors/{id}/results",
    { path: { id }, query: { limit: RECENT_CHECK_LIMIT } },
    60,
  );
  const certificateExpiry = [...Map.groupBy(checks?.items ?? [], (check) => check.region).values()]
    .flatMap(([latest]) => latest?.certificate_expires_at ?? [])
    .sort()[0];
  const labels = Object.entries(monitor.labels ?? {}) as [string, string][];
  const isHeartbeat = monitor.kind === "heartbeat";
  const schedule = monitor.heartbeat?.cron
    ? `on the schedule ${monitor.heartbeat.cron} (${monitor.heartbeat.time_zone ?? "UTC"})`
    : `every ${duration(monitor.interval ?? "30s")}`;

  return (
    <div class="standing">
      {!monitor.enabled && <p>This monitor is paused, so no checks are running.</p>}
      {monitor.enabled && isHeartbeat && <p>Expects a ping {schedule}.</p>}
      {monitor.enabled && !isHeartbeat && (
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
        {certificateExpiry && <li>Certificate valid until {full(certificateExpiry)}</li>}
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

  // While loading, a non-breaking space keeps the line from collapsing.
  const statusText =
    data && isCurrent
      ? describeRegionStates(data.items, duration(interval), now()).join(" ")
      : "\u00a0";

  return (
    <>
      <p>{error ? `Could not load the status by region. ${formatError(error)}` : statusText}</p>
      <MonitorDifferences id={id} />
      {data?.items
        .filter((item) => item.no_vote)
        .map((item) => (
          <p key={item.region} class="hint">
            <b>{item.region}</b> is excluded from the quorum: {item.no_vote}
          </p>
        ))}
      <BlockedTargetHelp results={data?.items ?? []} />
    </>
  );
}
