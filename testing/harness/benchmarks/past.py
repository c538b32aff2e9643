"""Gives a new installation a generated past, with `hyperverge-control-plane generate-past`."""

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
APPLIED_AT_ONCE = 200
GENERATION_DEADLINE = 1_800.0
# In ms: resolve, connect, TLS, processing, transfer.
Phases = list[float]


@dataclass(frozen=True)
class Episode:
    ago: str
    lasts: str


@dataclass(frozen=True)
class Slowdown:
    region: str
    time: Episode
    phases: Phases


@dataclass(frozen=True)
class MonitorPlan:
    name: str
    regions: dict[str, Phases]
    outage: Episode | None
    slowdown: Slowdown | None


@dataclass(frozen=True)
class Plan:
    length: str
    # A running installation has the last 1 to 7 hours as rows, and has packed the rest.
    recent: str = "4h"
    monitors: list[MonitorPlan] = field(default_factory=list)


@dataclass(frozen=True)
class Check:
    """A check as it was generated, before the product rounded and packed it."""

    at: float
    is_good: bool
    ms: float


Checks = dict[tuple[str, str], list[Check]]


def draw_plan(monitors: int, regions: tuple[str, ...], days: int) -> Plan:
    """Of 50 monitors, the first has an outage, and the second a slow region."""
    chance, plan = Random(48), Plan(f"{days}d")
    for number in range(monitors):
        usual = {
            region: [ms * chance.uniform(0.3, 3) for ms in (2, 18, 39, 60, 0.4)]
            for region in regions
        }
        slow = [2_500.0 if place == 2 else ms for place, ms in enumerate(usual[regions[0]])]
        outage = Episode("20h", "40m") if number % 50 == 0 else None
        slowdown = Slowdown(regions[0], Episode("15h", "2h"), slow) if number % 50 == 1 else None
        plan.monitors.append(MonitorPlan(f"service-{number:04}", usual, outage, slowdown))
    return plan


@contextmanager
def idle_installation(
    programs: Path, postgres: str | None, regions: tuple[str, ...]
) -> Iterator[Installation]:
    """An installation whose agents are enrolled, but do not run."""
    with new_installation(programs, postgres) as installation:
        for region in regions:
            installation.enrol_agent(region)
        yield installation


def create_monitors(installation: Installation, plan: Plan, interval: int) -> None:
    async def answer(_headers: object, _body: bytes) -> int:
        return 200

    target = installation.servers.listen(next(installation.target_hosts), answer)
    shared = {"kind": "Monitor", "interval": f"{interval}s", "labels": {"past": "generated"}}
    resources = [
        {**shared, "name": one.name, "target": f"http://{target}/{one.name}"}
        for one in plan.monitors
    ]
    for first in range(0, len(resources), APPLIED_AT_ONCE):
        installation.api.call(
            "POST", "apply", {"source": "past", "resources": resources[first:][:APPLIED_AT_ONCE]}
        )


def generate(installation: Installation, plan: Plan, *options: str) -> None:
    """Raises `Broken` with the command's message if it refuses."""
    file = installation.folder / "past.json"
    file.write_text(json.dumps(asdict(plan)))
    installation.control_plane.run("generate-past", file, *options, seconds=GENERATION_DEADLINE)


def generate_logged(installation: Installation, plan: Plan) -> Checks:
    """Returns the checks by monitor and region, in order."""
    file = installation.folder / "checks.csv"
    generate(installation, plan, "--checks", str(file))
    checks: Checks = defaultdict(list)
    with file.open() as lines:
        for monitor, region, at, status, microseconds in csv.reader(lines):
            checks[monitor, region].append(
                Check(int(at) / 1e3, status == "200", int(microseconds) / 1e3)
            )
    return checks
