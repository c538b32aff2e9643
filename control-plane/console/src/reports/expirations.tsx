// Lists the certificates and domain registrations that expire soon.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { Expiration } from "../api/types";
import { Tabs } from "../parts/form";
import { Badge } from "../parts/glyph";
import { Card, Nothing } from "../parts/page";
import { Pager } from "../parts/pager";
import { monitorHref, narrow, query } from "../routes";
import { date, full, milliseconds, plural, span } from "../time";

const REFRESH_SECONDS = 60;
const DEFAULT_WINDOW = "30d";
const WINDOWS = [
  ["7d", "7 days"],
  ["30d", "30 days"],
  ["90d", "90 days"],
  ["365d", "1 year"],
] as const;

export function ExpirationList(): JSX.Element {
  const within = query.value.get("within") ?? DEFAULT_WINDOW;
  const team = query.value.get("team") ?? undefined;
  const [cursor, setCursor] = useState<string>();
  const { data, error } = useLoad(
    "/expirations",
    { query: { within, team, cursor } },
    REFRESH_SECONDS,
  );
  const chooseWindow = (selected: string): void => {
    setCursor(undefined);
    narrow({ within: selected });
  };

  return (
    <Card
      title="Expiring certificates and domains"
      aside={<Tabs label="Within" value={within} options={WINDOWS} choose={chooseWindow} />}
    >
      {data?.items.length ? (
        <ul class="lines">
          {data.items.map((item) => (
            <ExpirationRow key={`${item.kind} ${item.host} ${item.expires_at}`} item={item} />
          ))}
        </ul>
      ) : (
        <Nothing error={error} loaded={data !== undefined}>
          No monitored certificate or domain expires in this period. Domains need a monitor of the
          domain type.
        </Nothing>
      )}
      <Pager cursor={cursor} next={data?.next_cursor} setCursor={setCursor} isRanked />
    </Card>
  );
}

function ExpirationRow({ item }: { item: Expiration }): JSX.Element {
  const remainingMs = Date.parse(item.expires_at) - now();
  const days = Math.floor(remainingMs / milliseconds("1d"));
  const unlistedCount = item.monitor_count - item.monitors.length;

  return (
    <li class="channel">
      <span class="grow">
        <b>{item.host}</b> {item.kind}
        <small class="message">
          Checked by{" "}
          {item.monitors.map((name, index) => (
            <span key={name}>
              {index > 0 && ", "}
              <a class="link" href={monitorHref(name)}>
                {name}
              </a>
            </span>
          ))}
          {unlistedCount > 0 && ` and ${unlistedCount} more`}
        </small>
      </span>
      <time dateTime={item.expires_at} title={full(item.expires_at)}>
        {date(item.expires_at)}
      </time>
      {remainingMs <= 0 ? (
        <Badge state="down">Expired</Badge>
      ) : (
        <b>{days > 0 ? plural(days, "day") : span(remainingMs)} left</b>
      )}
    </li>
  );
}
