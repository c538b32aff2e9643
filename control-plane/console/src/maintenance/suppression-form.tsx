// Creates and changes a maintenance window or a silence.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId, now } from "../api/client";
import { defaultLabels } from "../api/me";
import type { MaintenanceWindow, Matchers, Silence } from "../api/types";
import { instant, wallTime } from "../datetime-local";
import { type Change, useDraft } from "../parts/use-draft";
import { Form, type Problems, Tabs } from "../parts/form";
import { TextField, TimeField, ZoneField } from "../parts/inputs";
import { LabelPicker, Matches, MonitorPicker } from "../parts/resource-pickers";
import { RepeatFields, repeatsOf, scheduleOf } from "./recurrence";

const KINDS = [
  ["maintenance", "Maintenance"],
  ["silence", "Silence"],
] as const;
const SHOWN = ["name", "comment", "matchers", "starts_at", "ends_at", "repeats"];
const HOUR_MS = 3_600_000;

export type Suppression = MaintenanceWindow | Silence;

export const isWindow = (one: Suppression): one is MaintenanceWindow => "name" in one;
export const textOf = (one: Suppression): string => (isWindow(one) ? one.name : one.comment);

export function SuppressionForm({
  stored,
  done,
}: {
  stored?: Suppression;
  done: () => void;
}): JSX.Element {
  const storedRepeats = stored && isWindow(stored) ? stored.repeats : undefined;
  const [kind, setKind] = useState<(typeof KINDS)[number][0]>(
    stored && !isWindow(stored) ? "silence" : "maintenance",
  );
  const [schedule, changeSchedule] = useDraft(() => scheduleOf(storedRepeats));
  const [matchers, changeMatchers] = useDraft<Matchers>(
    () => stored?.matchers ?? { labels: defaultLabels() },
  );
  const [{ text, from, to }, change] = useDraft(() => ({
    text: stored ? textOf(stored) : "",
    from: wallTime(stored?.starts_at ?? now(), schedule.zone),
    to: wallTime(stored?.ends_at ?? now() + HOUR_MS, schedule.zone),
  }));
  const send = async (): Promise<void> => {
    const shared = {
      matchers,
      starts_at: instant(from, stored?.starts_at, schedule.zone),
      ends_at: instant(to, stored?.ends_at, schedule.zone),
    };
    const old = stored && byId(stored.id, stored.revision);
    if (kind === "silence") {
      await (old
        ? api.PATCH("/silences/{id}", { ...old, body: { comment: text, ends_at: shared.ends_at } })
        : api.POST("/silences", { body: { ...shared, comment: text } }));
    } else {
      const body = { ...shared, name: text, repeats: repeatsOf(schedule, storedRepeats) };
      await (old
        ? api.POST("/maintenance-windows/{id}/replace", { ...old, body })
        : api.POST("/maintenance-windows", { body }));
    }
    done();
  };
  const isFixed = stored !== undefined && kind === "silence";
  const repeats = kind === "maintenance" && schedule.period !== "never";
  return (
    <Form send={send} submit={stored ? "Save" : "Create"} cancel={stored && done} shown={SHOWN}>
      {(problems) => (
        <>
          {!stored && <Tabs label="Type" value={kind} options={KINDS} choose={setKind} />}
          <TextField
            label="Reason"
            name={kind === "silence" ? "comment" : "name"}
            problems={problems}
            example="Database upgrade"
            value={text}
            change={(text) => change({ text })}
          />
          {!isFixed && (
            <MatcherFields value={matchers} change={changeMatchers} problems={problems} />
          )}
          <div class="field-row">
            {!isFixed && (
              <TimeField
                label="From"
                name="starts_at"
                problems={problems}
                hint={repeats ? "Repeats at this time of day, starting on this date." : ""}
                value={from}
                change={(from) => change({ from })}
              />
            )}
            <TimeField
              label="Until"
              name="ends_at"
              problems={problems}
              hint={repeats ? "Sets the duration of each occurrence." : ""}
              value={to}
              change={(to) => change({ to })}
            />
            <ZoneField
              label="Time zone"
              name="repeats.time_zone"
              value={schedule.zone}
              change={(zone) => changeSchedule({ zone: zone.trim() })}
              problems={problems}
            />
          </div>
          {kind === "maintenance" && (
            <RepeatFields value={schedule} change={changeSchedule} problems={problems} />
          )}
          <p class="hint">
            Checks keep running. You will be alerted afterwards if a monitor is still failing.
            {kind === "maintenance" && " Maintenance does not count as downtime."}
            {stored?.source &&
              ` Managed as code (${stored.source}). The next apply will overwrite edits made here.`}
          </p>
        </>
      )}
    </Form>
  );
}

function MatcherFields({
  value: { monitors = [], labels = {} },
  change,
  problems,
}: {
  value: Matchers;
  change: Change<Matchers>;
  problems: Problems;
}): JSX.Element {
  const isAll = monitors.includes("*");
  const isEmpty = monitors.length + Object.keys(labels).length === 0;
  return (
    <>
      <div class="field-row">
        <MonitorPicker
          free
          isOwn
          label="Monitors"
          name="matchers.monitors"
          hint="Enter * for all monitors."
          value={monitors}
          change={(monitors) => change({ monitors })}
          problems={
            problems.matchers && isEmpty ? { "matchers.monitors": problems.matchers } : problems
          }
        />
        <LabelPicker
          label="Labels"
          name="matchers.labels"
          hint="For example, team:payments."
          problems={problems}
          value={labels}
          change={(labels) => change({ labels })}
        />
      </div>
      {/* The line is always there, so that leaving a picker does not move the button under the pointer. */}
      {isEmpty ? (
        <p class="hint matches">Choose monitors, labels or both.</p>
      ) : (
        <Matches monitors={isAll ? [] : monitors} labels={labels} />
      )}
    </>
  );
}
