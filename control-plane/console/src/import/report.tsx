// Shows an import's warnings and skipped entries, grouped by cause. The user can also enter missing
// values here, and allow write requests.
import type { JSX } from "preact";
import type { ImportCause, ImportEffect } from "../api/types";
import type { ImportDraft } from "./request";
import { CheckboxField, TextField } from "../parts/inputs";
import { Card } from "../parts/page";

const MAX_ENTRIES_SHOWN = 3;

const REPORT_SECTIONS: { effect: ImportEffect; title: string }[] = [
  { effect: "allowed_write", title: "Writes sent on every check" },
  { effect: "paused", title: "Paused, not fully converted" },
  { effect: "warning", title: "Warnings" },
  { effect: "omitted", title: "Not imported" },
];

const describeCause = ({ cause, detail }: ImportCause): string =>
  detail ? `${cause} (${detail})` : cause;

function abbreviateList(entries: string[]): string {
  const visibleEntries = entries.slice(0, MAX_ENTRIES_SHOWN).join(", ");
  return entries.length > MAX_ENTRIES_SHOWN
    ? `${visibleEntries} and ${entries.length - MAX_ENTRIES_SHOWN} more`
    : visibleEntries;
}

function CauseItem({ item }: { item: ImportCause }): JSX.Element {
  const text =
    item.effect === "allowed_write"
      ? describeCause(item)
      : `${abbreviateList(item.entries)}: ${describeCause(item)}`;
  return (
    <li class="message">
      {item.entries.length > MAX_ENTRIES_SHOWN ? (
        <details>
          <summary>{text}</summary>
          {item.entries.join(", ")}
        </details>
      ) : (
        text
      )}
    </li>
  );
}

interface ReportSectionProps {
  title: string;
  items: ImportCause[];
}

function ReportSection({ title, items }: ReportSectionProps): JSX.Element | null {
  if (items.length === 0) return null;

  return (
    <Card
      title={title}
      aside={
        items.some(({ cause }) => cause.includes(" --")) && (
          <small>You can set options such as --value in the form above.</small>
        )
      }
    >
      <ul>
        {items.map((item) => (
          <CauseItem key={item.cause} item={item} />
        ))}
      </ul>
    </Card>
  );
}

export const ImportReport = ({ report }: { report: ImportCause[] }): JSX.Element => (
  <>
    {REPORT_SECTIONS.map(({ effect, title }) => (
      <ReportSection
        key={effect}
        title={title}
        items={report.filter((item) => item.effect === effect)}
      />
    ))}
  </>
);

interface ReportFieldsProps {
  report: ImportCause[];
  draft: ImportDraft;
  change: (changes: Partial<ImportDraft>) => void;
}

export function MissingValueFields({
  report,
  draft,
  change,
}: ReportFieldsProps): JSX.Element | null {
  const missingValues = new Map(
    report
      .filter(({ effect }) => effect === "missing_value")
      .map(({ cause, entries }) => [cause, entries]),
  );
  const names = [...new Set([...missingValues.keys(), ...draft.requestedValues.keys()])].sort();
  if (names.length === 0) return null;

  return (
    <>
      {missingValues.size > 0 && (
        <p class="hint caution" role="status">
          Some requests need these values. Enter the ones that you know, then click Preview.
        </p>
      )}
      <div class="columns">
        {names.map((name) => (
          <TextField
            key={name}
            label={name}
            name="values"
            hint={abbreviateList(missingValues.get(name) ?? [])}
            value={draft.requestedValues.get(name) ?? ""}
            change={(value) =>
              change({ requestedValues: new Map(draft.requestedValues).set(name, value) })
            }
          />
        ))}
      </div>
    </>
  );
}

export function AllowedWriteFields({
  report,
  draft,
  change,
}: ReportFieldsProps): JSX.Element | null {
  const writeRequests = report.filter(
    ({ effect }) => effect === "blocked_write" || effect === "allowed_write",
  );
  if (writeRequests.length === 0 || draft.hasAllMethods) return null;

  const names = new Set(writeRequests.map(({ cause }) => cause));

  const describeWriteRequest = (write: ImportCause): string => {
    const dependents = write.entries.filter((entry) => !names.has(entry));
    return dependents.length > 0
      ? `${describeCause(write)}, needed by ${abbreviateList(dependents)}`
      : describeCause(write);
  };

  const toggle = (name: string, isChecked: boolean): void =>
    change({
      allowedWrites: isChecked
        ? [...draft.allowedWrites, name]
        : draft.allowedWrites.filter((other) => other !== name),
    });

  return (
    <fieldset class="check-group">
      <legend>Allowed writes</legend>
      <p class="hint">
        These requests may change data, so their monitors are paused. Select the ones that are safe
        to send on every check, then click Preview.
      </p>
      {writeRequests.map((write) => (
        <CheckboxField
          key={write.cause}
          label={describeWriteRequest(write)}
          value={draft.allowedWrites.includes(write.cause)}
          change={(isChecked) => toggle(write.cause, isChecked)}
        />
      ))}
    </fieldset>
  );
}
