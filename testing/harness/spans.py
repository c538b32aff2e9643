"""Time intervals, and a monitor's state over time. Times are Unix seconds."""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import inf
from typing import Literal

# `none` marks time that is excluded from history: before the first check, and while paused.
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

    def text(self, origin: float) -> str:
        return f"{self.start - origin:.1f} to {self.end - origin:.1f}"


@dataclass(frozen=True)
class Bounds:
    """The lower and upper bounds of a duration, in seconds."""

    least: float
    most: float

    def error(self, value: float) -> float:
        return max(0.0, self.least - value, value - self.most)

    def __str__(self) -> str:
        least = f"{self.least:.1f}"
        most = f"{self.most:.1f}"
        return f"{least} s" if least == most else f"{least} to {most} s"


class Track:
    """A state over time. It is `none` before the first change."""

    def __init__(self, changes: Iterable[tuple[float, State]]) -> None:
        self.times: list[float] = [-inf]
        self.states: list[State] = ["none"]
        for at, state in sorted(dict(changes).items()):
            if state != self.states[-1]:
                self.times.append(at)
                self.states.append(state)

    @staticmethod
    def sampled(times: Iterable[float], state_at: Callable[[float], State]) -> "Track":
        return Track((at, state_at(at)) for at in times if -inf < at < inf)

    def at(self, time: float) -> State:
        return self.states[bisect_right(self.times, time) - 1]

    def pieces(self, within: Span) -> list[tuple[Span, State]]:
        return [(span, self.at(span.start)) for span in split(within, self.times)]

    def spans(self, state: State, within: Span) -> list[Span]:
        return [span for span, span_state in self.pieces(within) if span_state == state]


def split(span: Span, times: Iterable[float]) -> list[Span]:
    boundaries = sorted({span.start, span.end, *filter(span.contains, times)})
    return [Span(start, end) for start, end in pairwise(boundaries)]


def time_in(state: State, tracks: Sequence[Track], within: Span) -> Bounds:
    """Returns bounds for the time spent in `state`.

    The lower bound counts time when all tracks are in the state, and the upper bound counts time
    when any track is.
    """
    least = most = 0.0
    for span in split(within, (at for track in tracks for at in track.times)):
        in_state = [track.at(span.start) == state for track in tracks]
        least += span.length * all(in_state)
        most += span.length * any(in_state)
    return Bounds(least, most)
