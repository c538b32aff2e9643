"""Runs deploy/k6/api.js against an installation while its agents run checks."""

import json
import os
import subprocess
from pathlib import Path

from harness.clock import HarnessError, sleep, wait_for
from harness.limits import REGIONS, START_TIMEOUT

from .database import query_int
from .large_installation import large_installation
from .storm import is_steady_state, serve_nginx_targets, start_workload

K6_SCRIPT = Path(__file__).parents[4] / "deploy" / "k6" / "api.js"
MAX_P95_RESPONSE_MS = 50
DURATION_METRIC = "http_req_duration"
# k6 exits with this status if the run finished but missed a threshold.
K6_THRESHOLD_MISSED_EXIT_CODE = 99


def run(bin_dir: Path, postgres_url: str | None, monitor_count: int, interval: int) -> list[str]:
    """Runs the benchmark, and returns a description of each missed goal."""
    with (
        large_installation(bin_dir, postgres_url, REGIONS) as installation,
        serve_nginx_targets(installation) as addresses,
    ):
        start_workload(installation, addresses, monitor_count, interval)
        sleep(interval)
        count_series_sql = "SELECT count(DISTINCT series) FROM checks"
        wait_for(
            "results of all regions",
            lambda: query_int(installation, count_series_sql) >= monitor_count * len(REGIONS),
            START_TIMEOUT,
        )
        wait_for("the first records", lambda: is_steady_state(installation), START_TIMEOUT)

        response = installation.api.call("POST", "api-tokens", {"name": "k6", "role": "viewer"})
        token = response["token"]
        summary_file = installation.directory / "k6.json"
        environment = {"PATH": os.environ["PATH"], "HOME": str(installation.directory)}
        environment |= {
            "HYPERVERGE_URL": f"http://{installation.api.address}",
            "HYPERVERGE_TOKEN": token,
        }
        command = [
            "k6",
            "run",
            "--quiet",
            "--no-usage-report",
            "--address=",
            f"--summary-export={summary_file}",
            str(K6_SCRIPT),
        ]
        status = subprocess.run(
            command, check=False, env=environment, stdout=subprocess.DEVNULL
        ).returncode

        if status not in (0, K6_THRESHOLD_MISSED_EXIT_CODE):
            raise HarnessError(f"k6 ended with status {status}")
        installation.require_alive()
        metrics = json.loads(summary_file.read_text())["metrics"]

    prefix = f"{DURATION_METRIC}{{name:"
    timings_by_page = {
        name.removeprefix(prefix)[:-1]: times
        for name, times in sorted(metrics.items())
        if name.startswith(prefix)
    }
    for page, times in (
        timings_by_page
        | {f"all {metrics['http_reqs']['count']} requests": metrics[DURATION_METRIC]}
    ).items():
        print(
            f"{page}: median {times['med']:.1f} ms, p95 {times['p(95)']:.1f} ms, "
            f"slowest {times['max']:.0f} ms"
        )

    goals = {
        "no request fails": metrics["http_req_failed"]["value"] == 0,
        f"p95 is under {MAX_P95_RESPONSE_MS} ms": metrics[DURATION_METRIC]["p(95)"]
        < MAX_P95_RESPONSE_MS,
    }
    return [goal for goal, is_met in goals.items() if not is_met]
