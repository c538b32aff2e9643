"""Scores the detector beside a fixed multiple. The exit code is 1 unless it has better precision and recall."""

import argparse
import subprocess
import sys
from collections.abc import Iterable, Iterator
from itertools import product
from pathlib import Path
from statistics import harmonic_mean, median
from typing import NamedTuple

from .series import DATA_SETS, DAY, DataSet, Series


class Score(NamedTuple):
    right: float
    reports: float
    found: float
    events: float
    months: float

    @property
    def precision(self) -> float:
        return self.right / max(self.reports, 1)

    @property
    def recall(self) -> float:
        return self.found / max(self.events, 1)


def score(series: Series, rows: Iterable[int]) -> Score:
    reports = [row for row in rows if row >= series.first_judged]
    right = sum(any(row in event.rows for event in series.events) for row in reports)
    counted = [event for event in series.events if event.counts_for_recall]
    found = sum(any(row in event.rows for row in reports) for event in counted)
    months = (series.times[-1] - series.times[series.first_judged]) / (30 * DAY)
    return Score(right, len(reports), found, len(counted), months)


def total(scores: Iterable[Score]) -> Score:
    return Score(*(sum(column) for column in zip(*scores, strict=True)))


def tuned(teachers: list[list[Score]], judged: list[list[Score]]) -> Score:
    """Each file has a score for each setting. The best F1 of the teachers chooses the setting."""
    totals = [total(scores) for scores in zip(*teachers, strict=True)]
    best = totals.index(max(totals, key=lambda one: harmonic_mean([one.precision, one.recall])))
    return total(scores[best] for scores in judged)


def cross_validated(files: list[list[Score]]) -> Score:
    return total([tuned(files[::2], files[1::2]), tuned(files[1::2], files[::2])])


def fixed_reports(
    series: Series, ratio: float, slow_values: int, good_values: int
) -> Iterator[int]:
    limit, is_slow, run = ratio * median(series.values[: series.first_judged]), False, 0
    for row, value in enumerate(series.values):
        run = run + 1 if (value > limit) != is_slow else 0
        if run == (good_values if is_slow else slow_values):
            is_slow, run = not is_slow, 0
            if is_slow:
                yield row


def measure(program: Path, data: DataSet, files: list[Series]) -> bool:
    settings = list(product(data.ratios, data.slow_values))
    command = [
        str(program),
        data.kind,
        str(data.interval),
        "shipped",
        *(f"{r},{k}" for r, k in settings),
    ]
    bands, fixed = [], []
    for series in files:
        checks = "".join(
            f"{time} {value}\n" for time, value in zip(series.times, series.values, strict=True)
        )
        lines = subprocess.check_output(command, input=checks, text=True).splitlines()
        bands.append([score(series, map(int, line.split())) for line in lines])
        fixed.append(
            [
                score(series, fixed_reports(series, *setting, data.good_values))
                for setting in settings
            ]
        )
    shipped, peer = total(scores[0] for scores in bands), cross_validated(fixed)
    rows = {
        "the detector, as shipped": shipped,
        "the detector, cross-validated": cross_validated([scores[1:] for scores in bands]),
        "fixed multiple, cross-validated": peer,
        "fixed multiple, tuned on all files": tuned(fixed, fixed),
    }
    for name, one in rows.items():
        figures = (
            f"{one.precision:.2f} | {one.recall:.2f} | {(one.reports - one.right) / one.months:.1f}"
        )
        print(
            f"| `{data.folder}`, {len(files)} series, {one.events} events | {name} | {figures} |",
            flush=True,
        )
    return shipped.precision > peer.precision and shipped.recall > peer.recall


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.latency", description=__doc__
    )
    parser.add_argument(
        "program", type=Path, help="the example `slowdowns` of the control plane's core"
    )
    parser.add_argument("series", type=Path, help="the folder with `round-trips` and `api-latency`")
    options = parser.parse_args()
    print(
        "| set | limit | precision | recall | false reports for a series in a month |\n|---|---|---|---|---|"
    )
    is_better = True
    for data in DATA_SETS:
        files = list(data.read(options.series))
        if len(files) < 2:
            parser.error(f"{options.series / data.folder} needs at least two series")
        is_better &= measure(options.program, data, files)
    return 0 if is_better else 1


sys.exit(main())
