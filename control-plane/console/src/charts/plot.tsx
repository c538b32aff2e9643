// The frame of a chart of durations over time: axes, a pointer, and zooming by mouse, touch and keyboard.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import { type Period, around, between } from "./time-range";
import { SIZE, type Scale } from "./scale";
import { exactMillis } from "../time";
import { Axis } from "../parts/axis";
import { showRange } from "./range-picker";

/** A shorter drag is a click or a tap. */
const SHORTEST_DRAG_PX = 12;
/** Page Up and Page Down move the pointer by this share of the chart. */
const PAGE = 0.1;

interface PlotProps {
  label: string;
  scale: Scale;
  /** The step under the pointer. */
  pointed: number | null;
  point: (step: number | null) => void;
  /** The values at the pointer, for screen readers. */
  reading: string;
  children: ComponentChildren;
}

export function Plot({ label, scale, pointed, point, reading, children }: PlotProps): JSX.Element {
  /** The step at which a selection began, and the pointer's position then. */
  const [anchor, setAnchor] = useState<{ step: number; px: number } | null>(null);
  const last = scale.steps - 1;
  const within = (step: number): number => Math.max(0, Math.min(last, Math.floor(step)));
  const time = (step: number): number => scale.from + step * scale.stepMs;
  const stepAt = (event: PointerEvent): number => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    return within(((event.clientX - box.left) / box.width) * scale.steps);
  };
  const clear = (): void => {
    setAnchor(null);
    point(null);
  };
  const show = (period: Period): void => {
    clear();
    showRange(period);
  };
  const select = (one: number, other: number): void =>
    show(between(time(Math.min(one, other)), time(Math.max(one, other) + 1), now()));
  const press = (event: PointerEvent): void => {
    if (event.button !== 0) return;
    (event.currentTarget as Element).setPointerCapture(event.pointerId);
    setAnchor({ step: stepAt(event), px: event.clientX });
    point(stepAt(event));
  };
  const release = (event: PointerEvent): void => {
    if (anchor && Math.abs(event.clientX - anchor.px) >= SHORTEST_DRAG_PX)
      select(anchor.step, stepAt(event));
    else setAnchor(null);
  };
  const type = (event: KeyboardEvent): void => {
    const at = pointed ?? last;
    const page = Math.ceil(scale.steps * PAGE);
    const moved = {
      ArrowLeft: at - 1,
      ArrowRight: at + 1,
      PageDown: at - page,
      PageUp: at + page,
      Home: 0,
      End: last,
    }[event.key];
    const factor =
      event.ctrlKey || event.metaKey ? undefined : { "+": 0.5, "=": 0.5, "-": 2 }[event.key];
    if (moved !== undefined) {
      setAnchor(event.shiftKey ? (anchor ?? { step: at, px: 0 }) : null);
      point(within(moved));
    } else if (factor)
      show(
        around(
          pointed === null ? (scale.from + scale.to) / 2 : time(at + 0.5),
          (scale.to - scale.from) * factor,
          now(),
        ),
      );
    else if (event.key === "Enter") select(anchor?.step ?? at, at);
    else if (event.key === "Escape") clear();
    else return;
    event.preventDefault();
  };
  const { values } = scale;
  const width = SIZE / scale.steps;
  return (
    <div class="plot">
      <div class="values" aria-hidden="true">
        {values.map((ms) => (
          <span key={ms} style={{ top: `${(scale.y(ms) / SIZE) * 100}%` }}>
            {exactMillis(ms).replace(/\.0+ |(\.\d*?[1-9])0+ /, "$1 ")}
          </span>
        ))}
      </div>
      <div
        class="drawing"
        role="slider"
        tabIndex={0}
        aria-label={label}
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={pointed ?? last}
        aria-valuetext={reading}
        onPointerDown={press}
        onPointerMove={(event) => point(stepAt(event))}
        onPointerUp={release}
        onPointerCancel={clear}
        onPointerLeave={(event) => event.pointerType === "mouse" && clear()}
        onKeyDown={type}
      >
        <svg viewBox={`0 0 ${SIZE} ${SIZE}`} preserveAspectRatio="none" aria-hidden="true">
          <path class="rules" d={values.map((ms) => `M0 ${scale.y(ms)}H${SIZE}`).join("")} />
          {children}
          {anchor && pointed !== null && (
            <rect
              class="zone"
              x={Math.min(anchor.step, pointed) * width}
              width={(Math.abs(anchor.step - pointed) + 1) * width}
              height={SIZE}
            />
          )}
          {pointed !== null && <path class="pointer" d={`M${(pointed + 0.5) * width} 0V${SIZE}`} />}
        </svg>
      </div>
      <Axis from={scale.from} to={scale.to} />
    </div>
  );
}
