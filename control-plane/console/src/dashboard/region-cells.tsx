// The regions of a monitor in the list: a cell for each, or one line where the cells have no room.
// biome-ignore-all lint/a11y/useSemanticElements: the rows of the list are a CSS grid, and not a table.
import type { JSX } from "preact";
import type { BoardItem, BoardSeat } from "../api/types";
import { briefReason } from "../monitors/failure-reasons";
import { millis } from "../time";
import { ORDER, STATE, type State, UNCONFIRMED, reason } from "../words";
import { Badge, Glyph, shownState, toState } from "../parts/glyph";

/** One line has room for this many letters of regions and their states. */
const LINE_LETTERS = 36;

interface SeatsProps {
  item: BoardItem;
  regions: string[];
  /** The regions that are slower than usual. */
  slow: string[];
}

interface SeatProps {
  seat: BoardSeat;
  isSlow: boolean;
  name?: string;
}

const seatState = (seat: BoardSeat): State =>
  shownState(toState(seat.state), seat.failing_unconfirmed);

/** A duration says nothing about any other reason, such as an expiring certificate. */
const showsDuration = (seat: BoardSeat): boolean =>
  seatState(seat) === "up" || (seat.state === "degraded" && seat.reason === "latency");

const httpStatus = ({ status }: BoardSeat): string | undefined =>
  status ? `HTTP ${status}` : undefined;

function textOf({ seat, isSlow, name }: SeatProps): string {
  const said = showsDuration(seat)
    ? millis(seat.duration)
    : (httpStatus(seat) ?? briefReason(seat.reason));
  return [name, isSlow && seatState(seat) === "up" && "↑", said || STATE[seatState(seat)]]
    .filter(Boolean)
    .join(" ");
}

function titleOf(seat: BoardSeat): string {
  if (seat.failing_unconfirmed) return UNCONFIRMED;
  return seat.awaiting_check ? "Not checked since the failure started" : reason(seat.reason);
}

function Seat(props: SeatProps): JSX.Element {
  const { seat, isSlow, name } = props;
  const state = seatState(seat);
  const isMarked = isSlow && state === "up";
  return (
    <span
      role={name ? undefined : "cell"}
      class={`seat ${isMarked ? "degraded" : state} ${showsDuration(seat) ? "" : "worded"} ${seat.awaiting_check ? "awaiting" : ""}`}
      title={isMarked ? "slower than usual" : titleOf(seat)}
    >
      {state !== "up" && <Glyph state={state} label />}
      {textOf(props)}
    </span>
  );
}

/** One of the regions, if all have the same trouble. */
function commonTrouble({ seats, enabled }: BoardItem): BoardSeat | null {
  const [first, ...others] = seats.filter((seat) => seat !== null);
  if (!enabled || !first?.reason || showsDuration(first) || others.length === 0) return null;
  return others.every(
    (seat) =>
      seat.state === first.state && seat.reason === first.reason && seat.status === first.status,
  )
    ? first
    : null;
}

const Everywhere = ({ seat }: { seat: BoardSeat }): JSX.Element => (
  <Badge
    state={toState(seat.state)}
  >{`${httpStatus(seat) ?? reason(seat.reason)}${seat.state === "down" ? " in all regions" : ""}`}</Badge>
);

export function Seats({ item, regions, slow }: SeatsProps): JSX.Element {
  const common = commonTrouble(item);
  if (common)
    return (
      <span
        role="cell"
        class={`seat all ${common.state}`}
        style={{ gridColumn: `span ${regions.length}` }}
      >
        <Everywhere seat={common} />
      </span>
    );
  const cells = regions.map((region, place) => {
    const seat = item.seats[place];
    return seat && item.enabled ? (
      <Seat key={region} seat={seat} isSlow={slow.includes(region)} />
    ) : (
      <span role="cell" class="seat none" key={region}>
        {seat ? "" : "–"}
      </span>
    );
  });
  return <>{cells}</>;
}

/** Names the regions that are not well, the worst first. If all are well, it gives their span of durations. */
export function RegionLine({ item, regions, slow }: SeatsProps): JSX.Element {
  const common = commonTrouble(item);
  if (common || !item.enabled)
    return (
      <span role="cell" class="regions">
        {common && <Everywhere seat={common} />}
      </span>
    );
  const all = regions.flatMap((name, place) =>
    item.seats[place] ? { name, seat: item.seats[place], isSlow: slow.includes(name) } : [],
  );
  const gravity = ({ seat }: SeatProps): number => ORDER.indexOf(seatState(seat));
  const unwell = all
    .filter(({ seat, isSlow }) => isSlow || seatState(seat) !== "up")
    .sort((a, b) => gravity(a) - gravity(b));
  if (unwell.length === 0)
    return (
      <span role="cell" class="regions">
        <span class="seat">{allWell(all)}</span>
      </span>
    );
  const shown = unwell.filter(
    (_, place) =>
      place === 0 ||
      unwell
        .slice(0, place + 1)
        .map(textOf)
        .join("").length <= LINE_LETTERS,
  );
  const more = unwell.length - shown.length;
  const up = all.filter((one) => !unwell.includes(one) && !one.seat.awaiting_check).length;
  return (
    <span role="cell" class="regions">
      {shown.map((one) => (
        <Seat key={one.name} {...one} />
      ))}
      <small>
        {[more > 0 && `+${more} more`, up > 0 && `${up} up`].filter(Boolean).join(", ")}
      </small>
    </span>
  );
}

/** Plain text has no badges and no count beside it. */
const PLAIN_LINE_LETTERS = 52;

function allWell(all: SeatProps[]): string {
  const each = all.map(textOf).join(" · ");
  if (each.length <= PLAIN_LINE_LETTERS || all.length === 1) return each;
  const durations = all.flatMap(({ seat }) => seat.duration ?? []);
  return `Up in ${all.length} regions${durations.length > 0 ? `, ${millis(Math.min(...durations))} to ${millis(Math.max(...durations))}` : ""}`;
}
