"""Measures a small installation at rest: SQLite, three regions and default settings.

Disk writes are the kernel's count for each process, so the temporary directory must be on a disk.
A wake-up is a voluntary context switch of any thread. Exits with 1 if a figure exceeds its limit.
"""

import argparse
import sys
import time
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from harness.api import STORED_RESULTS_METRIC
from harness.clock import wait_for
from harness.installation import Installation, new_installation

REGIONS = ("eu", "us", "ap")
MONITORS = 100
SETTLE_SECONDS = 90
# A new installation keeps all results in a few pages. After this many checks, which take two hours
# at the default interval, each result changes a different page.
AGED_CHECKS = 120
AGEING_TIMEOUT = 600


@dataclass(frozen=True)
class Limit:
    megabytes_per_day: int
    wakeups_per_second: int


@dataclass(frozen=True)
class Counters:
    written_bytes: int
    # Keyed by thread ID, because threads come and go.
    wakeups: dict[str, int]
    resident_kib: int


def read_field(path: Path, name: str) -> int:
    [line] = [line for line in path.read_text().splitlines() if line.startswith(f"{name}:")]
    return int(line.split()[1])


def read_counters(pid: int) -> Counters:
    process = Path(f"/proc/{pid}")
    wakeups = {}
    for thread in (process / "task").iterdir():
        try:
            wakeups[thread.name] = read_field(thread / "status", "voluntary_ctxt_switches")
        except OSError:
            continue
    written_bytes = read_field(process / "io", "write_bytes")
    return Counters(written_bytes, wakeups, read_field(process / "status", "VmRSS"))


def measure(
    installation: Installation, title: str, seconds: int, control_plane: Limit, agent: Limit
) -> bool:
    """Prints one line for each process, and returns whether both are within their limits."""
    processes = {
        "Control plane": (installation.control_plane.pid, control_plane),
        "Agent": (installation.agents[REGIONS[0]].pid, agent),
    }
    time.sleep(SETTLE_SECONDS)
    before = {name: read_counters(pid) for name, (pid, _) in processes.items()}
    time.sleep(seconds)

    is_met = True
    for name, (pid, limit) in processes.items():
        old = before[name]
        new = read_counters(pid)
        megabytes = (new.written_bytes - old.written_bytes) / seconds * 86_400 / 1e6
        switches = sum(count - old.wakeups.get(thread, 0) for thread, count in new.wakeups.items())
        wakeups = switches / seconds
        print(
            f"{name}, {title}: {megabytes:.0f} MB a day (limit {limit.megabytes_per_day}), "
            f"{wakeups:.0f} wake-ups a second (limit {limit.wakeups_per_second}), "
            f"{new.resident_kib / 1024:.0f} MiB",
            flush=True,
        )
        is_met &= megabytes <= limit.megabytes_per_day and wakeups <= limit.wakeups_per_second
    return is_met


async def respond(_headers: Mapping[str, str], _body: bytes) -> int:
    return 200


def apply_monitors(installation: Installation, target: str, interval: str, timeout: str) -> None:
    fields = {"kind": "Monitor", "interval": interval, "timeout": timeout}
    resources = [
        fields | {"name": f"m-{index}", "target": f"http://{target}/{index}"}
        for index in range(MONITORS)
    ]
    installation.api.log_in()
    result = installation.api.call("POST", "apply", {"source": "small", "resources": resources})
    assert result["applied"], result


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("--seconds", type=int, default=900, help="length of each measurement")
    arguments = parser.parse_args()
    seconds = arguments.seconds

    with new_installation(arguments.bin_dir, settings={}) as installation:
        installation.connect_agents(REGIONS)
        is_met = measure(installation, "no monitors", seconds, Limit(300, 60), Limit(40, 5))

        target = installation.servers.listen(installation.host, respond)
        apply_monitors(installation, target, interval="2s", timeout="2s")
        wait_for(
            "two hours' worth of results",
            lambda: (
                installation.api.metric(STORED_RESULTS_METRIC)
                >= AGED_CHECKS * MONITORS * len(REGIONS)
            ),
            AGEING_TIMEOUT,
        )
        apply_monitors(installation, target, interval="60s", timeout="10s")
        title = f"{MONITORS} monitors"
        is_met &= measure(installation, title, seconds, Limit(1000, 120), Limit(120, 20))
    return 0 if is_met else 1


if __name__ == "__main__":
    sys.exit(main())
