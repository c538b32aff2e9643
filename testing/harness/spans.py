"""Spans of time, and tracks that give a state for each moment. Times are Unix seconds."""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import inf
from typing import Literal

# `none` is time that history does not count: before the first check, and while paused.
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

    def widened(self, by: float) -> "Span":
        return Span(self.start - by, self.end + by)

    def shifted(self, by: float) -> "Span":
        return Span(self.start + by, self.end + by)

    def text(self, origin: float) -> str:
        return f"{self.start - origin:.1f} to {self.end - origin:.1f}"


@dataclass(frozen=True)
class Bounds:
    """The least and the most that a duration can be."""

    least: float
    most: float

    def error(self, figure: float) -> float:
        return max(0.0, self.least - figure, figure - self.most)

    def __str__(self) -> str:
        least, most = f"{self.least:.1f}", f"{self.most:.1f}"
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
        return [span for span, found in self.pieces(within) if found == state]


def split(span: Span, times: Iterable[float]) -> list[Span]:
    cuts = sorted({span.start, span.end, *filter(span.contains, times)})
    return [Span(start, end) for start, end in pairwise(cuts)]


def time_in(state: State, tracks: Sequence[Track], within: Span) -> Bounds:
    """The time in which all tracks have the state, and the time in which any has it."""
    least = most = 0.0
    for span in split(within, (at for track in tracks for at in track.times)):
        agree = [track.at(span.start) == state for track in tracks]
        least += span.length * all(agree)
        most += span.length * any(agree)
    return Bounds(least, most)
