"""Fails unless the slowdown detector has better precision and recall than a fixed threshold."""

import argparse
import subprocess
import sys
from collections.abc import Iterable, Iterator
from itertools import product
from pathlib import Path
from statistics import harmonic_mean, median
from typing import NamedTuple

from .series import DATA_SETS, DAY, DataSet, Series


class DetectionScore(NamedTuple):
    correct_detections: float
    detections: float
    detected_events: float
    events: float
    months: float

    @property
    def precision(self) -> float:
        return self.correct_detections / max(self.detections, 1)

    @property
    def recall(self) -> float:
        return self.detected_events / max(self.events, 1)


def score_detections(series: Series, rows: Iterable[int]) -> DetectionScore:
    detections = [row for row in rows if row >= series.first_scored_row]
    correct_count = sum(any(row in event.rows for event in series.events) for row in detections)
    recall_events = [event for event in series.events if event.counts_for_recall]
    detected_count = sum(any(row in event.rows for row in detections) for event in recall_events)
    months = (series.times[-1] - series.times[series.first_scored_row]) / (30 * DAY)
    return DetectionScore(
        correct_count, len(detections), detected_count, len(recall_events), months
    )


def sum_scores(scores: Iterable[DetectionScore]) -> DetectionScore:
    return DetectionScore(*(sum(column) for column in zip(*scores, strict=True)))


def score_best_setting(
    training_scores: list[list[DetectionScore]], test_scores: list[list[DetectionScore]]
) -> DetectionScore:
    """Picks the best setting on the training set, and returns its score on the test set.

    The best setting has the highest F1 score. Both arguments are indexed as `[series][setting]`.
    """
    totals = [sum_scores(scores) for scores in zip(*training_scores, strict=True)]
    best_index = totals.index(
        max(totals, key=lambda score: harmonic_mean([score.precision, score.recall]))
    )
    return sum_scores(scores[best_index] for scores in test_scores)


def cross_validate(scores_by_series: list[list[DetectionScore]]) -> DetectionScore:
    return sum_scores(
        [
            score_best_setting(scores_by_series[::2], scores_by_series[1::2]),
            score_best_setting(scores_by_series[1::2], scores_by_series[::2]),
        ]
    )


def fixed_threshold_detections(
    series: Series, ratio: float, slow_streak: int, recovery_streak: int
) -> Iterator[int]:
    """Detects slowdowns with a fixed threshold, and yields the row number of each detection.

    The threshold is `ratio` times the median response time of the training rows.
    """
    limit = ratio * median(series.values[: series.first_scored_row])
    is_slow = False
    streak = 0
    for row, value in enumerate(series.values):
        streak = streak + 1 if (value > limit) != is_slow else 0
        if streak == (recovery_streak if is_slow else slow_streak):
            is_slow = not is_slow
            streak = 0
            if is_slow:
                yield row


def compare_with_fixed_threshold(
    detector: Path, data_set: DataSet, all_series: list[Series]
) -> bool:
    settings = list(product(data_set.ratios, data_set.slow_streaks))
    command = [
        str(detector),
        data_set.kind,
        str(data_set.interval),
        "shipped",
        *(f"{ratio},{streak}" for ratio, streak in settings),
    ]
    detector_scores = []

    threshold_scores = []
    for series in all_series:
        checks = "".join(
            f"{time} {value}\n" for time, value in zip(series.times, series.values, strict=True)
        )
        lines = subprocess.check_output(command, input=checks, text=True).splitlines()
        detector_scores.append([score_detections(series, map(int, line.split())) for line in lines])
        threshold_scores.append(
            [
                score_detections(
                    series, fixed_threshold_detections(series, *setting, data_set.recovery_streak)
                )
                for setting in settings
            ]
        )

    default_score = sum_scores(scores[0] for scores in detector_scores)
    threshold_score = cross_validate(threshold_scores)
    rows = {
        "the detector, as shipped": default_score,
        "the detector, cross-validated": cross_validate([scores[1:] for scores in detector_scores]),
        "fixed multiple, cross-validated": threshold_score,
        "fixed multiple, tuned on all files": score_best_setting(
            threshold_scores, threshold_scores
        ),
    }

    for name, score in rows.items():
        columns = (
            f"{score.precision:.2f} | {score.recall:.2f} | "
            f"{(score.detections - score.correct_detections) / score.months:.1f}"
        )
        print(
            f"| `{data_set.directory}`, {len(all_series)} series, {score.events} events | "
            f"{name} | {columns} |",
            flush=True,
        )
    return (
        default_score.precision > threshold_score.precision
        and default_score.recall > threshold_score.recall
    )


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.latency", description=__doc__
    )
    parser.add_argument(
        "program", type=Path, help="the example `slowdowns` of the control plane's core"
    )
    parser.add_argument(
        "series", type=Path, help="the directory that contains `round-trips` and `api-latency`"
    )

    options = parser.parse_args()
    print(
        "| set | limit | precision | recall | false reports for a series in a month |\n"
        "|---|---|---|---|---|"
    )

    beats_threshold = True
    for data_set in DATA_SETS:
        all_series = list(data_set.read(options.series))
        if len(all_series) < 2:
            parser.error(f"{options.series / data_set.directory} needs at least two series")
        beats_threshold &= compare_with_fixed_threshold(options.program, data_set, all_series)
    return 0 if beats_threshold else 1


sys.exit(main())
