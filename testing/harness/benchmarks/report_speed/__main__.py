"""Compares reports with the generated checks, and times them. The exit code is 1 if a figure misses its goal."""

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
from harness.benchmarks.copies import copy_pasts
from harness.benchmarks.past import (
    DAY,
    HOUR,
    REGIONS,
    Checks,
    create_monitors,
    draw_plan,
    generate_logged,
    idle_installation,
)
from harness.clock import to_text

SMALL = {"monitors": [4], "generated": 2, "days": 2, "interval": 300}
GOAL = 3.0
GROWTH_GOAL = 12
QUANTILE_ERROR = 0.02
RECENT_MONITORS = 2_000
RUNS = 3


def compare(
    api: Api, checks: Checks, query: str, period: tuple[float, float], monitors: int
) -> None:
    report = api.call("GET", f"reports?{query}")
    rows = {row["name"]: row for row in report["monitors"]}
    if until := report.get("checks_until"):
        assert monitors > RECENT_MONITORS, until
        period = period[0], datetime.fromisoformat(until).timestamp()
    assert sum(row["figures"]["checks"]["total"] > 0 for row in rows.values()) == monitors
    for (monitor, region), made in checks.items():
        within = [check for check in made if period[0] <= check.at < period[1]]
        good = sorted(check.ms for check in within if check.is_good)
        found = next(one["checks"] for one in rows[monitor]["regions"] if one["region"] == region)
        assert (found["total"], found["failed"]) == (len(within), len(within) - len(good)), (
            monitor,
            region,
            found,
        )
        for percent in 50, 95, 99:
            exact = good[math.ceil(len(good) * percent / 100) - 1]
            assert abs(found[f"p{percent}_ms"] / exact - 1) <= QUANTILE_ERROR, (
                monitor,
                region,
                found,
                exact,
            )


def seconds(api: Api, query: str) -> float:
    began = time.monotonic()
    status, text = api.exchange("GET", f"/api/v1/reports?{query}&format=html")
    assert status == 200, text
    return time.monotonic() - began


def measure(options: argparse.Namespace, monitors: int) -> list[float]:
    """The median time of each period."""
    regions, medians = REGIONS[: options.regions], []
    plan = draw_plan(monitors, regions, options.days + 2)
    with idle_installation(options.programs, None, regions) as installation:
        api, control_plane = installation.api, installation.control_plane
        create_monitors(installation, plan, options.interval)
        api.create("objectives", {"name": "all", "labels": {"past": "generated"}, "target": 99.9})
        control_plane.stop(kill=False)
        checks = generate_logged(
            installation, replace(plan, monitors=plan.monitors[: options.generated])
        )
        # Midnight in Berlin's winter. Both ends cut a summary, which is the slow case.
        now = int(time.time())
        end = (now - 7 * HOUR) // DAY * DAY - HOUR
        start = end - options.days * DAY
        copy_pasts(
            installation.folder / "control-plane.db", [at // DAY for at in (start, end, now)]
        )
        # No agent runs, so a scheduler would open an incident for every monitor.
        control_plane.start_and_wait("--roles", "api")
        api.log_in()
        for name, until in ("a month that is over", end), ("a month until now", now):
            query = urlencode(
                {"from": to_text(start), "to": to_text(until), "time_zone": "Europe/Berlin"}
            )
            times = [seconds(api, query) for _ in range(RUNS)]
            compare(api, checks, query, (start, until), monitors)
            print(
                f"| {monitors:,} | {name} | {median(times):.2f} s | {max(times):.2f} s |",
                flush=True,
            )
            medians.append(median(times))
    return medians


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.report_speed", description=__doc__
    )
    parser.add_argument(
        "programs", type=lambda path: Path(path).resolve(), help="the folder with the programs"
    )
    parser.add_argument("--monitors", type=int, nargs="+", default=[1_000, 10_000])
    parser.add_argument(
        "--generated", type=int, default=10, help="monitors whose past the others copy"
    )
    parser.add_argument("--regions", type=int, default=3, choices=range(1, len(REGIONS) + 1))
    parser.add_argument("--days", type=int, default=31)
    parser.add_argument("--interval", type=int, default=60, help="seconds")
    parser.add_argument("--small", action="store_true", help="only the comparison, of a small past")
    if parser.parse_args().small:
        parser.set_defaults(**SMALL)
    options = parser.parse_args()
    print(f"| monitors | period | median of {RUNS} | slowest |\n|---|---|---|---|", flush=True)
    times = [measure(options, monitors) for monitors in options.monitors]
    is_quick = all(
        few <= GOAL and many <= few * GROWTH_GOAL
        for few, many in zip(times[0], times[-1], strict=True)
    )
    return 0 if options.small or is_quick else 1


sys.exit(main())
