// The status and key settings at the top of a monitor's page.
import type { JSX } from "preact";
import { live } from "../api/board";
import { now } from "../api/client";
import { type Loaded, useLoad } from "../api/load";
import type { Monitor, MonitorRegions } from "../api/types";
import { formatError } from "../errors";
import { describeWorstRegions } from "../incidents/summary";
import { Badge } from "../parts/glyph";
import { MonitorDifferences } from "../regions/differences";
import { BlockedTargetHelp } from "../regions/egress-help";
import { href } from "../routes";
import { duration, stamp } from "../time";
import { KIND, type State, UNCONFIRMED } from "../words";
import { describeCertificates } from "./certificates";
import { describeRegionStates } from "./status-text";

const REFRESH_SECONDS = 3;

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
  const isHeartbeat = monitor.kind === "heartbeat";
  const regions = useLoad(
    "/monitors/{id}/regions",
    isHeartbeat ? null : { path: { id } },
    REFRESH_SECONDS,
  );
  const labels = Object.entries(monitor.labels ?? {}) as [string, string][];
  const schedule = monitor.heartbeat?.cron
    ? `on the schedule ${monitor.heartbeat.cron} (${monitor.heartbeat.time_zone ?? "UTC"})`
    : `every ${duration(monitor.interval ?? "30s")}`;

  return (
    <div class="standing">
      {!monitor.enabled && <p>This monitor is paused, so no checks are running.</p>}
      {monitor.enabled && isHeartbeat && <p>Expects a ping {schedule}.</p>}
      {monitor.enabled && !isHeartbeat && (
        <RegionStates id={id} regions={regions} interval={monitor.interval ?? "30s"} />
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
        {describeCertificates(regions.data?.items ?? [], now()).map((text) => (
          <li key={text}>{text}</li>
        ))}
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

interface RegionStatesProps {
  id: string;
  regions: Loaded<MonitorRegions>;
  interval: string;
}

function RegionStates({ id, regions, interval }: RegionStatesProps): JSX.Element {
  const { data, isCurrent, error } = regions;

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
