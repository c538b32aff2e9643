// What differs between the regions now, in sentences.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { titleOf } from "../api/board";
import { now } from "../api/client";
import { type Loaded, useLoad } from "../api/load";
import type { PageRegionDifference, RegionDifference } from "../api/types";
import { sentence } from "../errors";
import { href, monitorHref, regionHref } from "../routes";
import { fullWithSeconds, plural, stamp } from "../time";
import { Glyph } from "../parts/glyph";

const REFRESH_SECONDS = 5;
/** The most that the API lists at once. */
const MOST = 200;
/** A short list names this many monitors for each difference. */
const NAMED = 5;
const SHOWN = 6;

export const useDifferences = (
  only: { region?: string; monitor?: string; label?: string } = {},
): Loaded<PageRegionDifference> =>
  useLoad("/region-differences", { query: { ...only, limit: MOST } }, REFRESH_SECONDS);

const keyOf = ({ region, kind, cause, what }: RegionDifference): string =>
  `${region} ${kind} ${cause ?? what}`;

export const Since = ({ at }: { at: string }): JSX.Element => (
  <>
    since{" "}
    <time dateTime={at} title={fullWithSeconds(at)}>
      {stamp(at, now())}
    </time>
  </>
);

const Place = ({ region }: { region?: string | null }): JSX.Element => (
  <a href={region ? regionHref(region) : href("/regions")}>
    <b>{region ?? "All regions"}</b>
  </a>
);

const remark = ({ kind, monitor_count, elsewhere }: RegionDifference): string =>
  kind === "slow" && monitor_count > 1
    ? `${elsewhere} Response times shown are for a typical monitor.`
    : elsewhere;

interface DifferencesProps {
  loaded: Loaded<PageRegionDifference>;
  /** The others are folded. */
  most?: number;
  /** Lists what differs for each monitor. */
  isDetailed?: boolean;
}

export function Differences({
  loaded: { data, error },
  most = SHOWN,
  isDetailed,
}: DifferencesProps): JSX.Element | null {
  const [isWhole, setWhole] = useState(false);
  if (error)
    return (
      <p class="nothing refused" role="alert">
        The differences between regions could not be loaded. {sentence(error)}
      </p>
    );
  if (!data || data.items.length === 0) return null;
  const hidden = isWhole ? 0 : data.items.length - most;
  return (
    <ul class="differences" aria-label="Differences between regions">
      {data.items.slice(0, isWhole ? undefined : most).map((difference) => (
        <li key={keyOf(difference)} class={difference.kind === "failing" ? "down" : "degraded"}>
          <Glyph state={difference.kind === "failing" ? "down" : "degraded"} />
          <div>
            <p>
              <Place region={difference.region} />: {difference.what}{" "}
              <Since at={difference.since} />, affecting{" "}
              {plural(difference.monitor_count, "monitor")}. <small>{remark(difference)}</small>
            </p>
            <Affected
              difference={difference}
              isDetailed={isDetailed || difference.monitor_count === 1}
            />
          </div>
        </li>
      ))}
      {hidden > 0 && (
        <li>
          <button type="button" class="link" onClick={() => setWhole(true)}>
            Show {plural(hidden, "more difference")}
          </button>
        </li>
      )}
    </ul>
  );
}

function Affected({
  difference,
  isDetailed,
}: {
  difference: RegionDifference;
  isDetailed: boolean;
}): JSX.Element {
  const { region, monitors, monitor_count, what } = difference;
  const named = isDetailed ? monitors : monitors.slice(0, NAMED);
  return (
    <ul class={isDetailed ? "facts detailed" : "facts"}>
      {named.map((monitor) => (
        <li key={monitor.id}>
          <a href={monitorHref(monitor.id, { focus: region })}>
            {titleOf(monitor.id, monitor.name)}
          </a>
          {isDetailed && (monitor.what !== what || monitor_count > 1) && (
            <>
              , <Since at={monitor.since} />: {monitor.what}
            </>
          )}
        </li>
      ))}
      {monitor_count > named.length && (
        <li>
          <a href={region ? regionHref(region) : href("/regions")}>
            and {(monitor_count - named.length).toLocaleString()} more
          </a>
        </li>
      )}
    </ul>
  );
}

/** The differences that name a monitor. */
export function MonitorDifferences({ id }: { id: string }): JSX.Element {
  const sentences = useDifferences({ monitor: id }).data?.items.map((difference) => {
    const [own] = difference.monitors;
    return (
      own && (
        <p key={keyOf(difference)} class="difference">
          <Place region={difference.region} />, <Since at={own.since} />: {own.what}.
        </p>
      )
    );
  });
  return <>{sentences}</>;
}
