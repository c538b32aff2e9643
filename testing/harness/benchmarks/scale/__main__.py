"""Runs one load test, and fails if it misses a performance goal."""

import argparse
import os
import sys
from pathlib import Path

from . import api_load, bulk, failover, migration, prometheus_comparison, reconnect, storm

# The size options that each benchmark accepts, and their defaults.
DEFAULT_SIZES_BY_BENCHMARK = {
    "storm": {"monitors": 10_000, "interval": 30, "replicas": 1},
    "prometheus": {"monitors": 3_000, "interval": 30},
    "bulk": {"monitors": 10_000},
    "api": {"monitors": 10_000, "interval": 30},
    "return": {"agents": 1_000, "interval": 20},
    "failover": {"monitors": 200, "replicas": 3, "kills": 200, "failovers": 10, "seed": 1},
    # These defaults produce a 1 GB SQLite database.
    "migration": {"monitors": 400, "interval": 30, "days": 90},
}
POSTGRES_ONLY_BENCHMARKS = ("failover", "migration")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.scale", description=__doc__
    )
    parser.add_argument("part", choices=DEFAULT_SIZES_BY_BENCHMARK)
    parser.add_argument("--programs", type=Path, default=os.environ.get("HYPERVERGE_TEST_BIN_DIR"))
    parser.add_argument("--database", choices=("sqlite", "postgres"), help="by default both")
    parser.add_argument("--monitors", type=int)
    parser.add_argument("--interval", type=int, help="seconds")
    parser.add_argument("--replicas", type=int, help="control planes on PostgreSQL")
    parser.add_argument(
        "--profile",
        action="store_true",
        help="print the costliest transactions and statements of a storm",
    )
    parser.add_argument("--agents", type=int, help="agents that reconnect at once")
    parser.add_argument("--kills", type=int, help="times to kill a random replica")
    parser.add_argument("--failovers", type=int, help="PostgreSQL failovers")
    parser.add_argument("--seed", type=int, help="random seed for kills and outages")
    parser.add_argument("--days", type=int, help="days of history to migrate")
    parser.set_defaults(**DEFAULT_SIZES_BY_BENCHMARK[parser.parse_args().part])
    return parser.parse_args()


def run_benchmark(options: argparse.Namespace, database: str) -> list[str]:
    bin_dir = options.programs
    monitors = options.monitors
    interval = options.interval
    if options.part == "failover":
        return failover.run(
            bin_dir, monitors, options.replicas, options.kills, options.failovers, options.seed
        )

    postgres_url = os.environ["HYPERVERGE_TEST_POSTGRES_URL"] if database == "postgres" else None
    match options.part:
        case "storm":
            return storm.run(
                bin_dir, postgres_url, monitors, interval, options.replicas, options.profile
            )
        case "prometheus":
            return prometheus_comparison.run(bin_dir, postgres_url, monitors, interval)
        case "bulk":
            return bulk.run(bin_dir, postgres_url, monitors)
        case "api":
            return api_load.run(bin_dir, postgres_url, monitors, interval)
        case "return":
            return reconnect.run(bin_dir, postgres_url, options.agents, interval)
        case _:
            assert postgres_url is not None
            return migration.run(bin_dir, postgres_url, monitors, interval, options.days)


def main() -> int:
    options = parse_options()
    missed_goals = []
    selected_database = "postgres" if options.part in POSTGRES_ONLY_BENCHMARKS else options.database
    sizes = " ".join(
        f"--{name} {getattr(options, name)}" for name in DEFAULT_SIZES_BY_BENCHMARK[options.part]
    )
    for database in [selected_database] if selected_database else ["sqlite", "postgres"]:
        print(f"{options.part} {sizes} --database {database}", flush=True)
        missed_goals += [
            f"missed on {database}: {goal}" for goal in run_benchmark(options, database)
        ]
    print("\n".join(missed_goals) or "all goals hold")
    return bool(missed_goals)


sys.exit(main())
