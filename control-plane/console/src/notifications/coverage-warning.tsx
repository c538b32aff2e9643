// Warns about monitors whose alerts wouldn't reach any channel.
import type { JSX } from "preact";
import { useLoad } from "../api/load";
import { href } from "../routes";

export function AlertCoverageWarning(): JSX.Element | null {
  const { data } = useLoad("/channels/coverage", {}, 30);
  if (!data?.warning) return null;

  return (
    <p class="hint caution">
      {data.warning} <a href={href("/notifications")}>Manage notification channels</a>
    </p>
  );
}
