// A monitor's status by region: one cell per region, or a compact list on narrow screens.
// biome-ignore-all lint/a11y/useSemanticElements: the rows of the list are a CSS grid, and not a table.
import type { JSX } from "preact";
import type { BoardItem, BoardSeat } from "../api/types";
import { shortReasonLabel } from "../monitors/failure-reasons";
import { millis } from "../time";
import { ORDER, STATE, type State, UNCONFIRMED, reasonLabel } from "../words";
import { Badge, Glyph, shownState, toState } from "../parts/glyph";

/** The number of characters that fit on one line of region badges. */
const MAX_BADGE_LINE_LENGTH = 36;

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

const displayState = (regionStatus: BoardSeat): State =>
  shownState(toState(regionStatus.state), regionStatus.failing_unconfirmed);

/** For other problems, such as an expiring certificate, the reason is more useful than the time. */
const showsDuration = (regionStatus: BoardSeat): boolean =>
  displayState(regionStatus) === "up" ||
  (regionStatus.state === "degraded" && regionStatus.reason === "latency");

const httpStatus = ({ status }: BoardSeat): string | undefined =>
  status ? `HTTP ${status}` : undefined;

function cellText({ regionStatus, isSlow, name }: RegionCellProps): string {
  const detail = showsDuration(regionStatus)
    ? millis(regionStatus.duration)
    : (httpStatus(regionStatus) ?? shortReasonLabel(regionStatus.reason));
  return [
    name,
    isSlow && displayState(regionStatus) === "up" && "↑",
    detail || STATE[displayState(regionStatus)],
  ]
    .filter(Boolean)
    .join(" ");
}

function cellTooltip(regionStatus: BoardSeat): string {
  if (regionStatus.failing_unconfirmed) return UNCONFIRMED;
  return regionStatus.awaiting_check
    ? "Not checked since the failure started"
    : reasonLabel(regionStatus.reason);
}

function RegionCell(props: RegionCellProps): JSX.Element {
  const { regionStatus, isSlow, name } = props;
  const state = displayState(regionStatus);
  const showsSlowdown = isSlow && state === "up";
  const classes = [
    "seat",
    showsSlowdown ? "degraded" : state,
    showsDuration(regionStatus) ? "" : "worded",
    regionStatus.awaiting_check ? "awaiting" : "",
  ];

  return (
    <span
      role={name ? undefined : "cell"}
      class={classes.join(" ")}
      title={showsSlowdown ? "slower than usual" : cellTooltip(regionStatus)}
    >
      {state !== "up" && <Glyph state={state} label />}
      {cellText(props)}
    </span>
  );
}

/** Returns the first region's status if all regions are failing in the same way. */
function findSharedFailure({ seats, enabled }: BoardItem): BoardSeat | null {
  const [first, ...others] = seats.filter((regionStatus) => regionStatus !== null);
  if (!enabled || !first?.reason || showsDuration(first) || others.length === 0) return null;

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
  const failure = httpStatus(regionStatus) ?? reasonLabel(regionStatus.reason);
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

/** Lists unhealthy regions, worst first. If all regions are healthy, shows their response times. */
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
    ORDER.indexOf(displayState(regionStatus));

  const unhealthyCells = cells
    .filter(({ regionStatus, isSlow }) => isSlow || displayState(regionStatus) !== "up")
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
        .map(cellText)
        .join("").length <= MAX_BADGE_LINE_LENGTH,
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
const MAX_TEXT_LINE_LENGTH = 52;

function describeHealthyRegions(cells: RegionCellProps[]): string {
  const fullText = cells.map(cellText).join(" · ");
  if (fullText.length <= MAX_TEXT_LINE_LENGTH || cells.length === 1) return fullText;

  const durations = cells.flatMap(({ regionStatus }) => regionStatus.duration ?? []);
  const summary = `Up in ${cells.length} regions`;
  if (durations.length === 0) return summary;
  return `${summary}, ${millis(Math.min(...durations))} to ${millis(Math.max(...durations))}`;
}
