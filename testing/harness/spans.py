"""Time intervals, and a monitor's state over time. Times are Unix seconds."""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import inf
from typing import Literal

# `none` means that the monitor has no history at that time. This applies before its first check,
# and while it is paused.
State = Literal["up", "degraded", "down", "unknown", "maintenance", "none"]


@dataclass(frozen=True)
class Span:
    start: float
    end: float

    @property
    def length(self) -> float:
        return self.end - self.start

    def contains(self, at: float) -> bool:
        return self.start <= at < self.end

    def covers(self, other: "Span") -> bool:
        return self.start <= other.start and other.end <= self.end

    def overlap(self, other: "Span") -> float:
        return max(0.0, min(self.end, other.end) - max(self.start, other.start))

    def widened(self, seconds: float) -> "Span":
        return Span(self.start - seconds, self.end + seconds)

    def shifted(self, seconds: float) -> "Span":
        return Span(self.start + seconds, self.end + seconds)

    def describe(self, origin: float) -> str:
        return f"{self.start - origin:.1f} to {self.end - origin:.1f}"


@dataclass(frozen=True)
class Bounds:
    """The lower and upper bounds of a duration, in seconds."""

    lower: float
    upper: float

    def error(self, value: float) -> float:
        return max(0.0, self.lower - value, value - self.upper)

    def __str__(self) -> str:
        lower = f"{self.lower:.1f}"
        upper = f"{self.upper:.1f}"
        return f"{lower} s" if lower == upper else f"{lower} to {upper} s"


class StateTrack:
    """Records how a monitor's state changes over time. The initial state is `none`."""

    def __init__(self, changes: Iterable[tuple[float, State]]) -> None:
        self.times: list[float] = [-inf]
        self.states: list[State] = ["none"]
        for at, state in sorted(dict(changes).items()):
            if state != self.states[-1]:
                self.times.append(at)
                self.states.append(state)

    @staticmethod
    def sampled(times: Iterable[float], state_at: Callable[[float], State]) -> "StateTrack":
        return StateTrack((at, state_at(at)) for at in times if -inf < at < inf)

    def at(self, time: float) -> State:
        return self.states[bisect_right(self.times, time) - 1]

    def segments(self, within: Span) -> list[tuple[Span, State]]:
        return [(span, self.at(span.start)) for span in split_span(within, self.times)]

    def spans(self, state: State, within: Span) -> list[Span]:
        return [span for span, span_state in self.segments(within) if span_state == state]


def split_span(span: Span, times: Iterable[float]) -> list[Span]:
    boundaries = sorted({span.start, span.end, *filter(span.contains, times)})
    return [Span(start, end) for start, end in pairwise(boundaries)]


def time_in_state(state: State, tracks: Sequence[StateTrack], within: Span) -> Bounds:
    """Returns the minimum and maximum time spent in `state`.

    Each track is one possible history of the monitor. The minimum counts the time when all tracks
    are in `state`. The maximum counts the time when at least one track is.
    """
    lower = upper = 0.0
    for span in split_span(within, (at for track in tracks for at in track.times)):
        in_state = [track.at(span.start) == state for track in tracks]
        lower += span.length * all(in_state)
        upper += span.length * any(in_state)
    return Bounds(lower, upper)
