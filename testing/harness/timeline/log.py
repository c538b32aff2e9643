"""Records what really happened: requests to the targets, API calls, and process restarts."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Literal

from harness.spans import Span, State

from .limits import DEFAULT_STALE_INTERVALS, STALE_AFTER_SECONDS


class Interpretation(Enum):
    """Selects the earliest or latest possible time of an event.

    Some times are uncertain. For example, an edit takes effect at some point during its API call.
    The test computes the expected results for both extremes, and accepts any value between them.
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
        """A region's data becomes stale after this many seconds without a check."""
        return self.stale_after or DEFAULT_STALE_INTERVALS * self.interval


@dataclass(frozen=True)
class Revision:
    api_call: Span
    settings: MonitorSettings


@dataclass(frozen=True)
class Request:
    """A check request that the target received. `state` says how the target responded."""

    at: float
    region: str
    state: State


@dataclass(frozen=True)
class Fault:
    """A period in which the target fails or is slow. `regions=None` means all regions."""

    kind: str
    span: Span
    state: State
    regions: tuple[str, ...] | None = None
    # The fraction of requests that are affected.
    failure_rate: float = 1


@dataclass(frozen=True)
class Suppression:
    """A maintenance window or a silence. It selects monitors by `label` if set, or else by name."""

    kind: Literal["maintenance", "silence"]
    span: Span
    label: tuple[str, str] | None


@dataclass(frozen=True)
class LogEntry:
    """One action that the test performed. The entries are printed if the test fails."""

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

    # The periods in which the control plane was down. Each period starts at the stop signal, and
    # ends when the control plane is ready again.
    downtimes: list[Span] = field(default_factory=list)
    agent_stops: list[tuple[str, Span]] = field(default_factory=list)
    # Maps a region to the time span in which the test revoked the region's last agent.
    revocations: dict[str, Span] = field(default_factory=dict)
    entries: list[LogEntry] = field(default_factory=list)
