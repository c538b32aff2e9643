"""Verifies reports against generated checks, and times them. Exits with 1 if a goal is missed."""

import argparse
import math
import sys
import time
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from statistics import median
from urllib.parse import urlencode

from harness.api import Api
from harness.benchmarks.generated_history import (
    DAY,
    HOUR,
    REGIONS,
    ChecksBySeries,
    build_history_plan,
    create_monitors,
    generate_history_with_checks,
    idle_installation,
)
from harness.benchmarks.history_copy import copy_history
from harness.clock import format_timestamp

SMALL_RUN_OPTIONS = {"monitors": [4], "generated": 2, "days": 2, "interval": 300}
MAX_REPORT_SECONDS = 3.0
MAX_GROWTH_FACTOR = 12
MAX_QUANTILE_ERROR = 0.02
MAX_MONITORS_WITH_RECENT_CHECKS = 2_000
RUNS_PER_REPORT = 3


def verify_report(
    api: Api, checks: ChecksBySeries, query: str, period: tuple[float, float], monitor_count: int
) -> None:
    report = api.call("GET", f"reports?{query}")
    rows = {row["name"]: row for row in report["monitors"]}
    if checks_until := report.get("checks_until"):
        assert monitor_count > MAX_MONITORS_WITH_RECENT_CHECKS, checks_until
        period = period[0], datetime.fromisoformat(checks_until).timestamp()

    assert sum(row["figures"]["checks"]["total"] > 0 for row in rows.values()) == monitor_count
    for (monitor, region), generated_checks in checks.items():
        checks_in_period = [
            check for check in generated_checks if period[0] <= check.at < period[1]
        ]
        durations = sorted(check.duration_ms for check in checks_in_period if check.succeeded)
        reported_stats = next(
            entry["checks"] for entry in rows[monitor]["regions"] if entry["region"] == region
        )
        assert (reported_stats["total"], reported_stats["failed"]) == (
            len(checks_in_period),
            len(checks_in_period) - len(durations),
        ), (
            monitor,
            region,
            reported_stats,
        )

        for percent in 50, 95, 99:
            exact_ms = durations[math.ceil(len(durations) * percent / 100) - 1]
            assert abs(reported_stats[f"p{percent}_ms"] / exact_ms - 1) <= MAX_QUANTILE_ERROR, (
                monitor,
                region,
                reported_stats,
                exact_ms,
            )


def time_report(api: Api, query: str) -> float:
    started_at = time.monotonic()
    status, text = api.raw_request("GET", f"/api/v1/reports?{query}&format=html")
    assert status == 200, text
    return time.monotonic() - started_at


def measure_report_times(options: argparse.Namespace, monitor_count: int) -> list[float]:
    """Times two reports: one for a completed month, and one for the current month.

    Returns the median duration of each in seconds.
    """
    regions = REGIONS[: options.regions]
    medians = []
    plan = build_history_plan(monitor_count, regions, options.days + 2)
    with idle_installation(options.programs, None, regions) as installation:
        api = installation.api
        control_plane = installation.control_plane
        create_monitors(installation, plan, options.interval)
        api.create("objectives", {"name": "all", "labels": {"past": "generated"}, "target": 99.9})
        control_plane.stop(kill=False)

        checks = generate_history_with_checks(
            installation, replace(plan, monitors=plan.monitors[: options.generated])
        )
        # Start and end the report at midnight Central European Time. Stored summaries are aligned
        # to UTC, so these boundaries are the slow case.
        now = int(time.time())
        end = (now - 7 * HOUR) // DAY * DAY - HOUR
        start = end - options.days * DAY
        copy_history(
            installation.directory / "control-plane.db", [at // DAY for at in (start, end, now)]
        )

        # Start the control plane without its scheduler. No agent is running, so the scheduler would
        # open an incident for every monitor.
        control_plane.start_and_wait("--roles", "api")
        api.log_in()
        for name, period_end in ("a month that is over", end), ("a month until now", now):
            query = urlencode(
                {
                    "from": format_timestamp(start),
                    "to": format_timestamp(period_end),
                    "time_zone": "Europe/Berlin",
                }
            )
            times = [time_report(api, query) for _ in range(RUNS_PER_REPORT)]
            verify_report(api, checks, query, (start, period_end), monitor_count)
            print(
                f"| {monitor_count:,} | {name} | {median(times):.2f} s | {max(times):.2f} s |",
                flush=True,
            )
            medians.append(median(times))
    return medians


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.report_speed", description=__doc__
    )
    parser.add_argument(
        "programs",
        type=lambda path: Path(path).resolve(),
        help="the directory that contains the binaries",
    )
    parser.add_argument("--monitors", type=int, nargs="+", default=[1_000, 10_000])
    parser.add_argument(
        "--generated", type=int, default=10, help="monitors to generate history for"
    )
    parser.add_argument("--regions", type=int, default=3, choices=range(1, len(REGIONS) + 1))
    parser.add_argument("--days", type=int, default=31)
    parser.add_argument("--interval", type=int, default=60, help="seconds")
    parser.add_argument(
        "--small", action="store_true", help="only verify the reports, on a short history"
    )

    if parser.parse_args().small:
        parser.set_defaults(**SMALL_RUN_OPTIONS)
    options = parser.parse_args()
    print(
        f"| monitors | period | median of {RUNS_PER_REPORT} | slowest |\n|---|---|---|---|",
        flush=True,
    )

    times = [measure_report_times(options, monitor_count) for monitor_count in options.monitors]
    meets_speed_goals = all(
        small_seconds <= MAX_REPORT_SECONDS and large_seconds <= small_seconds * MAX_GROWTH_FACTOR
        for small_seconds, large_seconds in zip(times[0], times[-1], strict=True)
    )
    return 0 if options.small or meets_speed_goals else 1


sys.exit(main())
