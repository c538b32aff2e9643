// The versions of the agents, compared. It appears while they differ or one is too old.
import type { JSX } from "preact";
import { useLoad } from "../api/load";
import type { SomeMonitors } from "../api/types";
import { plural } from "../time";
import { Glyph } from "../parts/glyph";
import { Card } from "../parts/page";

function some({ count, monitors }: SomeMonitors): string {
  const more = count - monitors.length;
  return count === 0 ? "none" : monitors.join(", ") + (more > 0 ? ` and ${more} more` : "");
}

export function Versions(): JSX.Element | null {
  const { data } = useLoad("/agents/versions", {}, 30);
  if (!data || (data.items.length < 2 && data.items.every((item) => item.lacks.length === 0)))
    return null;
  return (
    <Card title="Versions">
      {data.items.map((item) => (
        <p key={item.agents[0]}>
          <Glyph state={item.fails_alone.count > 0 ? "down" : "up"} /> <b>{item.version}</b>,{" "}
          {plural(item.agents.length, "agent", "agents")}. Monitors failing only on this version:{" "}
          {some(item.fails_alone)}. Unsupported monitors: {some(item.cannot_run)}.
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
