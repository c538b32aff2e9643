// From where a monitor is checked, and when it counts as down.
import type { JSX } from "preact";
import { live } from "../api/board";
import { href } from "../routes";
import { useLoad } from "../api/load";
import { plural } from "../time";
import { FailureRate } from "./failure-rate";
import { Field } from "./form";
import { type FieldsProps, text } from "./monitor-fields";

const QUORUM = [["majority", "most regions fail"], ["all", "all regions fail"], ["any", "one region fails"]] as const;

export function Policy({ spec, problems, change }: FieldsProps): JSX.Element {
  const regions = live.value?.regions ?? [];
  const { policy = {} } = spec;
  const chosen = spec.regions ?? ["*"];
  const isAll = chosen.includes("*");
  const known = useLoad("/regions", { query: { limit: 200 } }).data?.items ?? [];
  const isPublic = (region: string): boolean => !known.some((one) => one.name === region && one.private);
  const isChosen = (region: string): boolean => (isAll ? isPublic(region) : chosen.includes(region));
  const toggle = (region: string): void => {
    const next = regions.filter((one) => (one === region ? !isChosen(one) : isChosen(one)));
    change({ regions: next.join() === regions.filter(isPublic).join() ? ["*"] : next });
  };
  const count = regions.filter(isChosen).length;
  const quorum = typeof policy.quorum === "object" && policy.quorum !== null ? "count" : String(policy.quorum ?? "majority");
  const counted = Number((policy.quorum as { count?: number } | undefined)?.count ?? 0);
  const needed = quorum === "count" ? counted : quorum === "all" ? count : quorum === "any" ? Math.min(1, count) : Math.floor(count / 2) + 1;
  return (
    <fieldset>
      <legend>From where</legend>
      {regions.length === 0 && <p class="hint">There is no region yet. <a href={href("/regions")}>Add one with its agent</a>.</p>}
      <div class="checks">
        {regions.map((region) => (
          <label key={region}><input type="checkbox" checked={isChosen(region)} onChange={() => toggle(region)} /> {region}</label>
        ))}
      </div>
      <div class="grid">
        <Field label="Failures in a row" name="policy.fail_after" problems={problems}>
          <input type="number" min="1" value={text(policy.fail_after ?? 2)} onInput={(event) => change({ policy: { ...policy, fail_after: event.currentTarget.valueAsNumber } })} />
        </Field>
        <Field label="It is down when" name="policy.quorum" problems={problems}>
          <select value={quorum} onChange={(event) => change({ policy: { ...policy, quorum: event.currentTarget.value } })}>
            {QUORUM.map(([word, sentence]) => <option key={word} value={word}>{sentence}</option>)}
            {quorum === "count" && <option value="count">{plural(counted, "region says", "regions say")} so</option>}
          </select>
        </Field>
        <Field label="Notify after" name="policy.notify_after" problems={problems} hint="Shorter outages notify nobody.">
          <input placeholder="0s" value={text(policy.notify_after ?? "")} onInput={(event) => change({ policy: { ...policy, notify_after: event.currentTarget.value.trim() || null } })} />
        </Field>
      </div>
      {count > 0 && <p class="hint">Down when {needed} of {plural(count, "region")} {needed === 1 ? "fails" : "fail"} {plural(Number(policy.fail_after ?? 2), "time")} in a row.</p>}
      <FailureRate spec={spec} problems={problems} change={change} />
      <Field label="" name="regions" problems={problems}><span /></Field>
    </fieldset>
  );
}
