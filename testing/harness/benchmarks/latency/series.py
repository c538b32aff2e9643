"""Reads response times from CSV files.

The columns are `time` (Unix seconds), `value` (milliseconds) and `label`.
"""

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
    """A known slowdown in the data set. A detection is correct if its row number is in `rows`."""

    rows: range
    counts_for_recall: bool


@dataclass(frozen=True)
class Series:
    times: list[int]
    values: list[float]
    # Scoring starts at this row. The detector uses the earlier rows to learn its baseline.
    first_scored_row: int
    events: list[LabelledEvent]


def find_latency_increases(values: list[float], labels: list[bool]) -> Iterator[LabelledEvent]:
    """Yields an event for each labelled row at which the median response time rises.

    An event counts towards recall only if the rise is at least 5% and lasts at least 8 rows.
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
    # The fixed-threshold detector reports a recovery after this many normal values in a row.
    recovery_streak: int
    # Candidate settings for the fixed-threshold detector. A slow streak is the number of slow
    # values in a row that triggers a detection. The benchmark tries every combination.
    ratios: tuple[float, ...]
    slow_streaks: tuple[int, ...]

    def read(self, root: Path) -> Iterator[Series]:
        """Yields one series per CSV file.

        Rows without a value are dropped. A file is skipped if at least half of its rows have no
        value.
        """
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
