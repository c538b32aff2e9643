// The monitors of an objective, a report or a correction.
import type { JSX } from "preact";
import { labelTexts } from "./picker-input";
import type { Problems } from "./form";
import { LabelPicker, Matches, MonitorPicker } from "./resource-pickers";

export interface Selection {
  monitors: string[];
  labels: Record<string, string>;
}

export interface FieldsProps<T> {
  value: T;
  change: (fields: Partial<T>) => void;
  problems: Problems;
}

export const selectionText = ({ monitors, labels }: Selection): string =>
  [monitors.join(", ") || "all monitors", labelTexts(labels).join(", ")]
    .filter(Boolean)
    .join(" with ");

/** It takes any name, because a deleted monitor has a past too. */
export const SelectionFields = ({
  value: { monitors, labels },
  change,
  problems,
  required,
}: FieldsProps<Selection> & { required?: boolean }): JSX.Element => (
  <>
    <div class="field-row">
      <MonitorPicker
        free
        isOwn={required}
        label="Monitors"
        name="monitors"
        problems={problems}
        empty={required || Object.keys(labels).length > 0 ? undefined : "All monitors"}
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
      <Matches monitors={monitors} labels={labels} />
    ) : (
      <p class="hint matches">
        {required
          ? "Choose monitors, labels or both."
          : "Leave empty to include all monitors, including deleted ones."}
      </p>
    )}
  </>
);
