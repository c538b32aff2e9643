"""Fills a new installation with synthetic history, using the `generate-past` command."""

import csv
import json
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from pathlib import Path
from random import Random

from harness.installation import Installation, new_installation

REGIONS = ("ap-south", "ap-tokyo", "eu-north", "eu-west", "us-east")
HOUR = 3_600
DAY = 24 * HOUR
APPLY_BATCH_SIZE = 200
GENERATION_TIMEOUT_SECONDS = 1_800.0
# The duration of each request phase in milliseconds. The order is DNS, connect, TLS, server
# processing and transfer.
PhaseDurations = list[float]


@dataclass(frozen=True)
class PastPeriod:
    """A period in the past. For example, `ago="20h", lasts="1h"` ended 19 hours ago."""

    ago: str
    lasts: str


@dataclass(frozen=True)
class Slowdown:
    region: str
    time: PastPeriod
    phases: PhaseDurations


@dataclass(frozen=True)
class MonitorPlan:
    name: str
    regions: dict[str, PhaseDurations]
    outage: PastPeriod | None
    slowdown: Slowdown | None


@dataclass(frozen=True)
class HistoryPlan:
    """The input of the `generate-past` command.

    The plan is serialised to JSON, so all field names must match the keys that the command expects.
    """

    length: str
    # Results within this duration of the present are stored as individual rows. Older results are
    # compacted. A real installation compacts results after 1 to 7 hours.
    recent: str = "4h"
    monitors: list[MonitorPlan] = field(default_factory=list)


@dataclass(frozen=True)
class GeneratedCheck:
    """The exact result of a generated check. The control plane stores only a rounded copy."""

    at: float
    succeeded: bool
    duration_ms: float


# Maps (monitor name, region) to the checks of that monitor in that region.
ChecksBySeries = dict[tuple[str, str], list[GeneratedCheck]]


def build_history_plan(monitor_count: int, regions: tuple[str, ...], days: int) -> HistoryPlan:
    """Returns a fixed plan in which 2% of monitors have an outage, and 2% have a slowdown."""
    rng = Random(48)
    plan = HistoryPlan(f"{days}d")
    for number in range(monitor_count):
        baselines = {
            region: [ms * rng.uniform(0.3, 3) for ms in (2, 18, 39, 60, 0.4)] for region in regions
        }
        slow_phases = [
            2_500.0 if index == 2 else ms for index, ms in enumerate(baselines[regions[0]])
        ]
        outage = PastPeriod("20h", "40m") if number % 50 == 0 else None
        slowdown = (
            Slowdown(regions[0], PastPeriod("15h", "2h"), slow_phases) if number % 50 == 1 else None
        )
        plan.monitors.append(MonitorPlan(f"service-{number:04}", baselines, outage, slowdown))
    return plan


@contextmanager
def idle_installation(
    bin_dir: Path, postgres_url: str | None, regions: tuple[str, ...]
) -> Iterator[Installation]:
    """Starts an installation, and enrols one agent per region without starting the agents."""
    with new_installation(bin_dir, postgres_url) as installation:
        for region in regions:
            installation.enrol_agent(region)
        yield installation


def create_monitors(installation: Installation, plan: HistoryPlan, interval: int) -> None:
    async def respond_ok(_headers: object, _body: bytes) -> int:
        return 200

    target = installation.servers.listen(next(installation.target_hosts), respond_ok)
    common_fields = {"kind": "Monitor", "interval": f"{interval}s", "labels": {"past": "generated"}}
    resources = [
        {
            **common_fields,
            "name": monitor_plan.name,
            "target": f"http://{target}/{monitor_plan.name}",
        }
        for monitor_plan in plan.monitors
    ]
    for offset in range(0, len(resources), APPLY_BATCH_SIZE):
        installation.api.call(
            "POST", "apply", {"source": "past", "resources": resources[offset:][:APPLY_BATCH_SIZE]}
        )


def generate_history(installation: Installation, plan: HistoryPlan, *options: str) -> None:
    """Runs `generate-past`. If the command fails, the exception contains its error message."""
    file = installation.directory / "past.json"
    file.write_text(json.dumps(asdict(plan)))
    installation.control_plane.run(
        "generate-past", file, *options, seconds=GENERATION_TIMEOUT_SECONDS
    )


def generate_history_with_checks(installation: Installation, plan: HistoryPlan) -> ChecksBySeries:
    """Generates the history, and returns the checks of each monitor and region, oldest first."""
    file = installation.directory / "checks.csv"
    generate_history(installation, plan, "--checks", str(file))
    checks: ChecksBySeries = defaultdict(list)
    with file.open() as lines:
        for monitor, region, time_ms, status, microseconds in csv.reader(lines):
            checks[monitor, region].append(
                GeneratedCheck(int(time_ms) / 1e3, status == "200", int(microseconds) / 1e3)
            )
    return checks
