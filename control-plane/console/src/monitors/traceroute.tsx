// Shows traceroutes from each region to a monitor's target.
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

const STATE_BY_OUTCOME: Record<string, State> = {
  connected: "up",
  refused: "down",
  unreachable: "down",
  no_answer: "down",
};

const tracerouteState = (path: RegionPath): State => STATE_BY_OUTCOME[path.end] ?? "unknown";
const failureSortKey = (path: RegionPath): number => Number(tracerouteState(path) === "down");

/** Only incidents caused by connection failures have traceroutes. */
export function IncidentTraceroutes({ id }: { id: string }): JSX.Element | null {
  const paths = useLoad("/incidents/{id}", { path: { id } }, 5).data?.paths;
  return paths?.length ? (
    <Card title="Traceroute">
      <TracerouteList paths={paths} />
    </Card>
  ) : null;
}

export function TracerouteCard({ id }: { id: string }): JSX.Element {
  const [result, setResult] = useState<{ id: string; paths: RegionPath[] }>();

  const runTraceroute = async (): Promise<void> => {
    setResult({ id, paths: (await answer(api.POST("/monitors/{id}/trace", byId(id)))).items });
  };

  return (
    <Card title="Traceroute" aside={<Action act={runTraceroute}>Run traceroute</Action>}>
      <div role="status">
        {result?.id === id ? (
          <TracerouteList paths={result.paths} />
        ) : (
          <p class="hint">Runs a TCP traceroute to the target from every region.</p>
        )}
      </div>
    </Card>
  );
}

const TracerouteList = ({ paths }: { paths: RegionPath[] }): JSX.Element => (
  <>
    <div class="paths">
      {[...paths]
        .sort((a, b) => failureSortKey(b) - failureSortKey(a))
        .map((path) => (
          <div key={`${path.region} ${path.address} ${path.at}`} class="sunken">
            <p>
              <Glyph state={tracerouteState(path)} /> <b>{path.region}</b>{" "}
              {path.address && <code>{path.address}</code>}
            </p>
            <p>{path.summary}.</p>
            <ol>
              {path.hops.map((hop) => (
                <HopRow key={hop.number} hop={hop} />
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

const HopRow = ({ hop }: { hop: Hop }): JSX.Element => (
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
