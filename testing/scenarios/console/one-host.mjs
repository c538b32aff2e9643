// Test helpers for a single-host installation. They start and stop the agent, and run the commands
// that the console suggests.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, openSync, readFileSync, watch, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const { DATA_DIR, CONTROL_PLANE_PID, HYPERVERGE_TEST_BIN_DIR } = process.env;
const LOG_DIR = join(DATA_DIR, "../logs");
const AGENT_BINARY = join(HYPERVERGE_TEST_BIN_DIR, "hyperverge-agent");
const AGENT_CONFIG = join(DATA_DIR, "agent.toml");
let agent;
process.on("exit", () => agent?.kill());

/** Waits until the file exists and contains `expectedText`, and returns its contents. */
async function waitForFile(file, expectedText = "") {
  const watcher = watch(dirname(file));
  const isReady = () => existsSync(file) && readFileSync(file, "utf8").includes(expectedText);
  while (!isReady()) await once(watcher, "change", { signal: AbortSignal.timeout(30_000) });
  watcher.close();
  return readFileSync(file, "utf8").trim();
}

export const readSetupFile = (name) => waitForFile(join(DATA_DIR, "one-host", name));

const runAgentCommand = (...args) =>
  execFileSync(AGENT_BINARY, [...args, "--config", AGENT_CONFIG], { stdio: "pipe" });

async function runAgent() {
  const log = join(LOG_DIR, "agent-local.log");
  const output = openSync(log, "w");
  agent = spawn(AGENT_BINARY, ["run", "--config", AGENT_CONFIG], {
    stdio: ["ignore", output, output],
  });
  await waitForFile(log, "session established");
}

/** Enrols and starts the agent. The agent blocks private addresses, as it does by default. */
export async function startAgent() {
  writeFileSync(
    AGENT_CONFIG,
    `state_dir = ${JSON.stringify(join(DATA_DIR, "agent"))}\n[server]\nlisten = "127.0.0.1:0"\n`,
  );
  runAgentCommand("enroll", await readSetupFile("agent-token"));
  await runAgent();
}

export async function stopAgent() {
  agent.kill();
  await once(agent, "exit");
}

/**
 * Runs a command that was copied from the console. The `sudo` and `systemctl` parts are emulated.
 */
export async function runOnAgentHost(command) {
  const [, args] =
    /^sudo hyperverge-agent (.+) && sudo systemctl restart hyperverge-agent$/.exec(command) ??
    assert.fail(command);
  runAgentCommand(...args.split(" "));
  await stopAgent();
  await runAgent();
}

/** Replaces the `allow` line under `[egress]`, and reloads the control plane. */
export async function setEgressAllowlist(line) {
  const file = join(DATA_DIR, "control-plane.toml");
  writeFileSync(file, readFileSync(file, "utf8").replace("allow = []", line));
  process.kill(Number(CONTROL_PLANE_PID), "SIGHUP");
  await waitForFile(join(LOG_DIR, "control-plane.log"), "configuration reloaded");
}
