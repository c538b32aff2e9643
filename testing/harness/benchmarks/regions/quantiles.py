"""Compares the quantiles of the API with those of the checks as they were generated."""

from bisect import bisect_left
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode

from harness.api import Api
from harness.benchmarks.past import DAY, HOUR, Check, Checks
from harness.clock import from_text, to_text
from harness.spans import Span

GOAL = 0.02
PERCENTS = (50, 95, 99)
QUARTER = 6 * HOUR
# Few points make steps of a quarter of a day or more, which are read from summaries.
POINTS = (4, 12, 100)
UNITS = {"s": 1, "m": 60, "h": HOUR, "d": DAY}


@dataclass(frozen=True)
class Error:
    share: float
    where: str


def ranges(past: Span) -> dict[str, list[Span]]:
    """Ranges with packed days, with rows, and with both."""
    first, last = past.start // QUARTER * QUARTER + QUARTER, past.end // QUARTER * QUARTER
    end = past.end // 1 + 1
    return {
        "from a quarter of a day": [
            Span(first, last),
            Span(first + QUARTER, end),
            Span(last - QUARTER, last),
        ],
        "from another time": [
            Span(first + 4_321, last - 1_234),
            Span(end - DAY, end),
            Span(end - HOUR, end),
            Span(end - 16 * HOUR, end - 12 * HOUR),
        ],
    }


def errors(
    shown: Mapping[str, Any], series: list[Check], span: Span, where: str
) -> Iterator[Error]:
    """A quantile is the shortest duration that this share of the successful checks does not exceed."""
    first, last = (
        bisect_left(series, at, key=lambda check: check.at) for at in (span.start, span.end)
    )
    durations = sorted(check.ms for check in series[first:last] if check.is_good)
    where = f"{where}, {to_text(span.start)} to {to_text(span.end)}"
    counts = last - first, last - first - len(durations)
    assert (shown["checks"], shown["failed"]) == counts, (
        f"{where}: (checks, failed) are {counts}, not {shown}"
    )
    for percent in PERCENTS:
        figure = shown[f"p{percent}"]
        assert (figure is None) == (not durations), (
            f"{where}: p{percent} of {len(durations)} durations is {figure}"
        )
        if durations:
            exact = durations[(len(durations) * percent + 99) // 100 - 1]
            yield Error(abs(figure / exact - 1), f"{where}: p{percent} is {exact} ms, not {figure}")


def comparison_errors(api: Api, checks: Checks, span: Span) -> Iterator[Error]:
    items = api.items("region-comparison", **{"from": to_text(span.start), "to": to_text(span.end)})
    cells = {(item["monitor"], cell["region"]): cell for item in items for cell in item["regions"]}
    assert cells.keys() == checks.keys(), f"the comparison has {sorted(cells)}"
    for place, cell in cells.items():
        yield from errors(cell, checks[place], span, " in ".join(place))


def series_errors(api: Api, checks: Checks, span: Span) -> Iterator[Error]:
    for monitor in api.items("monitors"):
        for points in POINTS:
            query = urlencode(
                {"from": to_text(span.start), "to": to_text(span.end), "points": points}
            )
            chart = api.call("GET", f"monitors/{monitor['id']}/series?{query}")
            step = int(chart["step"][:-1]) * UNITS[chart["step"][-1]]
            for region in chart["regions"]:
                place = monitor["name"], region["region"]
                for point in region["points"]:
                    start = from_text(point["at"])
                    yield from errors(
                        point, checks[place], Span(start, start + step), " in ".join(place)
                    )


def measure(api: Api, checks: Checks) -> bool:
    """Prints the largest errors, and returns whether they meet the goal."""
    past = Span(
        min(series[0].at for series in checks.values()),
        max(series[-1].at for series in checks.values()),
    )
    is_met = True
    for name, find in (
        ("`/region-comparison`", comparison_errors),
        ("`/monitors/{id}/series`", series_errors),
    ):
        for kind, spans in ranges(past).items():
            found = [error for span in spans for error in find(api, checks, span)]
            worst = max(found, key=lambda error: error.share)
            print(
                f"| {name}, {kind}: largest error of {len(found):,} quantiles | {worst.share:.2%} | {GOAL:.0%} |"
            )
            if worst.share > GOAL:
                is_met = False
                print(f"  {worst.where}")
    return is_met
