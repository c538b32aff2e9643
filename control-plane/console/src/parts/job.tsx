// A job that reports by itself: how it does that, and what it said.
import type { JSX } from "preact";
import { api, byId } from "../api/client";
import { useLoad } from "../api/load";
import type { Monitor } from "../api/types";
import { full } from "../time";
import { CopyableCommand } from "./copyable-command";
import { Action } from "./form";
import { PingList } from "../monitors/heartbeat-pings";
import { Card, Nothing } from "./page";

/** The five fields of a crontab for an interval, as far as there are such. */
function fields(interval: string): string {
  const [, count = "", unit = ""] = /^(\d+)([mhd])$/.exec(interval) ?? [];
  const step = count === "1" ? "*" : `*/${count}`;
  return { m: `${step} * * * *`, h: `0 ${step} * * *`, d: "0 0 * * *" }[unit] ?? "* * * * *";
}

export function Job({ id, monitor }: { id: string; monitor: Monitor }): JSX.Element {
  const { data, isCurrent, error, reload } = useLoad("/monitors/{id}/heartbeat", { path: { id } }, 10);
  const { data: seen } = useLoad("/monitors/{id}/regions", { path: { id } }, 10);
  const methodFlag = { GET: "", HEAD: " -I", POST: " -d ''" }[monitor.heartbeat?.methods?.[0] ?? "GET"];
  const curl = `curl -fsS -m 10 -o /dev/null${methodFlag}`;
  // The job does not wait for us, and its end is reported for as long as we may be away. Without a fixed
  // delay, curl would soon wait longer than the grace period.
  const jobEnds = `${curl} --retry 34 --retry-delay 30 --retry-connrefused ${data?.url}/$?`;
  const line = `${monitor.heartbeat?.cron ?? fields(monitor.interval ?? "")} ${curl} ${data?.url}/start; your-command; ${jobEnds}`;
  const zone = monitor.heartbeat?.time_zone ?? "UTC";
  const renew = async (): Promise<void> => {
    await api.POST("/monitors/{id}/heartbeat/rotate-key", byId(id));
    reload();
  };
  const job = seen?.items[0];
  // A failure has a line of its own.
  const missing = job?.reason === "heartbeat_failed" ? null : job?.message;
  return (
    <>
      {data?.url && (
        <Card title="Ping URL">
          <p>Add this line to your crontab, replacing <code>your-command</code>:</p>
          <CopyableCommand text={line} />
          {monitor.heartbeat?.cron && <p class="hint">This schedule is in {zone}. If your server uses another time zone, convert the times, or add <code>CRON_TZ={zone}</code> above the line if your cron supports it.</p>}
          <p>
            Keep this URL private: anyone who has it can send pings.{" "}
            <Action class="button small" sure={`Generate a new ping URL for ${monitor.name}? The current URL will stop working immediately.`} act={renew}>Regenerate URL</Action>
          </p>
        </Card>
      )}
      <Card title="Pings" aside={data && <span>Next ping due {full(data.due_at)}</span>}>
        {missing && <p>{missing[0]?.toUpperCase()}{missing.slice(1)}.</p>}
        {data && data.reports.length > 0 ? <PingList pings={data.reports} /> : <Nothing error={error} loaded={isCurrent}>No pings received yet.</Nothing>}
      </Card>
    </>
  );
}
