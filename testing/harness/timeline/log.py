"""Records what really happened: requests to the targets, API calls, and process restarts."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Literal

from harness.spans import Span, State

from .limits import DEFAULT_STALE_INTERVALS, STALE_AFTER_SECONDS


class Interpretation(Enum):
    """Chooses the earliest or latest time for an uncertain event, such as an API call's effect.

    The expected results are computed for both choices, and any value between them is accepted.
    """

    EARLY = "early"
    LATE = "late"

    def effective_time(self, call: Span) -> float:
        return call.start if self is Interpretation.EARLY else call.end


@dataclass(frozen=True)
class MonitorSettings:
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
    # If this is `None`, the monitor uses HyperVerge's default of three check intervals.
    stale_after: float | None = STALE_AFTER_SECONDS

    @property
    def effective_stale_after(self) -> float:
        """The time without a check after which a region has no data."""
        return self.stale_after or DEFAULT_STALE_INTERVALS * self.interval


@dataclass(frozen=True)
class Revision:
    api_call: Span
    settings: MonitorSettings


@dataclass(frozen=True)
class Request:
    """Records a check request that the target received, and the state that the target simulated."""

    at: float
    region: str
    state: State


@dataclass(frozen=True)
class Fault:
    """A period in which the target fails or is slow. If `regions` is `None`, all are affected."""

    kind: str
    span: Span
    state: State
    regions: tuple[str, ...] | None = None
    # The fraction of requests that are affected.
    failure_rate: float = 1


@dataclass(frozen=True)
class Suppression:
    """A maintenance window or silence. If `label` is `None`, it matches the monitor by name."""

    kind: Literal["maintenance", "silence"]
    span: Span
    label: tuple[str, str] | None


@dataclass(frozen=True)
class LogEntry:
    """An action that is printed when the test fails."""

    span: Span
    text: str


@dataclass
class MonitorLog:
    revisions: list[Revision] = field(default_factory=list)
    faults: list[Fault] = field(default_factory=list)
    requests: list[Request] = field(default_factory=list)
    # The heartbeat pings that the control plane accepted.
    pings: list[Span] = field(default_factory=list)
    suppressions: list[Suppression] = field(default_factory=list)
    deleted: bool = False
    entries: list[LogEntry] = field(default_factory=list)

    def settings_at(self, at: float, interpretation: Interpretation) -> MonitorSettings:
        earlier_revisions = [
            revision
            for revision in self.revisions
            if interpretation.effective_time(revision.api_call) <= at
        ]
        return (earlier_revisions or self.revisions[:1])[-1].settings

    def had_success(self, span: Span) -> bool:
        """Returns whether any check passed, or any ping was accepted, during `span`."""
        checks = (request.at for request in self.requests if request.state != "down")
        return any(map(span.contains, checks)) or any(span.overlap(call) for call in self.pings)


@dataclass
class InstallationLog:
    """Records when the control plane and agents were stopped or changed during one test round."""

    # Control plane downtimes, each from the stop signal until it is ready again.
    downtimes: list[Span] = field(default_factory=list)
    agent_stops: list[tuple[str, Span]] = field(default_factory=list)
    # The regions whose last agent was revoked.
    revocations: dict[str, Span] = field(default_factory=dict)
    entries: list[LogEntry] = field(default_factory=list)
