// Selects the monitors for an SLO, a report or a correction.
import type { JSX } from "preact";
import { formatLabels } from "./picker-input";
import type { Problems } from "./form";
import { LabelPicker, MatchingMonitors, MonitorPicker } from "./resource-pickers";

export interface MonitorSelection {
  monitors: string[];
  labels: Record<string, string>;
}

export interface FieldsProps<T> {
  value: T;
  change: (fields: Partial<T>) => void;
  problems: Problems;
}

export const describeSelection = ({ monitors, labels }: MonitorSelection): string =>
  [monitors.join(", ") || "all monitors", formatLabels(labels).join(", ")]
    .filter(Boolean)
    .join(" with ");

/** These fields accept unknown monitor names, because a deleted monitor still has history. */
export const SelectionFields = ({
  value: { monitors, labels },
  change,
  problems,
  required,
}: FieldsProps<MonitorSelection> & { required?: boolean }): JSX.Element => (
  <>
    <div class="field-row">
      <MonitorPicker
        allowCustom
        ownTeamsOnly={required}
        label="Monitors"
        name="monitors"
        problems={problems}
        placeholder={required || Object.keys(labels).length > 0 ? undefined : "All monitors"}
        value={monitors}
        change={(monitors) => change({ monitors })}
      />
      <LabelPicker
        label="Labels"
        name="labels"
        problems={problems}
        value={labels}
        change={(labels) => change({ labels })}
      />
    </div>
    {monitors.length + Object.keys(labels).length > 0 ? (
      <MatchingMonitors monitors={monitors} labels={labels} />
    ) : (
      <p class="hint matches">
        {required
          ? "Choose monitors, labels or both."
          : "Leave empty to include all monitors, including deleted ones."}
      </p>
    )}
  </>
);
