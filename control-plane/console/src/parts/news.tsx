// Tells people who listen instead of looking when an incident opens or ends.
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Incident } from "../api/types";
import { subjectName } from "../words";

export function News({ incidents }: { incidents: Incident[] | undefined }): JSX.Element {
  const [news, setNews] = useState("");
  const known = useRef<Map<string, string> | null>(null);
  useEffect(() => {
    if (!incidents) return;
    const present = new Map(incidents.map((incident) => [incident.id, subjectName(incident.subject)]));
    const before = known.current ?? present;
    known.current = present;
    const opened = incidents.filter((incident) => !before.has(incident.id)).map((incident) => incident.summary);
    const ended = [...before].filter(([id]) => !present.has(id)).map(([, name]) => `The incident of ${name} is over`);
    if (opened.length + ended.length > 0) setNews([...opened, ...ended].join(". "));
  }, [incidents]);
  return <span class="unseen" role="status">{news}</span>;
}
