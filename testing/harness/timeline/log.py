"""What really happened: the requests that the targets saw, and the times of API calls, stops and starts."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Literal

from harness.spans import Span, State

from .limits import DEFAULT_STALE_INTERVALS, STALE_AFTER


class Reading(Enum):
    """The log leaves some things open, such as the moment within an API call at which it took effect.

    The truth is calculated for both extremes, and everything between them is right.
    """

    EARLY = "early"
    LATE = "late"

    def moment(self, call: Span) -> float:
        return call.start if self is Reading.EARLY else call.end


@dataclass(frozen=True)
class Settings:
    name: str
    labels: Mapping[str, str] = field(default_factory=dict)
    interval: float = 2
    timeout: float = 2
    regions: tuple[str, ...] = ("*",)
    quorum: int | Literal["majority", "all"] = "majority"
    fail_after: int = 2
    recover_after: int = 2
    warns_if_slow: bool = False
    is_job: bool = False
    enabled: bool = True
    # `None` leaves the product's default.
    stale_after: float | None = STALE_AFTER

    @property
    def longest_gap(self) -> float:
        """The time without a check after which a region has no data."""
        return self.stale_after or DEFAULT_STALE_INTERVALS * self.interval


@dataclass(frozen=True)
class Revision:
    call: Span
    settings: Settings


@dataclass(frozen=True)
class Request:
    """A check as the target saw it."""

    at: float
    region: str
    answer: State


@dataclass(frozen=True)
class Fault:
    """A time in which the target answers badly, to some regions or (`None`) to all."""

    kind: str
    span: Span
    answer: State
    regions: tuple[str, ...] | None = None
    # Of the requests.
    share: float = 1


@dataclass(frozen=True)
class Suppression:
    """A maintenance window or a silence. Without a label, it names the monitor."""

    kind: Literal["maintenance", "silence"]
    span: Span
    label: tuple[str, str] | None


@dataclass(frozen=True)
class Note:
    """A line for the report of a failure."""

    span: Span
    text: str


@dataclass
class MonitorLog:
    revisions: list[Revision] = field(default_factory=list)
    faults: list[Fault] = field(default_factory=list)
    requests: list[Request] = field(default_factory=list)
    # The calls of a job that the control plane accepted.
    reports: list[Span] = field(default_factory=list)
    suppressions: list[Suppression] = field(default_factory=list)
    deleted: bool = False
    notes: list[Note] = field(default_factory=list)

    def settings_at(self, at: float, reading: Reading) -> Settings:
        earlier = [one for one in self.revisions if reading.moment(one.call) <= at]
        return (earlier or self.revisions[:1])[-1].settings

    def was_good(self, span: Span) -> bool:
        """Whether a check or a run of the job succeeded."""
        checks = (one.at for one in self.requests if one.answer != "down")
        return any(map(span.contains, checks)) or any(span.overlap(call) for call in self.reports)


@dataclass
class InstallationLog:
    """The events of the installation during one round."""

    # From the signal to the control plane until it is ready again.
    absences: list[Span] = field(default_factory=list)
    agent_stops: list[tuple[str, Span]] = field(default_factory=list)
    # The regions whose last agent was revoked.
    revocations: dict[str, Span] = field(default_factory=dict)
    notes: list[Note] = field(default_factory=list)
