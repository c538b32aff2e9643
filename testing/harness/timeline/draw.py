"""Draws rounds from a seed. Times are seconds after the start of the round.

The durations of faults are those of the fast pace, and `Pace.draw` stretches them.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from math import ceil, inf
from random import Random
from typing import Literal

from harness.limits import REGIONS
from harness.spans import Span

from .installation_events import ABSENCES
from .limits import (
    DEFAULT_TIMEOUT,
    JOB_GRACE,
    JOB_INTERVAL,
    LOCAL_OUTAGES_PER_REGION,
    LONG_JOB_INTERVAL,
    OUTAGES_PER_ROUND,
)
from .log import Fault, Settings
from .monitor_events import EVENTS
from .pace import FAST, Pace

FAULT_WEIGHTS = {"all-regions": 10, "quorum": 4, "below-quorum": 2, "slow": 2}
QUORUMS: Sequence[int | Literal["majority", "all"]] = ("majority",) * 6 + (2, "all")
FIRST_FAULT = (5.0, 13.0)
FAULT_SECONDS = (8.0, 14.0)
# Over before the group wait of 5 seconds.
SHORT_FAULT_SECONDS = (3.5, 4.5)
# Longer than `stale_after`, so that an incident can resolve although an agent has gone.
BETWEEN_FAULTS = (14.0, 17.0)
# Only a monitor that checks every second is sure to see a short fault. Such monitors cost twice as much.
SHARE_OF_FAST_MONITORS = 0.15
FIRST_INSTALLATION_EVENT = 8.0
JOB_STOP = (4.0, 16.0)
JOB_STOP_SECONDS = 2 * JOB_INTERVAL


@dataclass(frozen=True)
class Cue:
    """An event of a monitor, with its time and its outage."""

    event: str
    at: float
    outage: Span


@dataclass(frozen=True)
class MonitorPlan:
    settings: Settings
    faults: Sequence[Fault]
    cues: Sequence[Cue] = ()
    # The time between the first two reports of a job.
    first_wait: float = JOB_INTERVAL


@dataclass(frozen=True)
class RoundPlan:
    seed: int
    number: int
    event: str
    event_at: float
    monitors: Sequence[MonitorPlan]
    pace: Pace = FAST

    def random(self, purpose: str) -> Random:
        """A generator that does not depend on the order in which threads run."""
        return Random(f"{self.seed} {self.number} {purpose}")


class LocalOutages:
    """Counts the outages of a round in which more of the other regions see the target healthy than failing."""

    def __init__(self, has_fourth_region: bool) -> None:
        self._most_regions = 2 if has_fourth_region else 1
        self._left = dict.fromkeys(REGIONS, LOCAL_OUTAGES_PER_REGION)

    def admit(self, regions: Sequence[str]) -> bool:
        """Whether the round may have one more outage in these regions. If so, it is counted."""
        if len(regions) > self._most_regions:
            return True
        if not all(self._left[region] for region in regions):
            return False
        for region in regions:
            self._left[region] -= 1
        return True


def draw(
    seed: int,
    outages: int,
    per_monitor: int,
    installation_events: Sequence[str],
    monitor_events: Sequence[str],
    pace: Pace = FAST,
) -> list[RoundPlan]:
    """Each installation event has a round before any has a second one."""
    order = Random(seed).sample(installation_events, len(installation_events))
    count = ceil(outages / OUTAGES_PER_ROUND)
    rounds = []
    for index in range(count):
        number, random = index + 1, Random(f"{seed} {index}")
        share = len(range(index, outages, count))
        event = order[index % len(order)]
        local = LocalOutages(has_fourth_region=event == "region-added")
        monitors: list[MonitorPlan] = []
        for first in range(0, share, per_monitor):
            name, faults = f"r{number}-m{len(monitors) + 1}", min(per_monitor, share - first)
            events = random.sample(monitor_events, min(faults, len(monitor_events)))
            monitors.append(draw_monitor(random, name, faults, events, local, pace))
        monitors += draw_jobs(random, f"r{number}", has_edits=event not in ABSENCES)
        # Early enough that a long event is over about when the last fault is.
        event_at = FIRST_INSTALLATION_EVENT + random.uniform(
            0, BETWEEN_FAULTS[1] * (per_monitor - 1)
        )
        rounds.append(RoundPlan(seed, number, event, event_at * pace.stretch, monitors, pace))
    return rounds


def draw_monitor(
    random: Random, name: str, count: int, events: list[str], local: LocalOutages, pace: Pace
) -> MonitorPlan:
    regions = tuple(sorted(random.sample(REGIONS, min(EVENTS[event].regions for event in events))))
    is_fast = random.random() < SHARE_OF_FAST_MONITORS
    faults: list[Fault] = []
    for _ in range(count):
        start = (
            faults[-1].span.end + pace.draw(random, BETWEEN_FAULTS)
            if faults
            else pace.draw(random, FIRST_FAULT)
        )
        if is_fast:
            faults.append(
                Fault("short", Span(start, start + pace.draw(random, SHORT_FAULT_SECONDS)), "down")
            )
        else:
            faults.append(draw_fault(random, start, regions, local, pace))
    interval = pace.short_fault_interval if is_fast else pace.interval
    is_slow = any(fault.kind == "slow" for fault in faults)
    timeout = min(interval, DEFAULT_TIMEOUT)
    settings = Settings(
        name,
        {"team": "shop"},
        interval,
        timeout,
        warns_if_slow=is_slow,
        stale_after=pace.stale_after,
    )
    is_named = len(regions) < len(REGIONS) or random.random() < 0.25
    settings = replace(
        settings, regions=regions if is_named else ("*",), quorum=random.choice(QUORUMS)
    )
    events = sorted(events, key=lambda event: EVENTS[event].ends_monitor)
    cues = [
        Cue(event, draw_moment(random, one.span, pace), one.span)
        for event, one in zip(events[::-1], faults[::-1])
    ]
    return MonitorPlan(settings, faults, cues[::-1])


def draw_fault(
    random: Random, start: float, regions: Sequence[str], local: LocalOutages, pace: Pace
) -> Fault:
    [kind] = random.choices(list(FAULT_WEIGHTS), list(FAULT_WEIGHTS.values()))
    span = Span(start, start + pace.draw(random, FAULT_SECONDS))
    two, one = tuple(sorted(random.sample(regions, 2))), random.choice(regions)
    if kind == "slow":
        return Fault(kind, span, "degraded", random.choice([two, None]))
    if kind == "quorum" and local.admit(two):
        return Fault(kind, span, "down", two)
    if kind == "below-quorum" and local.admit((one,)):
        return Fault(kind, span, "down", (one,))
    return Fault("all-regions", span, "down")


def draw_moment(random: Random, outage: Span, pace: Pace) -> float:
    before, after = outage.start - pace.draw(random, (0, 4)), outage.end + pace.draw(random, (0, 5))
    during = random.uniform(outage.start, outage.end)
    return random.choice([before, during, during, after])


def draw_jobs(random: Random, prefix: str, has_edits: bool) -> list[MonitorPlan]:
    def job(name: str, interval: float = JOB_INTERVAL) -> Settings:
        return Settings(f"{prefix}-job-{name}", interval=interval, is_job=True)

    stop = random.uniform(*JOB_STOP)
    gap = Span(stop, stop + JOB_STOP_SECONDS)
    # By then, a job that has stopped is past its deadline.
    edit_at = stop + JOB_INTERVAL + JOB_GRACE + 1
    edited = [
        MonitorPlan(
            job(name, interval),
            [Fault("job-stops", gap, "down")],
            [Cue(f"{name}-job-interval", edit_at, gap)],
        )
        for name, interval in (("longer", JOB_INTERVAL), ("shorter", LONG_JOB_INTERVAL))
    ]
    return [
        *(edited if has_edits else []),
        MonitorPlan(job("punctual"), []),
        MonitorPlan(job("punctual-too"), [], first_wait=JOB_INTERVAL / 2),
        MonitorPlan(job("stops"), [Fault("job-stops", gap, "down")]),
        MonitorPlan(job("never-reports"), [Fault("job-never-reports", Span(-inf, inf), "down")]),
    ]
