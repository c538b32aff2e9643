"""Defines how often the timeline test checks its monitors, and how long its outages last."""

from collections.abc import Mapping
from dataclasses import dataclass
from random import Random

from .limits import COOLDOWN_SECONDS, STALE_AFTER_SECONDS


@dataclass(frozen=True)
class Pace:
    """The timing of a run, in seconds."""

    interval: float
    # The check interval for monitors whose targets fail only briefly.
    short_fault_interval: float
    # Test plans give their durations for `FAST_PACE`. This factor scales them to this pace.
    time_scale: float
    # If this is `None`, monitors use HyperVerge's default of three check intervals.
    stale_after: float | None
    # After the last outage of a round, the test waits this long for all regions to see the
    # recovery.
    cooldown: float

    def random_duration(self, rng: Random, seconds: tuple[float, float]) -> float:
        return rng.uniform(*seconds) * self.time_scale


FAST_PACE = Pace(
    interval=2,
    short_fault_interval=1,
    time_scale=1,
    stale_after=STALE_AFTER_SECONDS,
    cooldown=COOLDOWN_SECONDS,
)
# This pace uses HyperVerge's default check interval. At that interval, confirmation checks
# determine how soon an alert is sent.
DEFAULT_PACE = Pace(
    interval=60, short_fault_interval=60, time_scale=15, stale_after=None, cooldown=150
)
PACES: Mapping[str, Pace] = {"fast": FAST_PACE, "default": DEFAULT_PACE}
