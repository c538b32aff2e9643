"""Measures the console's load time, scrolling and idle cost with many monitors in five regions."""

import argparse
import json
import os
import subprocess
from pathlib import Path

from harness.api import OWNER_CREDENTIALS
from harness.benchmarks.concurrent_requests import (
    Request,
    send_all,
    start_target,
    wait_for_assignments,
)
from harness.installation import Installation, new_installation

ROOT = Path(__file__).resolve().parents[3]
REGIONS = ("ap-south", "ap-tokyo", "eu-north", "eu-west", "us-east")
TEAM_COUNT = 20


def create_monitors(installation: Installation, count: int, connections: int) -> None:
    target = start_target(installation)
    requests: list[Request] = []
    for number in range(count):
        monitor = {
            "name": f"service-{number:05}",
            "target": f"{target}/{number}",
            "interval": "10m",
            "labels": {"team": f"team-{number % TEAM_COUNT}"},
        }
        requests.append(("POST", "monitors", monitor))
    send_all(installation.api, requests, connections)
    wait_for_assignments(installation, count)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the directory of the binaries")
    parser.add_argument("--monitors", type=int, required=True)
    parser.add_argument("--connections", type=int, required=True)
    options = parser.parse_args()

    with new_installation(options.programs, settings={}) as installation:
        installation.connect_agents(REGIONS)
        create_monitors(installation, options.monitors, options.connections)
        environment = {
            **os.environ,
            "BASE": f"http://{installation.address}",
            "EMAIL": OWNER_CREDENTIALS["email"],
            "PASSWORD": OWNER_CREDENTIALS["password"],
            "MODULES": str(ROOT / "control-plane/console"),
        }
        script = ROOT / "testing/scenarios/console/speed.mjs"
        measurements = json.loads(subprocess.check_output(["node", script], env=environment))

    print(f"| with {options.monitors} monitors in {len(REGIONS)} regions | |\n|---|---|")
    for name, value in measurements.items():
        print(f"| {name} | {value} |")


if __name__ == "__main__":
    main()
