"""Measures how fast monitors are created one by one, reach two agents, and can then be edited."""

import argparse
import time
from pathlib import Path

from harness.benchmarks.concurrent_requests import (
    Request,
    TimedResponse,
    send_all,
    start_target,
    wait_for_assignments,
)
from harness.installation import Installation, new_installation

EDIT_COUNT = 500
# The creation rate is reported for this many consecutive parts, to show whether it slows down.
RATE_PARTS = 5
PLANNER_TIME_METRIC = "hyperverge_planner_duration_seconds_sum"


def print_row(label: str, value: str) -> None:
    print(f"| {label} | {value} |", flush=True)


def format_percentiles(responses: list[TimedResponse]) -> str:
    """Returns the median and 95th percentile of the durations, in milliseconds."""
    durations = sorted(1_000 * response.duration for response in responses)
    median, slow = (durations[int(share * (len(durations) - 1))] for share in (0.5, 0.95))
    return f"{median:.1f} and {slow:.1f}"


def measure_creation(installation: Installation, count: int, connections: int) -> list[str]:
    """Creates the monitors, and returns their IDs."""
    target = start_target(installation)
    requests: list[Request] = [
        ("POST", "monitors", {"name": f"m{number}", "target": f"{target}/{number}"})
        for number in range(count)
    ]
    responses = send_all(installation.api, requests, connections)
    created_at = time.monotonic()

    finish_times = [0.0, *sorted(response.finished_after for response in responses)]
    part_size = max(count // RATE_PARTS, 1)
    for first in range(0, count, part_size):
        last = min(first + part_size, count)
        rate = (last - first) / (finish_times[last] - finish_times[first])
        print_row(f"monitors {first + 1} to {last}, creates/s", f"{rate:.0f}")
    print_row(f"all {count}, s", f"{finish_times[-1]:.1f}")
    print_row("POST p50 and p95, ms", format_percentiles(responses))
    print_row("planner busy, s", f"{installation.api.metric(PLANNER_TIME_METRIC):.1f}")

    wait_for_assignments(installation, count)
    delay = time.monotonic() - created_at
    print_row("from the last POST until both agents hold all, s", f"{delay:.1f}")
    return [response.body["id"] for response in responses]


def measure_edits(installation: Installation, ids: list[str]) -> None:
    requests: list[Request] = [
        (
            "PATCH",
            f"monitors/{ids[number * len(ids) // EDIT_COUNT]}",
            {"interval": f"{60 + number % 60}s"},
        )
        for number in range(EDIT_COUNT)
    ]
    planner_before = installation.api.metric(PLANNER_TIME_METRIC)
    responses = send_all(installation.api, requests)
    planner_seconds = installation.api.metric(PLANNER_TIME_METRIC) - planner_before

    print_row("PATCH p50 and p95, ms", format_percentiles(responses))
    print_row(f"{EDIT_COUNT} changes, s", f"{responses[-1].finished_after:.1f}")
    print_row("planner busy meanwhile, s", f"{planner_seconds:.1f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the directory of the binaries")
    parser.add_argument("--monitors", type=int, required=True)
    parser.add_argument("--connections", type=int, required=True)
    options = parser.parse_args()

    with new_installation(options.programs, settings={}) as installation:
        installation.connect_agents(["eu-west", "us-east"])
        print("| | |\n|---|---|")
        ids = measure_creation(installation, options.monitors, options.connections)
        measure_edits(installation, ids)


if __name__ == "__main__":
    main()
