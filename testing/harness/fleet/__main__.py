"""Runs the cases of one file, each in a process of its own and side by side. The campaign runs them in turn."""

import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

from .case import IS_CAMPAIGN

# They take long, and mostly repeat what a short case or a unit test holds.
LONG: tuple[str, ...] = ("test_small_packets", "test_killed_replica", "test_watchdog")
LONG += (
    "test_slow_dns",
    "test_slow_target",
    "test_wrong_address",
    "test_old_certificate",
    "test_router_drops",
)
LONG += ("Fallback.test_long_", "Pacing.test_long_")
# A case mostly waits for the timers of the programs.
SIDE_BY_SIDE = 4
NAMESPACE = ["unshare", "--user", "--map-root-user", "--net", "--mount"]
ISOLATED = ("fallback", "networks", "paths", "region_faults", "https", "backups")


def run(case):
    is_apart = any(f".test_{name}." in case for name in ISOLATED)
    command = [*(NAMESPACE if is_apart else []), sys.executable, "-m", "unittest", case]
    done = subprocess.run(
        command, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    )
    print(f"==== {case}\n{done.stdout}", flush=True)
    return done.returncode == 0


suites = unittest.defaultTestLoader.loadTestsFromName(f"harness.fleet.test_{sys.argv[1]}")
cases = [case.id() for suite in suites for case in suite]
cases = [case for case in cases if IS_CAMPAIGN or not any(name in case for name in LONG)]
with ThreadPoolExecutor(1 if IS_CAMPAIGN else SIDE_BY_SIDE) as pool:
    passed = list(pool.map(run, cases))
sys.exit(0 if passed and all(passed) else 1)
