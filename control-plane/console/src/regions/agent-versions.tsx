// Compares agent versions. The comparison appears only if versions differ or an agent lacks
// features.
import type { JSX } from "preact";
import type { AgentVersions, SomeMonitors } from "../api/types";
import { plural } from "../time";
import { CopyableCommand } from "../parts/copyable-command";
import { Glyph } from "../parts/glyph";
import { Card } from "../parts/page";

function formatMonitorList({ count, monitors }: SomeMonitors): string {
  const hiddenCount = count - monitors.length;
  return count === 0
    ? "none"
    : monitors.join(", ") + (hiddenCount > 0 ? ` and ${hiddenCount} more` : "");
}

export function VersionComparison({ data }: { data: AgentVersions }): JSX.Element | null {
  const isCurrent = data.items.every(
    (item) => item.version === data.control_plane && item.lacks.length === 0,
  );
  if (isCurrent) return null;

  const problems = data.canary_problems;

  return (
    <Card title="Versions">
      {data.items.map((item, index) => (
        <p key={item.agents[0]}>
          <Glyph
            state={
              item.fails_alone.count > 0 || (index === 0 && problems.length > 0) ? "down" : "up"
            }
          />{" "}
          <b>{item.version}</b>, {plural(item.agents.length, "agent", "agents")}. Monitors failing
          only on this version: {formatMonitorList(item.fails_alone)}. Unsupported monitors:{" "}
          {formatMonitorList(item.cannot_run)}.
          {item.lacks.length > 0 && (
            <span class="hint"> Missing features: {item.lacks.join(", ")}.</span>
          )}
        </p>
      ))}
      {problems.length > 0 && (
        <p class="hint caution">Don't roll out the latest version: {problems.join("; ")}.</p>
      )}
      <p class="hint">
        The control plane runs version {data.control_plane}. Before you upgrade the remaining
        agents, check that no monitors fail only on the new version.
      </p>
      {data.upgrade_command && (
        <>
          <p>
            To upgrade an agent, run this on its host. For a container, update the image instead.
          </p>
          <CopyableCommand text={data.upgrade_command} />
        </>
      )}
    </Card>
  );
}
