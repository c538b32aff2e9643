// Lists current differences between regions, such as a region that is slow or failing.
import { Gauge } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { firstPage, live, titleOf } from "../api/board";
import { now } from "../api/client";
import { type Loaded, useLoad } from "../api/load";
import type { PageRegionDifference, RegionDifference } from "../api/types";
import { formatError } from "../errors";
import { href, monitorHref, regionHref } from "../routes";
import { fullWithSeconds, plural, stamp } from "../time";
import { Glyph } from "../parts/glyph";
import { differenceSeverity } from "./difference-states";
import { isOutlier } from "./gaps";

const REFRESH_SECONDS = 5;
const MAX_PAGE_SIZE = 200;
/** The number of monitors listed for each difference in the compact view. */
const MAX_MONITOR_NAMES = 5;
const DEFAULT_MAX_DIFFERENCES_SHOWN = 6;

export const useDifferences = (
  filters: { region?: string; monitor?: string; label?: string } = {},
): Loaded<PageRegionDifference> =>
  useLoad("/region-differences", { query: { ...filters, limit: MAX_PAGE_SIZE } }, REFRESH_SECONDS);

const differenceKey = ({ region, kind, cause, what }: RegionDifference): string =>
  `${region} ${kind} ${cause ?? what}`;

interface SinceTimeProps {
  timestamp: string;
  /**
   * If true, the text says "since at least". This is for regions that are consistently slow. Their
   * timestamp is the time of the oldest check in the baseline, so the slowness may have begun
   * earlier.
   */
  mayBeEarlier?: boolean;
}

export const SinceTime = ({ timestamp, mayBeEarlier }: SinceTimeProps): JSX.Element => (
  <>
    {mayBeEarlier ? "since at least " : "since "}
    <time dateTime={timestamp} title={fullWithSeconds(timestamp)}>
      {stamp(timestamp, now())}
    </time>
  </>
);

const RegionNameLink = ({
  difference: { region, kind },
}: {
  difference: RegionDifference;
}): JSX.Element => (
  <a href={region ? regionHref(region) : href("/regions")}>
    <b>{region ?? (kind === "mismatch" ? "Mismatch" : "All regions")}</b>
  </a>
);

const describeOtherRegions = ({ kind, monitor_count, elsewhere }: RegionDifference): string =>
  (kind === "slow" || kind === "outlier") && monitor_count > 1
    ? `${elsewhere} Response times shown are for a typical monitor.`
    : elsewhere;

interface DifferenceListProps {
  loaded: Loaded<PageRegionDifference>;
  /** Differences beyond this limit are hidden behind a "Show more" button. */
  maxVisible?: number;
  /** If true, every affected monitor is listed with its own problem description. */
  isDetailed?: boolean;
}

export function DifferenceList({
  loaded: { data, error },
  maxVisible = DEFAULT_MAX_DIFFERENCES_SHOWN,
  isDetailed,
}: DifferenceListProps): JSX.Element | null {
  const [isExpanded, setExpanded] = useState(false);
  if (error) {
    return (
      <p class="nothing refused" role="alert">
        The differences between regions could not be loaded. {formatError(error)}
      </p>
    );
  }
  if (!data || data.items.length === 0) return null;

  const hiddenCount = isExpanded ? 0 : data.items.length - maxVisible;
  const board = live.value ?? firstPage.value;

  return (
    <ul class="differences" aria-label="Differences between regions">
      {data.items.slice(0, isExpanded ? undefined : maxVisible).map((difference) => (
        <li
          key={differenceKey(difference)}
          class={isOutlier(difference) ? "outlier" : differenceSeverity(difference, board)}
        >
          {isOutlier(difference) ? (
            <Gauge role="img" aria-label="Outlier" />
          ) : (
            <Glyph state={differenceSeverity(difference, board)} />
          )}
          <div>
            <p>
              <RegionNameLink difference={difference} />: {difference.what}{" "}
              <SinceTime timestamp={difference.since} mayBeEarlier={isOutlier(difference)} />,
              affecting {plural(difference.monitor_count, "monitor")}.{" "}
              <small>{describeOtherRegions(difference)}</small>
            </p>
            <AffectedMonitors
              difference={difference}
              isDetailed={isDetailed || difference.monitor_count === 1}
            />
          </div>
        </li>
      ))}
      {hiddenCount > 0 && (
        <li>
          <button type="button" class="link" onClick={() => setExpanded(true)}>
            Show {plural(hiddenCount, "more difference")}
          </button>
        </li>
      )}
      {hiddenCount <= 0 && data.next_cursor && (
        <li>Only the first {MAX_PAGE_SIZE} differences are shown. Open a region to see its own.</li>
      )}
    </ul>
  );
}

interface AffectedMonitorsProps {
  difference: RegionDifference;
  isDetailed: boolean;
}

function AffectedMonitors({ difference, isDetailed }: AffectedMonitorsProps): JSX.Element {
  const { region, monitors, monitor_count, what } = difference;
  const visibleMonitors = isDetailed ? monitors : monitors.slice(0, MAX_MONITOR_NAMES);

  return (
    <ul class={isDetailed ? "facts detailed" : "facts"}>
      {visibleMonitors.map((monitor) => (
        <li key={monitor.id}>
          <a href={monitorHref(monitor.id, { focus: region })}>
            {titleOf(monitor.id, monitor.name)}
          </a>
          {isDetailed && (monitor.what !== what || monitor_count > 1) && (
            <>
              , <SinceTime timestamp={monitor.since} mayBeEarlier={isOutlier(difference)} />:{" "}
              {monitor.what}
            </>
          )}
        </li>
      ))}
      {monitor_count > visibleMonitors.length && (
        <li>
          <a href={region ? regionHref(region) : href("/regions")}>
            and {(monitor_count - visibleMonitors.length).toLocaleString()} more
          </a>
        </li>
      )}
    </ul>
  );
}

/** Lists the regional differences that affect one monitor. */
export function MonitorDifferences({ id }: { id: string }): JSX.Element {
  const sentences = useDifferences({ monitor: id }).data?.items.map((difference) => {
    const [monitor] = difference.monitors;
    return (
      monitor && (
        <p key={differenceKey(difference)} class="difference">
          <RegionNameLink difference={difference} />,{" "}
          <SinceTime timestamp={monitor.since} mayBeEarlier={isOutlier(difference)} />:{" "}
          {monitor.what}.
        </p>
      )
    );
  });
  return <>{sentences}</>;
}
