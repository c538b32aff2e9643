// Warns of monitors whose outage would reach nobody.
import type { JSX } from "preact";
import { useLoad } from "../api/load";
import { href } from "../routes";

export function Coverage(): JSX.Element | null {
  const { data } = useLoad("/channels/coverage", {}, 30);
  if (!data?.warning) return null;
  return (
    <p class="hint caution">
      {data.warning} <a href={href("/notifications")}>Manage notification channels</a>
    </p>
  );
}
