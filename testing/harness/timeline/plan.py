"""Generates random round plans from a seed. Times are seconds after the start of the round.

Durations are given for the fast pace. `Pace.random_duration` scales them for the other paces.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from math import ceil, inf
from random import Random
from typing import Literal

from harness.limits import REGIONS
from harness.spans import Span

from .installation_events import CONTROL_PLANE_DOWNTIME_EVENTS
from .limits import (
    DEFAULT_CHECK_TIMEOUT_SECONDS,
    LONG_PING_INTERVAL_SECONDS,
    MAX_LOCAL_OUTAGES_PER_REGION,
    OUTAGES_PER_ROUND,
    PING_GRACE_SECONDS,
    PING_INTERVAL_SECONDS,
)
from .log import Fault, MonitorSettings
from .monitor_events import EVENTS
from .pace import FAST_PACE, Pace

FAULT_WEIGHTS = {"all-regions": 10, "quorum": 4, "below-quorum": 2, "slow": 2}
# An outage in two regions is below the quorum beside a fourth region, or if one of the two is silent.
EVENTS_WITH_LOCAL_PAIRS = ("region-added", "agent-killed", "agent-revoked")
QUORUM_CHOICES: Sequence[int | Literal["majority", "all"]] = ("majority",) * 6 + (2, "all")
FIRST_FAULT_START_RANGE = (5.0, 13.0)
FAULT_SECONDS = (8.0, 14.0)
# The control plane waits 5 s before it sends an alert, so that it can group alerts. A short fault
# ends before that wait is over.
SHORT_FAULT_SECONDS = (3.5, 4.5)
# The gap between faults is longer than `stale_after`. An offline agent's last result therefore
# expires during the gap, and the incident can resolve.
SECONDS_BETWEEN_FAULTS = (14.0, 17.0)
# This fraction of monitors can get short faults. Those monitors need a 1 s check interval, which
# doubles their load, so keep the fraction small.
FAST_MONITOR_FRACTION = 0.15
EARLIEST_INSTALLATION_EVENT_SECONDS = 8.0
PING_OUTAGE_START_RANGE = (4.0, 16.0)
PING_OUTAGE_SECONDS = 2 * PING_INTERVAL_SECONDS


@dataclass(frozen=True)
class ScheduledEvent:
    """A monitor event that is scheduled before, during or after an outage."""

    event: str
    at: float
    outage: Span


@dataclass(frozen=True)
class MonitorPlan:
    settings: MonitorSettings
    faults: Sequence[Fault]
    scheduled_events: Sequence[ScheduledEvent] = ()
    # The seconds between the first two pings to a heartbeat monitor.
    first_ping_interval: float = PING_INTERVAL_SECONDS


@dataclass(frozen=True)
class RoundPlan:
    seed: int
    number: int
    event: str
    event_at: float
    monitors: Sequence[MonitorPlan]
    pace: Pace = FAST_PACE

    def rng(self, purpose: str) -> Random:
        """Returns a seeded random generator for `purpose`.

        Each purpose has its own generator, so thread scheduling can't change the random values.
        """
        return Random(f"{self.seed} {self.number} {purpose}")


class LocalOutageBudget:
    """Limits the number of outages that affect only some regions.

    With too many such outages in one region, the control plane would consider its agent faulty.
    """

    def __init__(self, event: str) -> None:
        self._max_local_regions = 2 if event in EVENTS_WITH_LOCAL_PAIRS else 1
        self._remaining = dict.fromkeys(REGIONS, MAX_LOCAL_OUTAGES_PER_REGION)

    def try_reserve(self, regions: Sequence[str]) -> bool:
        """Reserves an outage in these regions. Returns false if a region has reached its limit."""
        if len(regions) > self._max_local_regions:
            return True
        if not all(self._remaining[region] for region in regions):
            return False
        for region in regions:
            self._remaining[region] -= 1
        return True


def generate_rounds(
    seed: int,
    outages: int,
    per_monitor: int,
    installation_events: Sequence[str],
    monitor_events: Sequence[str],
    pace: Pace = FAST_PACE,
) -> list[RoundPlan]:
    """Plans the test rounds. No installation event repeats until all of them have been used."""
    event_order = Random(seed).sample(installation_events, len(installation_events))
    round_count = ceil(outages / OUTAGES_PER_ROUND)
    rounds = []
    for index in range(round_count):
        number = index + 1
        rng = Random(f"{seed} {index}")
        round_outages = len(range(index, outages, round_count))
        event = event_order[index % len(event_order)]
        budget = LocalOutageBudget(event)
        monitors: list[MonitorPlan] = []
        for offset in range(0, round_outages, per_monitor):
            name = f"r{number}-m{len(monitors) + 1}"
            fault_count = min(per_monitor, round_outages - offset)
            events = rng.sample(monitor_events, min(fault_count, len(monitor_events)))
            monitors.append(random_monitor_plan(rng, name, fault_count, events, budget, pace))

        monitors += random_heartbeat_plans(
            rng, f"r{number}", has_edits=event not in CONTROL_PLANE_DOWNTIME_EVENTS
        )
        # The installation event must start early enough to overlap the monitors' outages.
        event_at = EARLIEST_INSTALLATION_EVENT_SECONDS + rng.uniform(
            0, SECONDS_BETWEEN_FAULTS[1] * (per_monitor - 1)
        )
        rounds.append(RoundPlan(seed, number, event, event_at * pace.time_scale, monitors, pace))
    return rounds


def random_monitor_plan(
    rng: Random,
    name: str,
    fault_count: int,
    events: list[str],
    budget: LocalOutageBudget,
    pace: Pace,
) -> MonitorPlan:
    regions = tuple(sorted(rng.sample(REGIONS, min(EVENTS[event].regions for event in events))))
    is_fast = rng.random() < FAST_MONITOR_FRACTION
    faults: list[Fault] = []
    for _ in range(fault_count):
        start = (
            faults[-1].span.end + pace.random_duration(rng, SECONDS_BETWEEN_FAULTS)
            if faults
            else pace.random_duration(rng, FIRST_FAULT_START_RANGE)
        )
        if is_fast:
            faults.append(
                Fault(
                    "short",
                    Span(start, start + pace.random_duration(rng, SHORT_FAULT_SECONDS)),
                    "down",
                )
            )
        else:
            faults.append(random_fault(rng, start, regions, budget, pace))

    interval = pace.short_fault_interval if is_fast else pace.interval
    is_slow = any(fault.kind == "slow" for fault in faults)
    timeout = min(interval, DEFAULT_CHECK_TIMEOUT_SECONDS)
    settings = MonitorSettings(
        name,
        {"team": "shop"},
        interval,
        timeout,
        warns_if_slow=is_slow,
        stale_after=pace.stale_after,
    )
    has_explicit_regions = len(regions) < len(REGIONS) or rng.random() < 0.25
    settings = replace(
        settings,
        regions=regions if has_explicit_regions else ("*",),
        quorum=rng.choice(QUORUM_CHOICES),
    )
    events = sorted(events, key=lambda event: EVENTS[event].deletes_monitor)
    scheduled_events = [
        ScheduledEvent(event, random_event_time(rng, fault.span, pace), fault.span)
        for event, fault in zip(events[::-1], faults[::-1])
    ]
    return MonitorPlan(settings, faults, scheduled_events[::-1])


def random_fault(
    rng: Random, start: float, regions: Sequence[str], budget: LocalOutageBudget, pace: Pace
) -> Fault:
    [kind] = rng.choices(list(FAULT_WEIGHTS), list(FAULT_WEIGHTS.values()))
    span = Span(start, start + pace.random_duration(rng, FAULT_SECONDS))
    region_pair = tuple(sorted(rng.sample(regions, 2)))
    single_region = rng.choice(regions)
    if kind == "slow":
        return Fault(kind, span, "degraded", rng.choice([region_pair, None]))
    if kind == "quorum" and budget.try_reserve(region_pair):
        return Fault(kind, span, "down", region_pair)

    if kind == "below-quorum" and budget.try_reserve((single_region,)):
        return Fault(kind, span, "down", (single_region,))
    return Fault("all-regions", span, "down")


def random_event_time(rng: Random, outage: Span, pace: Pace) -> float:
    time_before_outage = outage.start - pace.random_duration(rng, (0, 4))
    time_after_outage = outage.end + pace.random_duration(rng, (0, 5))
    time_during_outage = rng.uniform(outage.start, outage.end)
    return rng.choice(
        [time_before_outage, time_during_outage, time_during_outage, time_after_outage]
    )


def random_heartbeat_plans(rng: Random, prefix: str, has_edits: bool) -> list[MonitorPlan]:
    def heartbeat_settings(name: str, interval: float = PING_INTERVAL_SECONDS) -> MonitorSettings:
        return MonitorSettings(f"{prefix}-job-{name}", interval=interval, is_job=True)

    stop_time = rng.uniform(*PING_OUTAGE_START_RANGE)
    ping_outage = Span(stop_time, stop_time + PING_OUTAGE_SECONDS)
    # Edit the monitor just after the simulated cron job has missed its deadline.
    edit_at = stop_time + PING_INTERVAL_SECONDS + PING_GRACE_SECONDS + 1
    edited_heartbeat_plans = [
        MonitorPlan(
            heartbeat_settings(name, interval),
            [Fault("job-stops", ping_outage, "down")],
            [ScheduledEvent(f"{name}-job-interval", edit_at, ping_outage)],
        )
        for name, interval in (
            ("longer", PING_INTERVAL_SECONDS),
            ("shorter", LONG_PING_INTERVAL_SECONDS),
        )
    ]
    return [
        *(edited_heartbeat_plans if has_edits else []),
        MonitorPlan(heartbeat_settings("punctual"), []),
        MonitorPlan(
            heartbeat_settings("punctual-too"), [], first_ping_interval=PING_INTERVAL_SECONDS / 2
        ),
        MonitorPlan(heartbeat_settings("stops"), [Fault("job-stops", ping_outage, "down")]),
        MonitorPlan(
            heartbeat_settings("never-reports"),
            [Fault("job-never-reports", Span(-inf, inf), "down")],
        ),
    ]
