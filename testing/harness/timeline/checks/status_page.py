"""Checks the JSON of a status page that has one component per monitor."""

from collections.abc import Iterator
from math import inf

from harness.responses import Observations
from harness.spans import Span

from ..limits import CONSISTENCY_TOLERANCE
from ..truth import GroundTruth

# Releases up to 0.4.0 use the second headline.
OPERATIONAL_HEADLINES = ("All systems operational", "Everything is up")


def is_down(truth: GroundTruth, at: float) -> bool:
    return any(track.at(at) == "down" for track in truth.history)


def check_uptime_matches_history(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    view = observations.page
    if view is None or view.history is None:
        return
    shown = view.part.uptime
    recorded = view.history.uptime
    if shown is None or recorded is None:
        is_same = shown == recorded
    else:
        monitored_seconds = sum(view.history.seconds[state] for state in ("up", "degraded", "down"))
        # The page's timestamp is truncated to seconds, so its uptime may cover up to one more
        # second.
        rounding_allowance = recorded if is_down(truth, view.page.at) else 1 - recorded
        is_same = (
            abs(shown - recorded) * monitored_seconds <= CONSISTENCY_TOLERANCE + rounding_allowance
        )
    if not is_same:
        yield f"the page shows an uptime of {shown}, and history {recorded}"


def check_current_state(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    """Checks the page after the round, when all targets are healthy and maintenance has ended."""
    view = observations.page
    if view is None:
        return
    if view.page.at < truth.span.end:
        yield "the page is older than the end of the round"
    elif truth.log.deleted:
        if view.page.headline in OPERATIONAL_HEADLINES:
            yield f"the page says {view.page.headline!r}, although a part has lost its monitor"
    elif all(track.at(view.page.at) == "up" for track in truth.history):
        if view.part.state != "up":
            yield f"the part is {view.part.state}, although its monitor is up"
        if view.page.headline not in OPERATIONAL_HEADLINES and all(
            part.state == "up" for part in view.page.parts.values()
        ):
            yield f"the page says {view.page.headline!r}, although all parts are up"


def check_up_requires_passing_check(
    truth: GroundTruth, observations: Observations
) -> Iterator[str]:
    if (
        observations.page
        and observations.page.part.state == "up"
        and not truth.log.had_success(Span(-inf, observations.page.page.at))
    ):
        yield "the part is up, although its monitor never was"
