// Says that the past is made up. `generate-past` only fills monitors that have this label.
import type { JSX } from "preact";
import { live } from "../api/board";
import { plural } from "../time";

export function GeneratedNote(): JSX.Element | null {
  const count = [...(live.value?.items.values() ?? [])].filter(
    (item) => item.labels.past === "generated",
  ).length;
  if (count === 0) return null;
  return (
    <p class="generated" role="note">
      Demo: the history of {plural(count, "monitor")} is generated sample data. Checks since the
      demo started are real.
    </p>
  );
}
