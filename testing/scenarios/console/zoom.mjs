// Tests that zooming a chart by mouse, touch or keyboard also filters the list of check results.
import assert from "node:assert/strict";
import { WAIT_OPTIONS } from "./browser.mjs";

/**
 * The API filters checks by their scheduled time, but the list shows their actual start time. A
 * displayed time can therefore be outside the range by this much.
 */
const CHECK_START_TOLERANCE_MS = 1000;

async function dragMouse(page, from, to, y) {
  await page.mouse.move(from, y);
  await page.mouse.down();
  await page.mouse.move(to, y, { steps: 3 });
  await page.mouse.up();
}

async function dragFinger(page, from, to, y) {
  const session = await page.context().newCDPSession(page);
  for (const [type, x] of [
    ["touchStart", from],
    ["touchMove", (from + to) / 2],
    ["touchMove", to],
    ["touchEnd"],
  ]) {
    await session.send("Input.dispatchTouchEvent", { type, touchPoints: x ? [{ x, y }] : [] });
  }
}

async function pressKeys(page) {
  await page.getByRole("slider").first().focus();
  for (const key of ["End", "PageDown", "PageDown", "Shift+PageDown", "Enter"])
    await page.keyboard.press(key);
}

const timeRangeFromUrl = (url) =>
  ["from", "to"].map((parameter) => Number(new URL(url).searchParams.get(parameter)));

/** `monitorUrl` must select a time range that contains checks, and `page` must support touch. */
export async function checkChartZoom(page, monitorUrl) {
  const [initialFrom, initialTo] = timeRangeFromUrl(monitorUrl);
  for (const gesture of [dragMouse, dragFinger, pressKeys]) {
    await page.goto(monitorUrl);
    const chart = page.getByRole("slider").first();
    await chart.scrollIntoViewIfNeeded(WAIT_OPTIONS);
    await chart.click({ trial: true });
    const { x, y, width } = await chart.boundingBox();
    await gesture(page, x + width * 0.4, x + width * 0.6, y + 20);
    await page.waitForURL((url) => timeRangeFromUrl(url)[1] < initialTo, WAIT_OPTIONS);
    const [from, to] = timeRangeFromUrl(page.url());
    assert.ok(from > initialFrom, `${gesture.name} shows ${from} to ${to}`);
    await page.waitForFunction(
      ([earliest, latest]) => {
        const times = [...document.querySelectorAll("[aria-label=Checks] time")].map((time) =>
          Date.parse(time.dateTime),
        );
        return times.length > 0 && times.every((at) => at >= earliest && at <= latest);
      },
      [from - CHECK_START_TOLERANCE_MS, to + CHECK_START_TOLERANCE_MS],
      WAIT_OPTIONS,
    );
  }
}
