"""Runs one measurement, and fails if it misses a goal."""

import argparse
import os
import sys
from pathlib import Path

from . import api_load, beside_prometheus, bulk, failover, migration, returning, storm

# The sizes that each part takes, with their defaults.
SIZES = {
    "storm": {"monitors": 10_000, "interval": 30, "replicas": 1},
    "prometheus": {"monitors": 3_000, "interval": 30},
    "bulk": {"monitors": 10_000},
    "api": {"monitors": 10_000, "interval": 30},
    "return": {"agents": 1_000, "interval": 20},
    "failover": {"monitors": 200, "replicas": 3, "kills": 200, "failovers": 10, "seed": 1},
    # These make a SQLite file of 1 GB.
    "migration": {"monitors": 400, "interval": 30, "days": 90},
}
ONLY_POSTGRES = ("failover", "migration")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.scale", description=__doc__
    )
    parser.add_argument("part", choices=SIZES)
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
    parser.add_argument("--agents", type=int, help="that return at once")
    parser.add_argument("--kills", type=int, help="of a random replica")
    parser.add_argument("--failovers", type=int, help="of PostgreSQL")
    parser.add_argument("--seed", type=int, help="draws the kills and the outages")
    parser.add_argument("--days", type=int, help="the past that is migrated")
    parser.set_defaults(**SIZES[parser.parse_args().part])
    return parser.parse_args()


def run(options: argparse.Namespace, database: str) -> list[str]:
    programs, monitors, interval = options.programs, options.monitors, options.interval
    if options.part == "failover":
        return failover.run(
            programs, monitors, options.replicas, options.kills, options.failovers, options.seed
        )
    postgres = os.environ["HYPERVERGE_TEST_POSTGRES_URL"] if database == "postgres" else None
    match options.part:
        case "storm":
            return storm.run(
                programs, postgres, monitors, interval, options.replicas, options.profile
            )
        case "prometheus":
            return beside_prometheus.run(programs, postgres, monitors, interval)
        case "bulk":
            return bulk.run(programs, postgres, monitors)
        case "api":
            return api_load.run(programs, postgres, monitors, interval)
        case "return":
            return returning.run(programs, postgres, options.agents, interval)
        case _:
            assert postgres is not None
            return migration.run(programs, postgres, monitors, interval, options.days)


def main() -> int:
    options, missed = parse_options(), []
    chosen = "postgres" if options.part in ONLY_POSTGRES else options.database
    sizes = " ".join(f"--{name} {getattr(options, name)}" for name in SIZES[options.part])
    for database in [chosen] if chosen else ["sqlite", "postgres"]:
        print(f"{options.part} {sizes} --database {database}", flush=True)
        missed += [f"missed on {database}: {goal}" for goal in run(options, database)]
    print("\n".join(missed) or "all goals hold")
    return bool(missed)


sys.exit(main())
