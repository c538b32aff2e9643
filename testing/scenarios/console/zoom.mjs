// Zooms a monitor's chart by mouse, touch and keyboard. The list of checks must follow.
import assert from "node:assert/strict";
import { WITHIN } from "./browser.mjs";

/** The list shows when a check started, and a range holds the checks that were due in it. */
const LATE_MS = 1000;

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

const periodOf = (address) =>
  ["from", "to"].map((end) => Number(new URL(address).searchParams.get(end)));

/** `address` has a `from` and a `to`, with checks between them. `page` has a touch screen. */
export async function zoom(page, address) {
  const [first, last] = periodOf(address);
  for (const gesture of [dragMouse, dragFinger, pressKeys]) {
    await page.goto(address);
    const chart = page.getByRole("slider").first();
    await chart.scrollIntoViewIfNeeded(WITHIN);
    await chart.click({ trial: true });
    const { x, y, width } = await chart.boundingBox();
    await gesture(page, x + width * 0.4, x + width * 0.6, y + 20);
    await page.waitForURL((url) => periodOf(url)[1] < last, WITHIN);
    const [from, to] = periodOf(page.url());
    assert.ok(from > first, `${gesture.name} shows ${from} to ${to}`);
    await page.waitForFunction(
      ([earliest, latest]) => {
        const times = [...document.querySelectorAll("[aria-label=Checks] time")].map((time) =>
          Date.parse(time.dateTime),
        );
        return times.length > 0 && times.every((at) => at >= earliest && at <= latest);
      },
      [from - LATE_MS, to + LATE_MS],
      WITHIN,
    );
  }
}
