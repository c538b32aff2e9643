"""Reads labelled series: CSV with `time` in Unix seconds, `value` in ms, and `label`."""

import csv
import gzip
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path
from statistics import median

DAY = 86_400


@dataclass(frozen=True)
class Event:
    """A report in one of these rows is right."""

    rows: range
    counts_for_recall: bool


@dataclass(frozen=True)
class Series:
    times: list[int]
    values: list[float]
    # The rows before this one only teach.
    first_judged: int
    events: list[Event]


def rises(values: list[float], labels: list[bool]) -> Iterator[Event]:
    """A label begins a change. Recall counts rises of at least 5 % that last 8 rows."""
    edges = [0, *(row for row, label in enumerate(labels) if label and row), len(values)]
    for before, row, after in zip(edges, edges[1:], edges[2:], strict=False):
        rise = median(values[row:after]) / median(values[before:row])
        if rise > 1:
            yield Event(range(row - 2, row + 16), rise >= 1.05 and after - row >= 8)


def unusual_hours(_values: list[float], labels: list[bool]) -> Iterator[Event]:
    for label, run in groupby(range(len(labels)), labels.__getitem__):
        if label:
            rows = list(run)
            yield Event(range(rows[0] - 1, rows[-1] + 2), True)


@dataclass(frozen=True)
class DataSet:
    folder: str
    kind: str
    interval: int
    teaching_days: int
    events: Callable[[list[float], list[bool]], Iterator[Event]]
    # How many good values end a report of the fixed multiple.
    good_values: int
    # The settings that tuning chooses from.
    ratios: tuple[float, ...]
    slow_values: tuple[int, ...]

    def read(self, root: Path) -> Iterator[Series]:
        """Skips empty values, and series that are mostly empty."""
        for file in sorted((root / self.folder).glob("*.csv*")):
            data = gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
            lines = list(csv.DictReader(data.decode().splitlines()))
            rows = [row for row in lines if row["value"]]
            if 2 * len(rows) <= len(lines):
                continue
            times, values = (
                [int(row["time"]) for row in rows],
                [float(row["value"]) for row in rows],
            )
            first = sum(time < times[0] + self.teaching_days * DAY for time in times)
            events = self.events(values, [row["label"] == "1" for row in rows])
            yield Series(
                times, values, first, [event for event in events if event.rows[-1] > first]
            )


DATA_SETS = (
    DataSet(
        "round-trips", "icmp", 240, 1, rises, 8, (1.02, 1.03, 1.05, 1.1, 1.25, 1.5), (2, 3, 5, 8)
    ),
    DataSet(
        "api-latency", "http", 3_600, 3, unusual_hours, 3, (1.1, 1.25, 1.5, 2, 3, 5), (1, 2, 3, 5)
    ),
)
