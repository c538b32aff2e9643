// Ranks monitors by how often they alerted, so that users can tune the noisiest ones.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { live, titleOf } from "../api/board";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { AlertCount } from "../api/types";
import { Tabs } from "../parts/form";
import { Card, Nothing } from "../parts/page";
import { Pager } from "../parts/pager";
import { href, monitorHref, narrow, query } from "../routes";
import { milliseconds, plural, span, stamp } from "../time";

const REFRESH_SECONDS = 60;
const DEFAULT_PERIOD = "7d";
const PERIODS = [
  ["1d", "24 hours"],
  ["7d", "7 days"],
  ["30d", "30 days"],
] as const;

export function AlertCountList(): JSX.Element {
  const period = query.value.get("last") ?? DEFAULT_PERIOD;
  const team = query.value.get("team") ?? undefined;
  const since = useMemo(() => new Date(now() - milliseconds(period)).toISOString(), [period]);
  const [cursor, setCursor] = useState<string>();
  const { data, error } = useLoad(
    "/alert-counts",
    { query: { since, team, cursor } },
    REFRESH_SECONDS,
  );
  const choosePeriod = (selected: string): void => {
    setCursor(undefined);
    narrow({ last: selected });
  };

  return (
    <Card
      title="Monitors that alerted most"
      aside={<Tabs label="Period" value={period} options={PERIODS} choose={choosePeriod} />}
    >
      {data?.items.length ? (
        <ul class="lines">
          {data.items.map((count) => (
            <AlertCountRow key={count.monitor_id} count={count} />
          ))}
        </ul>
      ) : (
        <Nothing error={error} loaded={data !== undefined}>
          No monitor had an incident in this period.
        </Nothing>
      )}
      <Pager cursor={cursor} next={data?.next_cursor} setCursor={setCursor} isRanked />
    </Card>
  );
}

function AlertCountRow({ count }: { count: AlertCount }): JSX.Element {
  const { monitor_id: id, monitor: name, deleted, outages = 0 } = count;
  const monitor = live.value?.items.get(id);

  return (
    <li class="channel">
      <span class="grow">
        {deleted ? (
          <>
            <b>{name}</b> (deleted)
          </>
        ) : (
          <a href={monitorHref(id)}>
            <b>{titleOf(id, name)}</b>
          </a>
        )}
        <small class="message">
          {plural(outages, "outage")}. {plural(count.incidents, "incident")}, open for{" "}
          {span(count.duration_seconds * 1000)} in total. Latest:{" "}
          {stamp(count.last_started_at, now())}.
        </small>
      </span>
      <b>{plural(count.alerts, "alert")}</b>
      <a class="button small" href={href(`/incidents?monitor=${id}`)}>
        Incidents<span class="unseen"> of {name}</span>
      </a>
      {!deleted && monitor?.kind !== "heartbeat" && (
        <a class="button small" href={href(`/monitors/${id}/what-if`)}>
          Backtest<span class="unseen"> {name}</span>
        </a>
      )}
    </li>
  );
}
