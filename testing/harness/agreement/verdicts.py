"""Asks each client about each situation, and reports unexplained differences."""

import json
import os
import re
import subprocess
from pathlib import Path

from harness.clock import wait_for

from .situations import GROUPS, Situation, Verdict
from .world import World

REPO_ROOT = Path(__file__).resolve().parents[3]
VERDICTS: dict[str, Verdict] = {"ok": "up", "degraded": "up", "fail": "down"}
QUICK = re.compile(r"revo|private|(servfail|refused|referral)-ok|slow-nxdomain|has no certificate")


def create_monitor(world: World, situation: Situation) -> str:
    http = {"method": "POST", "body": situation.body} if situation.body else {}
    if situation.proxy:
        http["proxy"] = situation.proxy
    monitor = {"name": f"site-{next(world.numbers)}", "target": situation.url, "interval": "24h"}
    return world.installation.api.create("monitors", {**monitor, "http": http})


def ask_agent(world: World, monitor: str) -> tuple[Verdict, str]:
    [result] = world.installation.api.call("POST", f"monitors/{monitor}/check")["items"]
    return VERDICTS.get(result["outcome"], "no data"), result["message"] or ""


def ask_curl(world: World, situation: Situation) -> Verdict:
    command = ["curl", "--disable", "--silent", "--location", "--compressed", "--max-time", "30"]
    command += ["--cookie", "", "--cacert", world.root_file, "--proxy", situation.proxy]
    command += ["--noproxy", "", "--output", os.devnull, "--write-out", "%{http_code}"]
    if situation.body:
        command += ["--data", situation.body]
    if situation.crl_file:
        command += ["--crlfile", situation.crl_file]
    result = subprocess.run([*command, situation.url], capture_output=True, check=False)
    return "up" if result.returncode == 0 and result.stdout.startswith(b"2") else "down"


def ask_chromium(situations: list[Situation]) -> dict[str, Verdict]:
    """Returns the verdicts by URL."""
    urls = [one.url for one in situations if not one.body and not one.proxy]
    output = subprocess.check_output(
        ["node", REPO_ROOT / "testing/scenarios/console/visit.mjs", *urls],
        env=os.environ | {"MODULES": str(REPO_ROOT / "control-plane/console")},
    )
    return dict(zip(urls, json.loads(output), strict=True))


def find_problem(situation: Situation, ours: Verdict, others: list[Verdict]) -> str:
    if ours != situation.expected:
        return f"expected {situation.expected}"
    manual = (REPO_ROOT / "docs/reference/checks.md").read_text()
    row = f"| {situation.difference} | {ours.capitalize()} |"
    if set(others) != {ours} and row not in manual:
        return "the manual doesn't explain this difference"
    return ""


def compare(world: World, is_quick: bool) -> bool:
    """A quick run leaves out Chromium, and the situations that the agent's own tests cover."""
    situations = [one for group in GROUPS for one in group(world)]
    if is_quick:
        situations = [one for one in situations if one.difference or QUICK.search(one.name)]
    browser_verdicts = {} if is_quick else ask_chromium(situations)
    monitors = {one: create_monitor(world, one) for one in situations}

    # An agent downloads a revocation list after the first check that needs it.
    with_lists = [monitors[one] for one in situations if "revo" in one.name]
    for monitor in with_lists:
        ask_agent(world, monitor)
    wait_for("the revocation lists", lambda: ask_agent(world, with_lists[-1])[0] == "down")

    problems = differences = 0
    print(f"{'':40} {'ours':8} {'curl':5} Chromium")
    for situation in situations:
        ours, message = ask_agent(world, monitors[situation])
        others = [ask_curl(world, situation)]
        if not situation.proxy and situation.url in browser_verdicts:
            others.append(browser_verdicts[situation.url])
        problem = find_problem(situation, ours, others)
        problems += bool(problem)
        differences += set(others) != {ours}
        columns = " ".join(f"{verdict:5}" for verdict in others)
        print(f"{situation.name:40} {ours:8} {columns:11} {problem.upper()} {message}", flush=True)
    print(f"{len(situations)} situations, {differences} differences, {problems} problems")
    return not problems
