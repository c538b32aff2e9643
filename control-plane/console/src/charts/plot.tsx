// A time series chart with axes, a cursor, and zooming by mouse, touch or keyboard.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import { type Period, periodAround, periodBetween } from "./time-range";
import { VIEWBOX_SIZE, type Scale } from "./scale";
import { exactMillis } from "../time";
import { Axis } from "../parts/axis";
import { setTimeRange } from "./range-picker";

/** A drag shorter than this is treated as a click, and doesn't zoom the chart. */
const MIN_DRAG_PX = 12;
/** Page Up and Page Down move the cursor by this fraction of the chart's width. */
const PAGE_KEY_JUMP_FRACTION = 0.1;

interface PlotProps {
  label: string;
  scale: Scale;
  /** The index of the interval under the cursor. */
  activeStep: number | null;
  setActiveStep: (step: number | null) => void;
  /** The values at the pointer, for screen readers. */
  valueText: string;
  children: ComponentChildren;
}

export function Plot({
  label,
  scale,
  activeStep,
  setActiveStep,
  valueText,
  children,
}: PlotProps): JSX.Element {
  /** Where the current selection started, as an interval index and a screen position. */
  const [selectionStart, setSelectionStart] = useState<{ step: number; px: number } | null>(null);
  const lastStep = scale.steps - 1;
  const clampStep = (step: number): number => Math.max(0, Math.min(lastStep, Math.floor(step)));
  const stepToTimestamp = (step: number): number => scale.from + step * scale.stepMs;

  const stepAtPointer = (event: PointerEvent): number => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    return clampStep(((event.clientX - box.left) / box.width) * scale.steps);
  };

  const clearSelection = (): void => {
    setSelectionStart(null);
    setActiveStep(null);
  };

  const zoomTo = (period: Period): void => {
    clearSelection();
    setTimeRange(period);
  };

  const zoomToSteps = (startStep: number, endStep: number): void =>
    zoomTo(
      periodBetween(
        stepToTimestamp(Math.min(startStep, endStep)),
        stepToTimestamp(Math.max(startStep, endStep) + 1),
        now(),
      ),
    );

  const handlePointerDown = (event: PointerEvent): void => {
    if (event.button !== 0) return;
    (event.currentTarget as Element).setPointerCapture(event.pointerId);
    setSelectionStart({ step: stepAtPointer(event), px: event.clientX });
    setActiveStep(stepAtPointer(event));
  };

  const handlePointerUp = (event: PointerEvent): void => {
    if (selectionStart && Math.abs(event.clientX - selectionStart.px) >= MIN_DRAG_PX) {
      zoomToSteps(selectionStart.step, stepAtPointer(event));
    } else {
      setSelectionStart(null);
    }
  };

  const handleKeyDown = (event: KeyboardEvent): void => {
    const currentStep = activeStep ?? lastStep;
    const pageSteps = Math.ceil(scale.steps * PAGE_KEY_JUMP_FRACTION);
    const targetStep = {
      ArrowLeft: currentStep - 1,
      ArrowRight: currentStep + 1,
      PageDown: currentStep - pageSteps,
      PageUp: currentStep + pageSteps,
      Home: 0,
      End: lastStep,
    }[event.key];

    const zoomFactor =
      event.ctrlKey || event.metaKey ? undefined : { "+": 0.5, "=": 0.5, "-": 2 }[event.key];
    if (targetStep !== undefined) {
      setSelectionStart(event.shiftKey ? (selectionStart ?? { step: currentStep, px: 0 }) : null);
      setActiveStep(clampStep(targetStep));
    } else if (zoomFactor) {
      zoomTo(
        periodAround(
          activeStep === null ? (scale.from + scale.to) / 2 : stepToTimestamp(currentStep + 0.5),
          (scale.to - scale.from) * zoomFactor,
          now(),
        ),
      );
    } else if (event.key === "Enter") {
      zoomToSteps(selectionStart?.step ?? currentStep, currentStep);
    } else if (event.key === "Escape") {
      clearSelection();
    } else {
      return;
    }

    event.preventDefault();
  };

  const { yTicks } = scale;
  const stepWidth = VIEWBOX_SIZE / scale.steps;

  return (
    <div class="plot">
      <div class="values" aria-hidden="true">
        {yTicks.map((ms) => (
          <span key={ms} style={{ top: `${(scale.y(ms) / VIEWBOX_SIZE) * 100}%` }}>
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
        aria-valuemax={lastStep}
        aria-valuenow={activeStep ?? lastStep}
        aria-valuetext={valueText}
        onPointerDown={handlePointerDown}
        onPointerMove={(event) => setActiveStep(stepAtPointer(event))}
        onPointerUp={handlePointerUp}
        onPointerCancel={clearSelection}
        onPointerLeave={(event) => event.pointerType === "mouse" && clearSelection()}
        onKeyDown={handleKeyDown}
      >
        <svg
          viewBox={`0 0 ${VIEWBOX_SIZE} ${VIEWBOX_SIZE}`}
          preserveAspectRatio="none"
          aria-hidden="true"
        >
          <path
            class="rules"
            d={yTicks.map((ms) => `M0 ${scale.y(ms)}H${VIEWBOX_SIZE}`).join("")}
          />
          {children}
          {selectionStart && activeStep !== null && (
            <rect
              class="zone"
              x={Math.min(selectionStart.step, activeStep) * stepWidth}
              width={(Math.abs(selectionStart.step - activeStep) + 1) * stepWidth}
              height={VIEWBOX_SIZE}
            />
          )}
          {activeStep !== null && (
            <path class="pointer" d={`M${(activeStep + 0.5) * stepWidth} 0V${VIEWBOX_SIZE}`} />
          )}
        </svg>
      </div>
      <Axis from={scale.from} to={scale.to} />
    </div>
  );
}
