// The shell of a one-host installation: its agent, and the lines that the console shows.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, openSync, readFileSync, watch, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const { DATA_DIR, CONTROL_PLANE_PID, HYPERVERGE_TEST_BIN_DIR } = process.env;
const LOGS = join(DATA_DIR, "../logs");
const AGENT = join(HYPERVERGE_TEST_BIN_DIR, "hyperverge-agent");
const AGENT_CONFIG = join(DATA_DIR, "agent.toml");
let agent;
process.on("exit", () => agent?.kill());

/** Waits until the file exists and has these words, and returns its text. */
async function textOf(file, words = "") {
  const watcher = watch(dirname(file));
  const isThere = () => existsSync(file) && readFileSync(file, "utf8").includes(words);
  while (!isThere()) await once(watcher, "change", { signal: AbortSignal.timeout(30_000) });
  watcher.close();
  return readFileSync(file, "utf8").trim();
}

export const written = (name) => textOf(join(DATA_DIR, "one-host", name));

const command = (...words) =>
  execFileSync(AGENT, [...words, "--config", AGENT_CONFIG], { stdio: "pipe" });

async function runAgent() {
  const log = join(LOGS, "agent-local.log");
  const output = openSync(log, "w");
  agent = spawn(AGENT, ["run", "--config", AGENT_CONFIG], { stdio: ["ignore", output, output] });
  await textOf(log, "session established");
}

/** It may reach no private address yet. */
export async function startAgent() {
  writeFileSync(
    AGENT_CONFIG,
    `state_dir = ${JSON.stringify(join(DATA_DIR, "agent"))}\n[server]\nlisten = "127.0.0.1:0"\n`,
  );
  command("enroll", await written("agent-token"));
  await runAgent();
}

export async function stopAgent() {
  agent.kill();
  await once(agent, "exit");
}

/** Does what the line says, without sudo and systemd. */
export async function runOnAgentHost(line) {
  const [, words] =
    /^sudo hyperverge-agent (.+) && sudo systemctl restart hyperverge-agent$/.exec(line) ??
    assert.fail(line);
  command(...words.split(" "));
  await stopAgent();
  await runAgent();
}

/** Puts the line under `[egress]`, and reloads the control plane. */
export async function setOnControlPlane(line) {
  const file = join(DATA_DIR, "control-plane.toml");
  writeFileSync(file, readFileSync(file, "utf8").replace("allow = []", line));
  process.kill(Number(CONTROL_PLANE_PID), "SIGHUP");
  await textOf(join(LOGS, "control-plane.log"), "configuration reloaded");
}
