// Who changed what.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, now } from "../api/client";
import { useLoad } from "../api/load";
import type { AuditEntry } from "../api/types";
import { save } from "../save";
import { FieldChanges } from "./field-changes";
import { Action } from "./form";
import { Card, Nothing } from "./page";
import { Pager } from "./pager";
import { Time } from "./time";

export function AuditLog(): JSX.Element {
  const [subject, setSubject] = useState("");
  const [cursor, setCursor] = useState<string>();
  const filter = { subject: subject || undefined };
  const { data, error } = useLoad("/audit-log", { query: { ...filter, cursor } }, cursor ? 0 : 15);
  const download = (format: string) => async (): Promise<void> => {
    const { data: body = "", response } = await api.GET("/audit-log/export", { params: { query: { ...filter, format } }, parseAs: "text" });
    save(`audit-log.${format}`, body);
    const warning = response.headers.get("hyperverge-warning");
    if (warning) throw new Error(`${warning}, with "hyperverge audit-log export"`);
  };
  const actions = <span class="inline"><Action act={download("csv")}>CSV</Action><Action act={download("jsonl")}>JSON Lines</Action></span>;
  return (
    <Card title="Audit log" aside={actions}>
      <input type="search" aria-label="Filter by resource name or ID" placeholder="Resource name or ID" value={subject}
        onChange={(event) => { setSubject(event.currentTarget.value.trim()); setCursor(undefined); }} />
      {data && data.items.length > 0 ? (
        <ul class="lines">{data.items.map((entry) => <Line key={entry.id} entry={entry} />)}</ul>
      ) : <Nothing error={error} loaded={data !== undefined}>No audit log entries found.</Nothing>}
      <Pager cursor={cursor} next={data?.next_cursor} setCursor={setCursor} />
    </Card>
  );
}

/** Display text for values that are stored in the audit log. */
const LABELS = new Map([
  ["was refused", "was denied access"],
  ["command on the host", "Server command"], ["sign-in provider", "SSO provider"], ["person", "user"], ["joined", "joined as"],
]);
const label = (stored: string): string => LABELS.get(stored) ?? stored;

const Line = ({ entry }: { entry: AuditEntry }): JSX.Element => {
  const changes = Object.keys(entry.changes);
  return (
    <li class="channel">
      <Time at={entry.at} now={now()} />
      <span class="grow">
        <b>{label(entry.actor)}</b> {label(entry.action)} {entry.kind !== "sign-in" && <>{label(entry.kind)} <b>{entry.subject}</b></>}
        {changes.length > 0 && (
          <details>
            <summary>{changes.length} {changes.length === 1 ? "field" : "fields"}</summary>
            <FieldChanges changes={entry.changes} />
          </details>
        )}
      </span>
      <small>{entry.origin}</small>
    </li>
  );
};
