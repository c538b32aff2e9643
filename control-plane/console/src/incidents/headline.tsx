// The summary at the top of an incident's page, with its duration and related links.
import type { JSX } from "preact";
import { live } from "../api/board";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { Incident } from "../api/types";
import { localiseTimes } from "../local-times";
import { href } from "../routes";
import { fullWithSeconds, lasted } from "../time";
import { abbreviateNames } from "../words";
import { RegionLink } from "./region-link";
import {
  acknowledgerName,
  failingRegions,
  groupTitle,
  incidentState,
  sharedCause,
} from "./summary";
import "./headline.css";

function SubjectLink({ incident }: { incident: Incident }): JSX.Element | null {
  const { kind, id, name } = incident.subject;
  if (kind === "latency") {
    return (
      <li>
        <RegionLink incident={incident} />
      </li>
    );
  }

  const linksByKind: Record<string, [string, string]> = {
    monitor: ["View monitor", `/monitors/${id}`],
    objective: ["View SLO", `/objectives?text=${encodeURIComponent(name)}`],
    secret: ["View secrets", `/secrets?text=${encodeURIComponent(`${name}:`)}`],
    region: ["View region", `/regions/${encodeURIComponent(name)}`],
    agent: ["View agents", "/regions?view=agents"],
    channel: ["View channel", `/notifications#${id}`],
  };

  const [text, path] = linksByKind[kind] ?? [];

  return path ? (
    <li>
      <a href={href(path)}>{text}</a>
    </li>
  ) : null;
}

/**
 * Shows the monitor's target. An HTTP URL becomes a link, unless it contains a placeholder or a
 * redacted secret.
 */
function MonitorTarget({ target }: { target: string }): JSX.Element {
  const isLink = /^https?:\/\//i.test(target) && !/\{\{|__redacted__|\*\*\*/.test(target);
  return (
    <li>
      {isLink ? (
        <a href={target} target="_blank" rel="noreferrer noopener">
          {target}
        </a>
      ) : (
        <code>{target}</code>
      )}
    </li>
  );
}

/** Links to the monitor's target and runbook, unless the monitor has been deleted. */
function MonitorLinks({ id }: { id: string }): JSX.Element {
  const monitor = useLoad("/monitors/{id}", { path: { id } }).data;
  const target = monitor?.target ?? live.value?.items.get(id)?.target;

  return (
    <>
      {target && <MonitorTarget target={target} />}
      {monitor?.runbook && (
        <li>
          <a href={monitor.runbook} target="_blank" rel="noreferrer noopener">
            <b>Open runbook</b>
          </a>
        </li>
      )}
    </>
  );
}

interface IncidentHeadlineProps {
  incident: Incident;
  /** The primary incident of this incident's group. */
  primaryIncident?: { id: string; name: string };
}

export function IncidentHeadline({
  incident,
  primaryIncident,
}: IncidentHeadlineProps): JSX.Element {
  const { subject, resolved_at } = incident;
  const group = sharedCause(incident);
  const isPrimary = primaryIncident?.id === incident.id;
  const regions = resolved_at
    ? []
    : failingRegions(incident).filter(
        (region) => !incident.summary.split(/[\s(),:]+/).includes(region),
      );
  const isMonitor = subject.kind === "monitor";
  const isDeleted = isMonitor && live.value?.items.has(subject.id) === false;

  return (
    <div class={`headline ${incidentState(incident)}`}>
      <div class="grow">
        <p>{localiseTimes(incident.summary).replace(/\.$/, "")}.</p>
        <ul class="facts">
          {isMonitor && live.value && !isDeleted && <MonitorLinks id={subject.id} />}
          {regions.length > 0 && <li>Failing in {abbreviateNames(regions)}</li>}
          <li>Started {fullWithSeconds(incident.started_at)}</li>
          {resolved_at && <li>Ended {fullWithSeconds(incident.recovered_at ?? resolved_at)}</li>}
          {resolved_at && incident.acknowledged_by && (
            <li>Acknowledged by {acknowledgerName(incident)}</li>
          )}
          {isDeleted ? <li>This monitor has been deleted</li> : <SubjectLink incident={incident} />}
          {group && (
            <li>
              <a href={href(`/incidents?group=${group.id}`)}>
                Part of a larger incident: {groupTitle(group)}
              </a>
            </li>
          )}
          {group?.state === "open" && primaryIncident && !isPrimary && (
            <li>
              <a href={href(`/incidents/${primaryIncident.id}`)}>
                Acknowledge or silence the whole group
              </a>
            </li>
          )}
        </ul>
      </div>
      <p class="lasted">
        <b class="number">{lasted(incident, now())}</b> {durationCaption(incident)}
      </p>
    </div>
  );
}

function durationCaption({ resolved_at, recovered_at }: Incident): string {
  if (!resolved_at) return "so far";
  return recovered_at ? "to recovery" : "in total";
}
