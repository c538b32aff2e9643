"""Benchmarks the region comparison on generated history. Exits with 1 if a goal is missed."""

import argparse
import sys
from pathlib import Path

from harness.benchmarks.generated_history import (
    REGIONS,
    build_history_plan,
    create_monitors,
    generate_history_with_checks,
    idle_installation,
)
from harness.clock import sleep

from . import consistency, quantiles, speed

# `--small` selects these options. A small run takes a few seconds with a debug build.
SMALL_RUN_OPTIONS = {"compared": 2, "regions": 3, "days": 2, "interval": 120, "monitors": 0}


def measure_quantiles(options: argparse.Namespace) -> bool:
    regions = REGIONS[: options.regions]
    plan = build_history_plan(options.compared, regions, options.days)
    with idle_installation(options.programs, options.postgres, regions) as installation:
        create_monitors(installation, plan, options.interval)
        consistency.check_unlabelled_monitor_rejected(installation, plan)
        checks = generate_history_with_checks(installation, plan)
        consistency.assert_generation_rejected(installation, plan, "this installation has results")
        consistency.check_outages_and_slowdowns(installation.api, plan, checks)
        return quantiles.measure_accuracy(installation.api, checks)


def measure_speed(options: argparse.Namespace) -> bool:
    regions = REGIONS[: options.regions]
    plan = build_history_plan(options.monitors, regions, options.days)
    with idle_installation(options.programs, options.postgres, regions) as installation:
        speed.start_with_history(installation, plan, options.interval)
        return speed.measure_page_load(installation.api, plan, options.days)


def measure_learning_overhead(options: argparse.Namespace) -> bool:
    regions = REGIONS[: options.regions]
    plan = build_history_plan(options.monitors, regions, days=1)
    with (
        idle_installation(options.programs, options.postgres, regions) as with_learning,
        idle_installation(options.programs, options.postgres, regions) as without_learning,
    ):
        speed.start_with_history(with_learning, plan, options.interval)
        speed.start_with_history(without_learning, plan, options.interval, learn_baselines=False)
        sleep(options.warm_up)
        return speed.measure_learning_overhead(with_learning, without_learning, options.seconds)


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.regions", description=__doc__
    )
    parser.add_argument(
        "programs",
        type=lambda path: Path(path).resolve(),
        help="the directory that contains the binaries",
    )
    parser.add_argument("--postgres", metavar="URL", help="a superuser's URL (default: SQLite)")
    parser.add_argument(
        "--compared", type=int, default=10, help="monitors whose quantiles are compared"
    )
    parser.add_argument(
        "--monitors", type=int, default=1_000, help="monitors for the timing runs; 0 skips them"
    )
    parser.add_argument(
        "--regions", type=int, default=len(REGIONS), choices=range(1, len(REGIONS) + 1)
    )
    parser.add_argument("--days", type=int, default=7, choices=range(2, 91), metavar="2..90")
    parser.add_argument("--interval", type=int, default=60, help="seconds")
    parser.add_argument("--seconds", type=int, default=120, help="duration of each CPU measurement")
    parser.add_argument(
        "--warm-up",
        type=int,
        default=1_800,
        help="seconds to wait until every baseline has been updated",
    )
    parser.add_argument(
        "--small", action="store_true", help="only check the quantiles, on a short history"
    )

    if parser.parse_args().small:
        parser.set_defaults(**SMALL_RUN_OPTIONS)
    options = parser.parse_args()
    print("| what | result | goal |\n|---|---|---|", flush=True)

    meets_accuracy_goal = not options.compared or measure_quantiles(options)
    meets_speed_goal = not options.monitors or measure_speed(options)
    meets_cpu_goal = not options.monitors or measure_learning_overhead(options)
    return 0 if meets_accuracy_goal and meets_speed_goal and meets_cpu_goal else 1


sys.exit(main())
