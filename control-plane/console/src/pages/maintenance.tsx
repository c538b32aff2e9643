// Silences and maintenance windows: what suppresses notifications, now, later and before.
import { BellOff, Wrench } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId, now } from "../api/client";
import { useAll } from "../api/load";
import { mayCreate } from "../api/me";
import { mayEditSuppression } from "../api/suppression-access";
import { formatConditions } from "../parts/selector";
import { Action } from "../parts/form";
import { Card, Nothing, Page } from "../parts/page";
import { MatchingMonitors } from "../parts/resource-pickers";
import { describeRecurrence } from "../maintenance/recurrence";
import { type Suppression, SuppressionForm, isMaintenanceWindow, suppressionReason } from "../maintenance/suppression-form";
import { href } from "../routes";
import { duration, full, inZone, span } from "../time";
import "./maintenance.css";

const STATES = [["active", "Active"], ["pending", "Upcoming"], ["expired", "Past"]] as const;
const MAX_PAST = 100;
const RELOAD_SECONDS = 15;

const lastEnd = (one: Suppression): string => (isMaintenanceWindow(one) && one.repeats?.until) || one.ends_at;

/** When one is or will be. */
function times(one: Suppression): string {
  if (isMaintenanceWindow(one) && one.repeats) {
    const { time_zone: zone, until } = one.repeats;
    const timeOfDay = /\d\d:\d\d/.exec(inZone(one.starts_at, zone))?.[0];
    const rule = `${describeRecurrence(one.repeats)} at ${timeOfDay}, for ${duration(`${Date.parse(one.ends_at) - Date.parse(one.starts_at)}ms`)}`;
    if (one.state === "expired") return `${rule}, until ${full(lastEnd(one))}`;
    const next = one.next_starts_at ?? (Date.parse(one.starts_at) > now() ? one.starts_at : undefined);
    const occurrence = one.state === "active" && one.next_ends_at ? ` In progress until ${inZone(one.next_ends_at, zone)}.` : next ? ` Next on ${inZone(next, zone)}.` : "";
    return `${rule}.${occurrence} ${until ? `Repeats until ${inZone(until, zone)}` : "Repeats indefinitely"}.`;
  }
  if (one.state === "active") return `ends in ${span(Date.parse(one.ends_at) - now())}`;
  return `${full(one.starts_at)}, for ${span(Date.parse(one.ends_at) - Date.parse(one.starts_at))}`;
}

export function Maintenance(): JSX.Element {
  const silences = useAll("/silences", RELOAD_SECONDS);
  const windows = useAll("/maintenance-windows", RELOAD_SECONDS);
  const [created, setCreated] = useState(0);
  const reload = (): void => {
    silences.reload();
    windows.reload();
  };
  // One that ended before its start has suppressed nothing.
  const all = [...(windows.data ?? []), ...(silences.data ?? [])].filter((one) => Date.parse(lastEnd(one)) > Date.parse(one.starts_at));
  all.sort((a, b) => b.id.localeCompare(a.id));
  const error = silences.error || windows.error;
  return (
    <Page title="Maintenance">
      <div class="maintenance">
        <div>
          {(all.length === 0 || error) && (
            <Card><Nothing error={error} loaded={Boolean(silences.data && windows.data)}>No maintenance windows or silences. Create one to mute alerts during planned work.</Nothing></Card>
          )}
          {STATES.map(([state, title]) => {
            const listed = all.filter((one) => one.state === state).slice(0, state === "expired" ? MAX_PAST : undefined);
            return listed.length > 0 && <Card key={state} title={title} class={state}><ul class="lines">{listed.map((one) => <Line key={one.id} one={one} reload={reload} />)}</ul></Card>;
          })}
        </div>
        {mayCreate() && <Card title="Suppress notifications"><SuppressionForm key={created} onDone={() => { setCreated(created + 1); reload(); }} /></Card>}
      </div>
    </Page>
  );
}

function Line({ one, reload }: { one: Suppression; reload: () => void }): JSX.Element {
  const [edited, setEdited] = useState<Suppression>();
  const { monitors = [], labels = {}, selector } = one.matchers;
  const names = monitors.includes("*") ? [] : monitors;
  const wanted = formatConditions(one.matchers).join(", ");
  const isOpen = one.state !== "expired";
  const incident = isMaintenanceWindow(one) ? undefined : one.incident_id;
  const hasMatchers = monitors.length > 0 || wanted !== "";
  const isRecurring = isMaintenanceWindow(one) && Boolean(one.repeats);
  const endOccurrence = async (): Promise<void> => {
    await api.POST("/maintenance-windows/{id}/end-occurrence", byId(one.id));
    reload();
  };
  const end = async (): Promise<void> => {
    await (isMaintenanceWindow(one) ? api.DELETE("/maintenance-windows/{id}", byId(one.id)) : api.DELETE("/silences/{id}", byId(one.id)));
    reload();
  };
  return (
    <li id={one.id} class="channel resource">
      <span class="emblem">{isMaintenanceWindow(one) ? <Wrench aria-hidden="true" /> : <BellOff aria-hidden="true" />}</span>
      <div class="grow">
        <b>{suppressionReason(one)}</b>
        <span class="message when">{times(one)}</span>
        <small class="message">{isMaintenanceWindow(one) ? "Maintenance" : "Silence"} for{" "}
          {hasMatchers && (names.join(", ") || "all monitors")}{wanted && ` with ${wanted}`}
          {incident && <>{hasMatchers && ". Also covers "}<a class="link" href={href(`/incidents/${incident}`)}>the silenced incident</a> and any grouped under it, until they resolve.</>}
        </small>
        {isOpen && one.unknown_monitors.length > 0 && <p class="hint caution">Monitor not found: {one.unknown_monitors.join(", ")}.</p>}
        {isOpen && !edited && hasMatchers && <MatchingMonitors monitors={names} labels={labels} selector={selector} warningOnly={!wanted} />}
      </div>
      {isOpen && !edited && mayEditSuppression(one) && (
        <span class="inline">
          <button type="button" class="button small" onClick={() => setEdited(one)}>Edit</button>
          {isRecurring && one.state === "active" && <Action class="button small" act={endOccurrence}>End this occurrence</Action>}
          <Action class="button small" sure={isMaintenanceWindow(one) && one.repeats ? `Remove ${one.name} permanently? ${one.state === "active" ? "This occurrence will end, and all" : "All"} future occurrences will be cancelled.` : undefined} act={end}>{one.state === "active" && !isRecurring ? "End" : "Remove"}</Action>
        </span>
      )}
      {edited && <div class="sunken whole"><SuppressionForm existing={edited} onDone={() => { setEdited(undefined); reload(); }} /></div>}
    </li>
  );
}
