// The regions of a monitor, and its quorum in a sentence.
import type { JSX } from "preact";
import { live } from "../api/board";
import { useAll } from "../api/load";
import { mayUse } from "../api/me";
import { href } from "../routes";
import { plural } from "../time";
import { Several } from "./choice-controls";
import type { ControlProps } from "./control";
import { type Spec, choicesOf } from "./field";

/** `open` are the regions that `*` stands for. */
function useRegions({ regions }: Spec): { all: string[]; open: string[]; chosen: string[] } {
  const known = useAll("/regions").data ?? [];
  const present = live.value?.regions ?? [];
  const open = present.filter(
    (name) => !known.some((region) => region.name === name && region.private),
  );
  const chosen = !regions || regions.includes("*") ? open : [regions].flat();
  const usable = present.filter(
    (name) => open.includes(name) || mayUse(known.find((region) => region.name === name)?.team),
  );
  return { all: [...new Set([...usable, ...chosen])], open, chosen };
}

export function Regions(props: ControlProps): JSX.Element | null {
  const { all, open, chosen } = useRegions(props.scope);
  if (!live.value) return null;
  if (all.length === 0)
    return (
      <p class="hint">
        No regions yet. <a href={href("/regions")}>Install an agent to add a region</a>.
      </p>
    );
  const change = (ticked: unknown): void => {
    const next = all.filter((name) => (ticked as string[]).includes(name));
    props.change(next.join() === open.join() ? ["*"] : next);
  };
  return (
    <Several
      {...props}
      option={{ ...props.option, choices: choicesOf(all) }}
      value={chosen}
      change={change}
    />
  );
}

export function QuorumNote({ spec }: { spec: Spec }): JSX.Element | null {
  const count = useRegions(spec).chosen.length;
  const quorum = spec.policy?.quorum ?? "majority";
  const needed =
    typeof quorum === "object"
      ? quorum.count
      : { any: 1, majority: Math.floor(count / 2) + 1, all: count }[quorum];
  if (count === 0 || !needed) return null;
  return (
    <p class="hint">
      Down when {needed} of {plural(count, "region")} {needed === 1 ? "fails" : "fail"}{" "}
      {plural(spec.policy?.fail_after ?? 2, "time")} in a row.
    </p>
  );
}
