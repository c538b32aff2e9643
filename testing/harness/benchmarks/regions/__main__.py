"""Measures the comparison of regions on generated pasts. The exit code is 1 if a figure misses its goal."""

import argparse
import sys
from pathlib import Path

from harness.benchmarks.past import (
    REGIONS,
    create_monitors,
    draw_plan,
    generate_logged,
    idle_installation,
)
from harness.clock import sleep

from . import consistency, quantiles, speed

# A few seconds in a development build.
SMALL = {"compared": 2, "regions": 3, "days": 2, "interval": 120, "monitors": 0}


def measure_quantiles(options: argparse.Namespace) -> bool:
    regions = REGIONS[: options.regions]
    plan = draw_plan(options.compared, regions, options.days)
    with idle_installation(options.programs, options.postgres, regions) as installation:
        create_monitors(installation, plan, options.interval)
        consistency.refuse_unlabelled_monitor(installation, plan)
        checks = generate_logged(installation, plan)
        consistency.require_refusal(installation, plan, "this installation has results")
        consistency.check_events(installation.api, plan, checks)
        return quantiles.measure(installation.api, checks)


def measure_speed(options: argparse.Namespace) -> bool:
    regions = REGIONS[: options.regions]
    plan = draw_plan(options.monitors, regions, options.days)
    with idle_installation(options.programs, options.postgres, regions) as installation:
        speed.prepare(installation, plan, options.interval)
        return speed.measure_opening(installation.api, plan, options.days)


def measure_learning(options: argparse.Namespace) -> bool:
    regions = REGIONS[: options.regions]
    plan = draw_plan(options.monitors, regions, days=1)
    with (
        idle_installation(options.programs, options.postgres, regions) as learning,
        idle_installation(options.programs, options.postgres, regions) as other,
    ):
        speed.prepare(learning, plan, options.interval)
        speed.prepare(other, plan, options.interval, learns=False)
        sleep(options.warm_up)
        return speed.measure_learning(learning, other, options.seconds)


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.regions", description=__doc__
    )
    parser.add_argument(
        "programs", type=lambda path: Path(path).resolve(), help="the folder with the programs"
    )
    parser.add_argument("--postgres", metavar="URL", help="of a superuser; the default is SQLite")
    parser.add_argument(
        "--compared", type=int, default=10, help="monitors whose quantiles are compared"
    )
    parser.add_argument(
        "--monitors", type=int, default=1_000, help="monitors for the times; 0 leaves them out"
    )
    parser.add_argument(
        "--regions", type=int, default=len(REGIONS), choices=range(1, len(REGIONS) + 1)
    )
    parser.add_argument("--days", type=int, default=7, choices=range(2, 91), metavar="2..90")
    parser.add_argument("--interval", type=int, default=60, help="seconds")
    parser.add_argument(
        "--seconds", type=int, default=120, help="for each measurement of the CPU time"
    )
    parser.add_argument(
        "--warm-up", type=int, default=1_800, help="seconds; until each series had a regular visit"
    )
    parser.add_argument("--small", action="store_true", help="only the quantiles, of a small past")
    if parser.parse_args().small:
        parser.set_defaults(**SMALL)
    options = parser.parse_args()
    print("| what | result | goal |\n|---|---|---|", flush=True)
    is_exact = not options.compared or measure_quantiles(options)
    is_quick = not options.monitors or measure_speed(options)
    is_cheap = not options.monitors or measure_learning(options)
    return 0 if is_exact and is_quick and is_cheap else 1


sys.exit(main())
