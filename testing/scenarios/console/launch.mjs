// Starts Chromium for a test.
import { existsSync } from "node:fs";

/** It has the same engine without the browser's own windows, and needs less than half of the CPU time. */
const HEADLESS_SHELL = "/usr/bin/chromium-headless-shell";

export function launch(chromium) {
  const executablePath = existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : "/usr/bin/chromium";
  return chromium.launch({ executablePath, args: ["--no-sandbox"] });
}
