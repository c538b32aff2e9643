// The part of the route form that sets up an on-call rotation.
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { now } from "../api/client";
import type { Rotation } from "../api/types";
import { toDateTimeLocal } from "../datetime-local";
import type { Problems } from "../parts/form";
import { CheckboxField, LOCAL_ZONE, TextField, TimeZoneField } from "../parts/inputs";
import { ChannelPicker } from "../parts/resource-pickers";

export const ROTATION_FIELDS = ["channels", "every", "starts", "time_zone", "escalate_after"].map(
  (field) => `rotation.${field}`,
);

const newRotation = (): Rotation => ({
  channels: [],
  every: "7d",
  starts: toDateTimeLocal(now()),
  time_zone: LOCAL_ZONE,
});

interface RotationFieldsProps {
  value: Rotation | null | undefined;
  change: (value: Rotation | null) => void;
  problems: Problems;
}

/** Remembers the rotation while it is turned off, so that turning it on again restores it. */
function RotationToggle({ value, change }: Omit<RotationFieldsProps, "problems">): JSX.Element {
  const latest = useRef(value);
  latest.current = value ?? latest.current;
  return (
    <CheckboxField
      label="Also notify channels that take turns"
      value={Boolean(value)}
      change={(isChecked) => change(isChecked ? (latest.current ?? newRotation()) : null)}
    />
  );
}

export const RotationFields = ({ value, change, problems }: RotationFieldsProps): JSX.Element => (
  <fieldset data-field="rotation">
    <legend>On-call rotation</legend>
    <RotationToggle value={value} change={change} />
    {value && (
      <>
        <ChannelPicker
          label="Channels, in order"
          name="rotation.channels"
          problems={problems}
          value={value.channels}
          change={(channels) => change({ ...value, channels })}
        />
        <div class="columns">
          <TextField
            label="Shift length"
            name="rotation.every"
            problems={problems}
            example="7d"
            value={value.every ?? ""}
            change={(every) => change({ ...value, every })}
          />
          <TextField
            label="First shift starts"
            name="rotation.starts"
            problems={problems}
            example="2027-01-04 09:00"
            hint="Shifts are counted from this time. Edits apply after the current shift."
            value={value.starts}
            change={(starts) => change({ ...value, starts })}
          />
          <TimeZoneField
            label="Time zone of the shifts"
            name="rotation.time_zone"
            problems={problems}
            value={value.time_zone}
            change={(time_zone) => change({ ...value, time_zone })}
          />
          <TextField
            label="Escalate to the next channel after"
            name="rotation.escalate_after"
            problems={problems}
            placeholder="Never"
            example="10m"
            value={value.escalate_after ?? ""}
            change={(delay) => change({ ...value, escalate_after: delay || null })}
          />
        </div>
      </>
    )}
  </fieldset>
);
