"""How often a run's monitors are checked, and how long its outages last."""

from collections.abc import Mapping
from dataclasses import dataclass
from random import Random

from .limits import QUIET_END, STALE_AFTER


@dataclass(frozen=True)
class Pace:
    """Times are in seconds."""

    interval: float
    # The interval of the monitors that get short faults.
    short_fault_interval: float
    # Multiplies the drawn durations, which are written for the fast pace.
    stretch: float
    # `None` leaves the product's default.
    stale_after: float | None
    # The time after the last outage of a round, in which all regions see the recovery.
    quiet_end: float

    def draw(self, random: Random, seconds: tuple[float, float]) -> float:
        return random.uniform(*seconds) * self.stretch


FAST = Pace(
    interval=2, short_fault_interval=1, stretch=1, stale_after=STALE_AFTER, quiet_end=QUIET_END
)
# Stored verdicts are up to a minute old, and confirmation checks decide when alerts are sent.
DEFAULT = Pace(interval=60, short_fault_interval=60, stretch=15, stale_after=None, quiet_end=150)
PACES: Mapping[str, Pace] = {"fast": FAST, "default": DEFAULT}
