// Tells the user that some history is sample data. The demo's `generate-past` command creates the
// sample data for every monitor with the label `past:generated`.
import type { JSX } from "preact";
import { live } from "../api/board";
import { plural } from "../time";

export function DemoDataNotice(): JSX.Element | null {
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
