"""Reads response times from CSV files with `time` (Unix seconds), `value` (ms) and `label`."""

import csv
import gzip
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path
from statistics import median

DAY = 86_400


@dataclass(frozen=True)
class LabelledEvent:
    """A labelled slowdown. A detection within `rows` is a true positive."""

    rows: range
    counts_for_recall: bool


@dataclass(frozen=True)
class Series:
    times: list[int]
    values: list[float]
    # The detector learns its baseline from the rows before this index, so they aren't scored.
    first_scored_row: int
    events: list[LabelledEvent]


def find_latency_increases(values: list[float], labels: list[bool]) -> Iterator[LabelledEvent]:
    """Yields the labelled change points at which the median response time rises.

    Only rises of at least 5% that last at least 8 rows count towards recall.
    """
    change_points = [0, *(row for row, label in enumerate(labels) if label and row), len(values)]
    for previous_change, row, next_change in zip(
        change_points, change_points[1:], change_points[2:], strict=False
    ):
        increase_ratio = median(values[row:next_change]) / median(values[previous_change:row])
        if increase_ratio > 1:
            yield LabelledEvent(
                range(row - 2, row + 16), increase_ratio >= 1.05 and next_change - row >= 8
            )


def find_anomalous_hours(_values: list[float], labels: list[bool]) -> Iterator[LabelledEvent]:
    for label, run in groupby(range(len(labels)), labels.__getitem__):
        if label:
            rows = list(run)
            yield LabelledEvent(range(rows[0] - 1, rows[-1] + 2), True)


@dataclass(frozen=True)
class DataSet:
    directory: str
    kind: str
    interval: int
    training_days: int
    events: Callable[[list[float], list[bool]], Iterator[LabelledEvent]]
    # The number of consecutive normal values after which the fixed threshold reports a recovery.
    recovery_streak: int
    # Tuning tries every combination of threshold ratio and number of consecutive slow values.
    ratios: tuple[float, ...]
    slow_streaks: tuple[int, ...]

    def read(self, root: Path) -> Iterator[Series]:
        """Yields one series per CSV file. Skips rows without a value, and mostly empty files."""
        for file in sorted((root / self.directory).glob("*.csv*")):
            data = gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
            lines = list(csv.DictReader(data.decode().splitlines()))
            rows = [row for row in lines if row["value"]]
            if 2 * len(rows) <= len(lines):
                continue
            times = [int(row["time"]) for row in rows]
            values = [float(row["value"]) for row in rows]
            first_scored_row = sum(time < times[0] + self.training_days * DAY for time in times)
            events = self.events(values, [row["label"] == "1" for row in rows])
            yield Series(
                times,
                values,
                first_scored_row,
                [event for event in events if event.rows[-1] > first_scored_row],
            )


DATA_SETS = (
    DataSet(
        "round-trips",
        "icmp",
        240,
        1,
        find_latency_increases,
        8,
        (1.02, 1.03, 1.05, 1.1, 1.25, 1.5),
        (2, 3, 5, 8),
    ),
    DataSet(
        "api-latency",
        "http",
        3_600,
        3,
        find_anomalous_hours,
        3,
        (1.1, 1.25, 1.5, 2, 3, 5),
        (1, 2, 3, 5),
    ),
)
