// The monitor form's region selector and quorum summary.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { live } from "../api/board";
import { useAll } from "../api/load";
import { mayUse } from "../api/me";
import { href } from "../routes";
import { plural } from "../time";
import { MultiSelectControl } from "./choice-controls";
import type { ControlProps } from "./control";
import { type MonitorDraft, toChoices } from "./field";

/** Expands the `*` wildcard to all public regions. */
function useRegionSelection({ regions }: MonitorDraft): {
  available: string[];
  publicRegions: string[];
  selected: string[];
} {
  const regionDetails = useAll("/regions").data ?? [];
  const regionNames = live.value?.regions ?? [];
  const publicRegions = regionNames.filter(
    (name) => !regionDetails.some((region) => region.name === name && region.private),
  );
  const selected = !regions || regions.includes("*") ? publicRegions : [regions].flat();
  const usableRegions = regionNames.filter(
    (name) =>
      publicRegions.includes(name) ||
      mayUse(regionDetails.find((region) => region.name === name)?.team),
  );

  return { available: [...new Set([...usableRegions, ...selected])], publicRegions, selected };
}

export function RegionsControl(props: ControlProps): JSX.Element | null {
  const { available, publicRegions, selected } = useRegionSelection(props.values);
  const [original] = useState(() => [props.values.regions ?? "*"].flat());
  if (!live.value) return null;
  if (available.length === 0) {
    return (
      <p class="hint">
        No regions yet.{" "}
        <a href={href("/regions")} target="_blank" rel="noopener">
          Install an agent to add a region
        </a>
        .
      </p>
    );
  }

  const handleChange = (checkedNames: unknown): void => {
    const names = available.filter((name) => (checkedNames as string[]).includes(name));
    // Unlike `*`, an explicit list of all regions excludes the regions that are added later.
    if (names.toSorted().join() === original.toSorted().join()) props.change(original);
    else props.change(names.join() === publicRegions.join() ? ["*"] : names);
  };

  return (
    <MultiSelectControl
      {...props}
      field={{ ...props.field, choices: toChoices(available) }}
      value={selected}
      change={handleChange}
    />
  );
}

export function QuorumNote({ spec }: { spec: MonitorDraft }): JSX.Element | null {
  const regionCount = useRegionSelection(spec).selected.length;
  const quorum = spec.policy?.quorum ?? "majority";
  const quorumSize =
    typeof quorum === "object"
      ? quorum.count
      : { any: 1, majority: Math.floor(regionCount / 2) + 1, all: regionCount }[quorum];
  if (regionCount === 0 || !quorumSize) return null;

  return (
    <p class="hint">
      Down when {quorumSize} of {plural(regionCount, "region")}{" "}
      {quorumSize === 1 ? "fails" : "fail"} {plural(spec.policy?.fail_after ?? 2, "time")} in a row.
    </p>
  );
}
