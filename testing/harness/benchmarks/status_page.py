"""Measures how many status page requests one core serves, and fails below 2,000 per second."""

import argparse
import os
import re
import subprocess
import sys
from pathlib import Path

from harness.api import Api
from harness.installation import new_installation

COMPONENT_COUNT = 20
POST_COUNT = 50
MIN_REQUESTS_PER_SECOND = 2_000


def create_page(api: Api) -> None:
    components = [{"name": f"Part {number}"} for number in range(COMPONENT_COUNT)]
    groups = [{"name": "Everything", "parts": components}]
    api.create(
        "status-pages", {"name": "acme", "title": "Acme", "published": True, "groups": groups}
    )
    updates = [{"state": "over", "text": "It works again. " * 10}]
    for number in range(POST_COUNT):
        api.create(
            "status-posts",
            {"page": "acme", "kind": "incident", "title": f"Incident {number}", "updates": updates},
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the directory of the binaries")
    parser.add_argument("--seconds", type=int, default=20, help="how long to send requests")
    options = parser.parse_args()

    # Child processes inherit the affinity, so the control plane and wrk never share a core.
    server_core, *client_cores = sorted(os.sched_getaffinity(0))
    os.sched_setaffinity(0, {server_core})
    with new_installation(options.programs, settings={}) as installation:
        os.sched_setaffinity(0, client_cores)
        create_page(installation.api)
        command = ["wrk", "--threads=1", "--connections=64", f"--duration={options.seconds}"]
        command += ["--latency", "--header=Accept-Encoding: gzip"]
        output = subprocess.check_output(
            [*command, f"http://{installation.address}/status/acme"], text=True
        )

    rate = re.search(r"Requests/sec:\s+([\d.]+)", output)
    p99 = re.search(r"99%\s+(\S+)", output)
    if "Non-2xx" in output or not rate or not p99:
        sys.exit(f"requests failed:\n{output}")
    requests_per_second = float(rate[1])
    print(f"{requests_per_second:.0f} requests/s from one core, p99 {p99[1]}")
    if requests_per_second < MIN_REQUESTS_PER_SECOND:
        sys.exit(f"the goal is {MIN_REQUESTS_PER_SECOND} requests/s")


if __name__ == "__main__":
    main()
