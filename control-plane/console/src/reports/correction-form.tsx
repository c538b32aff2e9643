// The form for an uptime correction. A correction excludes a period or adds an outage.
import type { JSX } from "preact";
import { api, now } from "../api/client";
import { defaultLabels, me } from "../api/me";
import type { NewCorrection } from "../api/types";
import { isTeamEditor, type Team } from "../auth/teams";
import { fromDateTimeLocal, toDateTimeWithSeconds } from "../datetime-local";
import { Form, Tabs } from "../parts/form";
import { LOCAL_ZONE, TextField, TimeField, TimeZoneField } from "../parts/inputs";
import { type MonitorSelection, SelectionFields } from "../parts/monitor-selection";
import { useDraft } from "../parts/use-draft";
import { utc } from "../time";

const KIND_OPTIONS = [
  ["exclude", "Exclude a period"],
  ["outage", "Add an outage"],
] as const;

const KIND_HINTS = {
  exclude: "This period is excluded from uptime calculations.",
  outage: "This period counts as downtime, even if checks passed.",
};

interface CorrectionFormProps {
  monitors: string[];
  team?: Team;
  close: () => void;
}

export function CorrectionForm({ monitors, team, close }: CorrectionFormProps): JSX.Element {
  const [{ zone, ...draft }, change] = useDraft<
    NewCorrection & MonitorSelection & { zone: string }
  >(() => {
    const zone = utc.value ? "UTC" : LOCAL_ZONE;
    return {
      kind: "exclude",
      monitors,
      labels: team && isTeamEditor(me.value) ? { team } : defaultLabels(),
      starts_at: "",
      ends_at: toDateTimeWithSeconds(now(), zone),
      reason: "",
      zone,
    };
  });

  const handleSubmit = async (): Promise<void> => {
    await api.POST("/corrections", {
      body: {
        ...draft,
        starts_at: fromDateTimeLocal(draft.starts_at, null, zone),
        ends_at: fromDateTimeLocal(draft.ends_at, null, zone),
      },
    });
    close();
  };

  return (
    <div class="sunken whole">
      <Form
        send={handleSubmit}
        submit="Create correction"
        cancel={close}
        shown={["monitors", "labels", "selector", "starts_at", "ends_at", "reason"]}
      >
        {(problems) => (
          <>
            <Tabs
              label="Type"
              value={draft.kind}
              options={KIND_OPTIONS}
              choose={(kind) => change({ kind })}
            />
            <p class="hint">
              {KIND_HINTS[draft.kind]} Measured uptime is still shown next to the corrected value.
            </p>
            <SelectionFields required problems={problems} value={draft} change={change} />
            <div class="field-row">
              <TimeField
                withSeconds
                label="From"
                name="starts_at"
                problems={problems}
                value={draft.starts_at}
                change={(starts_at) => change({ starts_at })}
              />
              <TimeField
                withSeconds
                label="Until"
                name="ends_at"
                problems={problems}
                value={draft.ends_at}
                change={(ends_at) => change({ ends_at })}
              />
              <TimeZoneField
                label="Time zone"
                name="zone"
                value={zone}
                change={(text) => change({ zone: text.trim() })}
              />
            </div>
            <TextField
              label="Reason"
              name="reason"
              problems={problems}
              value={draft.reason}
              change={(reason) => change({ reason })}
            />
            <p class="hint caution">Customers see the reason on status pages and in reports.</p>
          </>
        )}
      </Form>
    </div>
  );
}
