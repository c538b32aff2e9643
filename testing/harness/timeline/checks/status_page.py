"""Checks the JSON of a status page, which has a part for each monitor."""

from collections.abc import Iterator
from math import inf

from harness.answers import Answers
from harness.spans import Span

from ..limits import SAME_FIGURE
from ..truth import Truth

# Releases up to 0.4.0 use the second headline.
ALL_UP = ("All systems operational", "Everything is up")


def is_down(truth: Truth, at: float) -> bool:
    return any(track.at(at) == "down" for track in truth.history)


def uptime_equals_history(truth: Truth, answers: Answers) -> Iterator[str]:
    view = answers.page
    if view is None or view.history is None:
        return
    shown, recorded = view.part.uptime, view.history.uptime
    if shown is None or recorded is None:
        is_same = shown == recorded
    else:
        known = sum(view.history.seconds[state] for state in ("up", "degraded", "down"))
        # The page gives its time in whole seconds, so it may count up to one more second.
        last_second = recorded if is_down(truth, view.page.at) else 1 - recorded
        is_same = abs(shown - recorded) * known <= SAME_FIGURE + last_second
    if not is_same:
        yield f"the page shows an uptime of {shown}, and history {recorded}"


def state_is_true(truth: Truth, answers: Answers) -> Iterator[str]:
    """The page is read after the round, when all targets are healthy and all windows are over."""
    view = answers.page
    if view is None:
        return
    if view.page.at < truth.span.end:
        yield "the page is older than the end of the round"
    elif truth.log.deleted:
        if view.page.headline in ALL_UP:
            yield f"the page says {view.page.headline!r}, although a part has lost its monitor"
    elif all(track.at(view.page.at) == "up" for track in truth.history):
        if view.part.state != "up":
            yield f"the part is {view.part.state}, although its monitor is up"
        if view.page.headline not in ALL_UP and all(
            part.state == "up" for part in view.page.parts.values()
        ):
            yield f"the page says {view.page.headline!r}, although all parts are up"


def part_is_up_only_after_a_good_check(truth: Truth, answers: Answers) -> Iterator[str]:
    if (
        answers.page
        and answers.page.part.state == "up"
        and not truth.log.was_good(Span(-inf, answers.page.page.at))
    ):
        yield "the part is up, although its monitor never was"
