// Starts Chromium for a test.
import { existsSync } from "node:fs";

/** The headless shell uses the same engine as full Chromium, but less than half the CPU time. */
const HEADLESS_SHELL = "/usr/bin/chromium-headless-shell";

export function launch(chromium) {
  const executablePath = existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : "/usr/bin/chromium";
  return chromium.launch({ executablePath, args: ["--no-sandbox"] });
}
