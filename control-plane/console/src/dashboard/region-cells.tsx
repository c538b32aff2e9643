// A monitor's status by region: one cell per region, or a compact list on narrow screens.
// biome-ignore-all lint/a11y/useSemanticElements: the rows of the list are a CSS grid, and not a table.
import type { JSX } from "preact";
import type { BoardItem, BoardSeat } from "../api/types";
import { shortReasonLabel } from "../monitors/failure-reasons";
import { millis } from "../time";
import { ORDER, STATE, type State, UNCONFIRMED, reasonLabel } from "../words";
import { Badge, Glyph, shownState, toState } from "../parts/glyph";

/** The number of characters that fit on one line of region badges. */
const MAX_BADGE_LINE_CHARS = 36;

interface RegionCellsProps {
  item: BoardItem;
  regions: string[];
  /** The regions that are slower than usual. */
  slowRegions: string[];
}

interface RegionCellProps {
  regionStatus: BoardSeat;
  isSlow: boolean;
  name?: string;
}

const toDisplayedState = (regionStatus: BoardSeat): State =>
  shownState(toState(regionStatus.state), regionStatus.failing_unconfirmed);

/**
 * Whether a region's cell shows the response time. This is true for healthy and slow regions. Other
 * cells show the failure reason, such as an expiring certificate.
 */
const showsResponseTime = (regionStatus: BoardSeat): boolean =>
  toDisplayedState(regionStatus) === "up" ||
  (regionStatus.state === "degraded" && regionStatus.reason === "latency");

const formatHttpStatus = ({ status }: BoardSeat): string | undefined =>
  status ? `HTTP ${status}` : undefined;

function formatCellText({ regionStatus, isSlow, name }: RegionCellProps): string {
  const detail = showsResponseTime(regionStatus)
    ? millis(regionStatus.duration)
    : (formatHttpStatus(regionStatus) ?? shortReasonLabel(regionStatus.reason));
  return [
    name,
    isSlow && toDisplayedState(regionStatus) === "up" && "↑",
    detail || STATE[toDisplayedState(regionStatus)],
  ]
    .filter(Boolean)
    .join(" ");
}

function formatCellTooltip(regionStatus: BoardSeat): string {
  if (regionStatus.failing_unconfirmed) return UNCONFIRMED;
  return regionStatus.awaiting_check
    ? "Not checked since the failure started"
    : reasonLabel(regionStatus.reason);
}

function RegionCell(props: RegionCellProps): JSX.Element {
  const { regionStatus, isSlow, name } = props;
  const state = toDisplayedState(regionStatus);
  const showsSlowdown = isSlow && state === "up";
  const classes = [
    "seat",
    showsSlowdown ? "degraded" : state,
    showsResponseTime(regionStatus) ? "" : "worded",
    regionStatus.awaiting_check ? "awaiting" : "",
  ];

  return (
    <span
      role={name ? undefined : "cell"}
      class={classes.join(" ")}
      title={showsSlowdown ? "slower than usual" : formatCellTooltip(regionStatus)}
    >
      {state !== "up" && <Glyph state={state} label />}
      {formatCellText(props)}
    </span>
  );
}

/** Returns the first region's status if all regions are failing in the same way. */
function findSharedFailure({ seats, enabled }: BoardItem): BoardSeat | null {
  const [first, ...others] = seats.filter((regionStatus) => regionStatus !== null);
  if (!enabled || !first?.reason || showsResponseTime(first) || others.length === 0) return null;

  return others.every(
    (regionStatus) =>
      regionStatus.state === first.state &&
      regionStatus.reason === first.reason &&
      regionStatus.status === first.status,
  )
    ? first
    : null;
}

function AllRegionsBadge({ regionStatus }: { regionStatus: BoardSeat }): JSX.Element {
  const failure = formatHttpStatus(regionStatus) ?? reasonLabel(regionStatus.reason);
  const text = regionStatus.state === "down" ? `${failure} in all regions` : failure;
  return <Badge state={toState(regionStatus.state)}>{text}</Badge>;
}

export function RegionCells({ item, regions, slowRegions }: RegionCellsProps): JSX.Element {
  const sharedFailure = findSharedFailure(item);
  if (sharedFailure) {
    return (
      <span
        role="cell"
        class={`seat all ${sharedFailure.state}`}
        style={{ gridColumn: `span ${regions.length}` }}
      >
        <AllRegionsBadge regionStatus={sharedFailure} />
      </span>
    );
  }

  const cells = regions.map((region, index) => {
    const regionStatus = item.seats[index];
    return regionStatus && item.enabled ? (
      <RegionCell key={region} regionStatus={regionStatus} isSlow={slowRegions.includes(region)} />
    ) : (
      <span role="cell" class="seat none" key={region}>
        {regionStatus ? "" : "–"}
      </span>
    );
  });

  return <>{cells}</>;
}

/**
 * Lists the unhealthy regions, worst first. If every region is healthy, the list shows response
 * times instead.
 */
export function CompactRegionList({ item, regions, slowRegions }: RegionCellsProps): JSX.Element {
  const sharedFailure = findSharedFailure(item);
  if (sharedFailure || !item.enabled) {
    return (
      <span role="cell" class="regions">
        {sharedFailure && <AllRegionsBadge regionStatus={sharedFailure} />}
      </span>
    );
  }

  const cells = regions.flatMap((name, index) =>
    item.seats[index]
      ? { name, regionStatus: item.seats[index], isSlow: slowRegions.includes(name) }
      : [],
  );

  const severityRank = ({ regionStatus }: RegionCellProps): number =>
    ORDER.indexOf(toDisplayedState(regionStatus));

  const unhealthyCells = cells
    .filter(({ regionStatus, isSlow }) => isSlow || toDisplayedState(regionStatus) !== "up")
    .sort((a, b) => severityRank(a) - severityRank(b));
  if (unhealthyCells.length === 0) {
    return (
      <span role="cell" class="regions">
        <span class="seat">{describeHealthyRegions(cells)}</span>
      </span>
    );
  }

  const visibleCells = unhealthyCells.filter(
    (_, index) =>
      index === 0 ||
      unhealthyCells
        .slice(0, index + 1)
        .map(formatCellText)
        .join("").length <= MAX_BADGE_LINE_CHARS,
  );

  const hiddenCount = unhealthyCells.length - visibleCells.length;
  const upCount = cells.filter(
    (cell) => !unhealthyCells.includes(cell) && !cell.regionStatus.awaiting_check,
  ).length;

  return (
    <span role="cell" class="regions">
      {visibleCells.map((cell) => (
        <RegionCell key={cell.name} {...cell} />
      ))}
      <small>
        {[hiddenCount > 0 && `+${hiddenCount} more`, upCount > 0 && `${upCount} up`]
          .filter(Boolean)
          .join(", ")}
      </small>
    </span>
  );
}

/** The number of characters that fit on one line of plain text, without badges. */
const MAX_TEXT_LINE_CHARS = 52;

function describeHealthyRegions(cells: RegionCellProps[]): string {
  const fullText = cells.map(formatCellText).join(" · ");
  if (fullText.length <= MAX_TEXT_LINE_CHARS || cells.length === 1) return fullText;

  const durations = cells.flatMap(({ regionStatus }) => regionStatus.duration ?? []);
  const summary = `Up in ${cells.length} regions`;
  if (durations.length === 0) return summary;
  return `${summary}, ${millis(Math.min(...durations))} to ${millis(Math.max(...durations))}`;
}
