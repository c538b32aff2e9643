// A notice for demo data. `generate-past` only adds history to monitors labelled `past:generated`.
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
