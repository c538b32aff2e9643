// Shows who is on call for a route, and lets the user add or remove an override.
import type { JSX } from "preact";
import { api, byId, now } from "../api/client";
import type { OnCall, Rotation, RotationOverride, Route } from "../api/types";
import { fromDateTimeLocal } from "../datetime-local";
import { localiseTimes } from "../local-times";
import { Action, Form, type Problems } from "../parts/form";
import { LOCAL_ZONE, TimeField } from "../parts/inputs";
import { ChannelPicker } from "../parts/resource-pickers";
import { useDraft } from "../parts/use-draft";
import { full, utc } from "../time";

export function describeOnCall({ current, next }: OnCall): string {
  const until = current?.until ?? next?.from;
  const successor = next && next.from === until ? next.channel : "nobody";
  const handover = until ? ` until ${full(until)}, then ${successor}` : "";
  return `On call: ${current?.channel ?? "nobody"}${handover}`;
}

/** Returns `NaN` for a time that this browser can't interpret. */
function parseTime(text: string, zone: string): number {
  if (/(Z|[+-]\d\d:\d\d)$/i.test(text)) return Date.parse(text);
  try {
    const local = `${text.trim().replace(" ", "T")}T00:00`.slice(0, "2027-01-04T09:00".length);
    return Date.parse(fromDateTimeLocal(local, null, zone));
  } catch {
    return Number.NaN;
  }
}

interface RotationProps {
  route: Route;
  rotation: Rotation;
  reload: () => void;
}

export function OverrideList({ route, rotation, reload }: RotationProps): JSX.Element {
  const { overrides: stored, time_zone: zone } = rotation;
  const overrides = stored ?? [];
  const formatTime = (text: string): string => {
    const time = parseTime(text, zone);
    return Number.isNaN(time) ? text : full(time);
  };
  const remove = async (entry: RotationOverride): Promise<void> => {
    const remaining = overrides.filter((other) => other !== entry);
    await api.PUT("/routes/{id}", {
      ...byId(route.id),
      body: { ...route, rotation: { ...rotation, overrides: remaining } },
    });
    reload();
  };

  return (
    <>
      {overrides
        .filter(({ until }) => !(parseTime(until, zone) <= now()))
        .map((entry) => (
          <small key={entry.from} class="message">
            Override: {entry.channel}, from {formatTime(entry.from)} until {formatTime(entry.until)}{" "}
            <Action
              needs="editor"
              team={route.match.labels?.team}
              class="button small"
              act={() => remove(entry)}
            >
              Remove
            </Action>
          </small>
        ))}
    </>
  );
}

/** Moves the errors about the route's new override to the fields of the form. */
const toFormFields = (problems: Problems): Problems =>
  Object.fromEntries(
    Object.entries(problems).map(([field, rule]) => [
      field.replace(/^rotation.*\]\./, ""),
      localiseTimes(rule),
    ]),
  );

export function OverrideForm({ route, close }: { route: Route; close: () => void }): JSX.Element {
  const [draft, change] = useDraft(() => ({ channel: "", from: "", until: "" }));
  // Use the time zone in which the shifts are shown.
  const zone = utc.value ? "UTC" : LOCAL_ZONE;
  const handleSubmit = async (): Promise<void> => {
    const [from, until] = [draft.from, draft.until].map((text) =>
      text ? fromDateTimeLocal(text, null, zone) : null,
    );
    await api.POST("/routes/{id}/overrides", {
      ...byId(route.id),
      body: { channel: draft.channel, from, until },
    });
    close();
  };

  return (
    <div class="sunken whole">
      <Form
        send={handleSubmit}
        submit="Add override"
        cancel={close}
        explain={toFormFields}
        shown={Object.keys(draft)}
      >
        {(problems) => (
          <div class="columns">
            <ChannelPicker
              label="Put on call"
              name="channel"
              problems={problems}
              value={draft.channel ? [draft.channel] : []}
              change={(names) => change({ channel: names.at(-1) ?? "" })}
            />
            <TimeField
              label="From"
              name="from"
              problems={problems}
              hint={`Time zone: ${zone}. Defaults to now.`}
              value={draft.from}
              change={(from) => change({ from })}
            />
            <TimeField
              label="Until"
              name="until"
              problems={problems}
              hint="Defaults to the end of the shift."
              value={draft.until}
              change={(until) => change({ until })}
            />
          </div>
        )}
      </Form>
    </div>
  );
}
