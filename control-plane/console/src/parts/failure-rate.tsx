// The shares of failed checks from which a monitor is degraded and down.
import type { JSX } from "preact";
import { Field } from "./form";
import { type FieldsProps, text } from "./monitor-fields";

const SHARES = [["degraded", "Degraded from", "5%"], ["down", "Down from", "50%"]] as const;

export function FailureRate({ spec, problems, change }: FieldsProps): JSX.Element {
  const { failure_rate: rate, ...others } = spec.policy ?? {};
  const shares = typeof rate === "object" && rate !== null ? (rate as Record<string, string>) : {};
  const setShare = (name: string, value: string): void => {
    const entries = Object.entries({ ...shares, [name]: value.trim() });
    change({ policy: { ...others, failure_rate: Object.fromEntries(entries.filter(([, share]) => share)) } });
  };
  return (
    <div class="grid">
      <Field label="If checks fail now and then" name="policy.failure_rate" problems={problems}>
        <select value={rate === false ? "off" : "on"} onChange={(event) => change({ policy: { ...others, failure_rate: event.currentTarget.value === "on" } })}>
          <option value="on">judge by their share</option>
          <option value="off">ignore their share</option>
        </select>
      </Field>
      {rate !== false && SHARES.map(([name, label, usual]) => (
        <Field key={name} label={label} name={`policy.failure_rate.${name}`} problems={problems}>
          <input placeholder={usual} value={text(shares[name] ?? "")} onInput={(event) => setShare(name, event.currentTarget.value)} />
        </Field>
      ))}
    </div>
  );
}
