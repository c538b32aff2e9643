"""Runs the operators' k6 script against an installation whose agents check all its monitors."""

import json
import os
import subprocess
from pathlib import Path

from harness.clock import Broken, sleep, wait_for
from harness.limits import REGIONS, START_DEADLINE

from .database import number
from .large import large_installation
from .storm import furnish, is_at_rest, targets

SCRIPT = Path(__file__).parents[4] / "deploy" / "k6" / "api.js"
GOAL_MS = 50
DURATION = "http_req_duration"
# The exit status of k6 after a complete run that missed a threshold.
THRESHOLD_MISSED = 99


def run(programs: Path, postgres: str | None, count: int, interval: int) -> list[str]:
    """Returns the goals that it missed."""
    with large_installation(programs, postgres, REGIONS) as site, targets(site) as addresses:
        furnish(site, addresses, count, interval)
        sleep(interval)
        checked = "SELECT count(DISTINCT series) FROM checks"
        wait_for(
            "results of all regions",
            lambda: number(site, checked) >= count * len(REGIONS),
            START_DEADLINE,
        )
        wait_for("the first records", lambda: is_at_rest(site), START_DEADLINE)
        token = site.api.call("POST", "api-tokens", {"name": "k6", "role": "viewer"})["token"]
        summary = site.folder / "k6.json"
        environment = {"PATH": os.environ["PATH"], "HOME": str(site.folder)}
        environment |= {"HYPERVERGE_URL": f"http://{site.api.address}", "HYPERVERGE_TOKEN": token}
        command = [
            "k6",
            "run",
            "--quiet",
            "--no-usage-report",
            "--address=",
            f"--summary-export={summary}",
            str(SCRIPT),
        ]
        status = subprocess.run(
            command, check=False, env=environment, stdout=subprocess.DEVNULL
        ).returncode
        if status not in (0, THRESHOLD_MISSED):
            raise Broken(f"k6 ended with status {status}")
        site.require_alive()
        metrics = json.loads(summary.read_text())["metrics"]
    prefix = f"{DURATION}{{name:"
    pages = {
        name.removeprefix(prefix)[:-1]: times
        for name, times in sorted(metrics.items())
        if name.startswith(prefix)
    }
    for page, times in (
        pages | {f"all {metrics['http_reqs']['count']} requests": metrics[DURATION]}
    ).items():
        print(
            f"{page}: median {times['med']:.1f} ms, p95 {times['p(95)']:.1f} ms, slowest {times['max']:.0f} ms"
        )
    goals = {
        "no request fails": metrics["http_req_failed"]["value"] == 0,
        f"p95 is under {GOAL_MS} ms": metrics[DURATION]["p(95)"] < GOAL_MS,
    }
    return [goal for goal, holds in goals.items() if not holds]
