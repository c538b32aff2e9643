// The routes from the regions to a target, side by side.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api, byId } from "../api/client";
import { useLoad } from "../api/load";
import type { Hop, RegionPath } from "../api/types";
import { full, millis } from "../time";
import type { State } from "../words";
import { Action } from "../parts/form";
import { Glyph } from "../parts/glyph";
import { Card } from "../parts/page";

const STATES: Record<string, State> = {
  connected: "up",
  refused: "down",
  unreachable: "down",
  no_answer: "down",
};
const stateOf = (path: RegionPath): State => STATES[path.end] ?? "unknown";
const fails = (path: RegionPath): number => Number(stateOf(path) === "down");

/** Shows nothing unless connecting has failed. */
export function IncidentPaths({ id }: { id: string }): JSX.Element | null {
  const paths = useLoad("/incidents/{id}", { path: { id } }, 5).data?.paths;
  return paths?.length ? (
    <Card title="Traceroute">
      <SideBySide paths={paths} />
    </Card>
  ) : null;
}

export function Trace({ id }: { id: string }): JSX.Element {
  const [traced, setTraced] = useState<{ id: string; paths: RegionPath[] }>();
  const ask = async (): Promise<void> => {
    setTraced({ id, paths: (await answer(api.POST("/monitors/{id}/trace", byId(id)))).items });
  };
  return (
    <Card title="Traceroute" aside={<Action act={ask}>Run traceroute</Action>}>
      <div role="status">
        {traced?.id === id ? (
          <SideBySide paths={traced.paths} />
        ) : (
          <p class="hint">Runs a TCP traceroute to the target from every region.</p>
        )}
      </div>
    </Card>
  );
}

const SideBySide = ({ paths }: { paths: RegionPath[] }): JSX.Element => (
  <>
    <div class="paths">
      {[...paths]
        .sort((a, b) => fails(b) - fails(a))
        .map((path) => (
          <div key={`${path.region} ${path.address} ${path.at}`} class="sunken">
            <p>
              <Glyph state={stateOf(path)} /> <b>{path.region}</b>{" "}
              {path.address && <code>{path.address}</code>}
            </p>
            <p>{path.summary}.</p>
            <ol>
              {path.hops.map((hop) => (
                <Step key={hop.number} hop={hop} />
              ))}
            </ol>
            <small>{full(path.at)}</small>
          </div>
        ))}
    </div>
    {paths.some(
      (path) => path.end === "no_answer" || path.hops.some((hop) => hop.round_trip_ms === null),
    ) && (
      <p class="hint">
        Many routers ignore traceroute probes, so a missing hop does not always indicate a problem.
      </p>
    )}
  </>
);

const Step = ({ hop }: { hop: Hop }): JSX.Element => (
  <li>
    <small>{hop.number}</small>
    {hop.address ? (
      <code>{hop.address}</code>
    ) : (
      <span class="hint">{hop.round_trip_ms === null ? "no reply" : "hidden"}</span>
    )}
    <small>{millis(hop.round_trip_ms)}</small>
  </li>
);
