// Tells people who listen instead of looking when an incident opens or ends.
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Incident } from "../api/types";
import { causeKey, sharedCause } from "../incidents/summary";
import { subjectName } from "../words";

export function News({ incidents }: { incidents: Incident[] | undefined }): JSX.Element {
  const [news, setNews] = useState("");
  const known = useRef<Map<string, Incident> | null>(null);
  useEffect(() => {
    if (!incidents) return;
    const present = new Map(incidents.map((incident) => [causeKey(incident), incident]));
    const before = known.current ?? present;
    known.current = present;
    const opened = incidents.filter((incident) => !before.has(causeKey(incident)));
    // An incident also leaves this list when it joins a group, so its disappearance may not be a recovery.
    const hasGroups = incidents.some(({ group }) => group);
    const ended = [...before].filter(([key, { group }]) => !present.has(key) && (group || !hasGroups));
    const messages = [
      ...opened.map((incident) => sharedCause(incident)?.summary ?? incident.summary),
      ...ended.map(([, { subject }]) => `Incident resolved: ${subjectName(subject)}`),
    ];
    if (messages.length > 0) setNews(messages.join(". "));
  }, [incidents]);
  return <span class="unseen" role="status">{news}</span>;
}
