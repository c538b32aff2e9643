"""Compares the API's quantiles with exact values computed from the generated checks."""

from bisect import bisect_left
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode

from harness.api import Api
from harness.benchmarks.generated_history import DAY, HOUR, ChecksBySeries, GeneratedCheck
from harness.clock import format_timestamp, parse_timestamp
from harness.spans import Span

MAX_RELATIVE_ERROR = 0.02
PERCENTILES = (50, 95, 99)
QUARTER_DAY_SECONDS = 6 * HOUR
# How many points to request for a chart. With the smaller counts, each point covers six hours or
# more. The API then reads stored summaries instead of individual results.
CHART_POINT_COUNTS = (4, 12, 100)
SECONDS_PER_UNIT = {"s": 1, "m": 60, "h": HOUR, "d": DAY}


@dataclass(frozen=True)
class QuantileError:
    relative_error: float
    description: str


def query_ranges(history_span: Span) -> dict[str, list[Span]]:
    """Returns the time ranges to query.

    Some ranges cover old, compacted results. Others cover recent results, or both kinds.
    """
    first_boundary = (
        history_span.start // QUARTER_DAY_SECONDS * QUARTER_DAY_SECONDS + QUARTER_DAY_SECONDS
    )
    last_boundary = history_span.end // QUARTER_DAY_SECONDS * QUARTER_DAY_SECONDS
    end = history_span.end // 1 + 1
    return {
        "from a quarter of a day": [
            Span(first_boundary, last_boundary),
            Span(first_boundary + QUARTER_DAY_SECONDS, end),
            Span(last_boundary - QUARTER_DAY_SECONDS, last_boundary),
        ],
        "from another time": [
            Span(first_boundary + 4_321, last_boundary - 1_234),
            Span(end - DAY, end),
            Span(end - HOUR, end),
            Span(end - 16 * HOUR, end - 12 * HOUR),
        ],
    }


def quantile_errors(
    reported_stats: Mapping[str, Any], series: list[GeneratedCheck], span: Span, context: str
) -> Iterator[QuantileError]:
    """Compares each reported percentile with the exact value, and yields the relative error.

    The exact value is computed with the nearest-rank method.
    """
    start_index, end_index = (
        bisect_left(series, at, key=lambda check: check.at) for at in (span.start, span.end)
    )
    durations = sorted(
        check.duration_ms for check in series[start_index:end_index] if check.succeeded
    )
    context = f"{context}, {format_timestamp(span.start)} to {format_timestamp(span.end)}"
    counts = end_index - start_index, end_index - start_index - len(durations)
    assert (reported_stats["checks"], reported_stats["failed"]) == counts, (
        f"{context}: (checks, failed) are {counts}, not {reported_stats}"
    )

    for percent in PERCENTILES:
        reported_ms = reported_stats[f"p{percent}"]
        assert (reported_ms is None) == (not durations), (
            f"{context}: p{percent} of {len(durations)} durations is {reported_ms}"
        )
        if durations:
            exact_ms = durations[(len(durations) * percent + 99) // 100 - 1]
            yield QuantileError(
                abs(reported_ms / exact_ms - 1),
                f"{context}: p{percent} is {exact_ms} ms, not {reported_ms}",
            )


def region_comparison_errors(
    api: Api, checks: ChecksBySeries, span: Span
) -> Iterator[QuantileError]:
    items = api.items(
        "region-comparison",
        **{"from": format_timestamp(span.start), "to": format_timestamp(span.end)},
    )
    cells = {(item["monitor"], cell["region"]): cell for item in items for cell in item["regions"]}
    assert cells.keys() == checks.keys(), f"the comparison has {sorted(cells)}"
    for series_key, cell in cells.items():
        yield from quantile_errors(cell, checks[series_key], span, " in ".join(series_key))


def chart_series_errors(api: Api, checks: ChecksBySeries, span: Span) -> Iterator[QuantileError]:
    for monitor in api.items("monitors"):
        for points in CHART_POINT_COUNTS:
            query = urlencode(
                {
                    "from": format_timestamp(span.start),
                    "to": format_timestamp(span.end),
                    "points": points,
                }
            )
            chart = api.call("GET", f"monitors/{monitor['id']}/series?{query}")
            step = int(chart["step"][:-1]) * SECONDS_PER_UNIT[chart["step"][-1]]
            for region in chart["regions"]:
                series_key = monitor["name"], region["region"]
                for point in region["points"]:
                    start = parse_timestamp(point["at"])
                    yield from quantile_errors(
                        point,
                        checks[series_key],
                        Span(start, start + step),
                        " in ".join(series_key),
                    )


def measure_accuracy(api: Api, checks: ChecksBySeries) -> bool:
    """Prints the largest errors, and returns whether they meet the goal."""
    history_span = Span(
        min(series[0].at for series in checks.values()),
        max(series[-1].at for series in checks.values()),
    )
    is_goal_met = True
    for name, find_errors in (
        ("`/region-comparison`", region_comparison_errors),
        ("`/monitors/{id}/series`", chart_series_errors),
    ):
        for kind, spans in query_ranges(history_span).items():
            errors = [error for span in spans for error in find_errors(api, checks, span)]
            worst_error = max(errors, key=lambda error: error.relative_error)
            print(
                f"| {name}, {kind}: largest error of {len(errors):,} quantiles | "
                f"{worst_error.relative_error:.2%} | {MAX_RELATIVE_ERROR:.0%} |"
            )
            if worst_error.relative_error > MAX_RELATIVE_ERROR:
                is_goal_met = False
                print(f"  {worst_error.description}")
    return is_goal_met
