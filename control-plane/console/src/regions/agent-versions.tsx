// Compares agent versions. Only shown if versions differ or an agent is missing features.
import type { JSX } from "preact";
import { useLoad } from "../api/load";
import type { SomeMonitors } from "../api/types";
import { plural } from "../time";
import { Glyph } from "../parts/glyph";
import { Card } from "../parts/page";

function formatMonitorList({ count, monitors }: SomeMonitors): string {
  const hiddenCount = count - monitors.length;
  return count === 0
    ? "none"
    : monitors.join(", ") + (hiddenCount > 0 ? ` and ${hiddenCount} more` : "");
}

export function AgentVersions(): JSX.Element | null {
  const { data } = useLoad("/agents/versions", {}, 30);
  if (!data || (data.items.length < 2 && data.items.every((item) => item.lacks.length === 0))) {
    return null;
  }

  return (
    <Card title="Versions">
      {data.items.map((item) => (
        <p key={item.agents[0]}>
          <Glyph state={item.fails_alone.count > 0 ? "down" : "up"} /> <b>{item.version}</b>,{" "}
          {plural(item.agents.length, "agent", "agents")}. Monitors failing only on this version:{" "}
          {formatMonitorList(item.fails_alone)}. Unsupported monitors:{" "}
          {formatMonitorList(item.cannot_run)}.
          {item.lacks.length > 0 && (
            <span class="hint"> Missing features: {item.lacks.join(", ")}.</span>
          )}
        </p>
      ))}
      <p class="hint">
        The control plane runs version {data.control_plane}. Before you upgrade the remaining
        agents, check that no monitors fail only on the new version.
      </p>
    </Card>
  );
}
