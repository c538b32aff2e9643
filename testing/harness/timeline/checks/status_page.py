"""Checks the JSON of a status page that has one component per monitor."""

from collections.abc import Iterator
from math import inf

from harness.responses import Observations
from harness.spans import Span

from ..limits import CONSISTENCY_TOLERANCE_SECONDS
from ..truth import GroundTruth

OPERATIONAL_HEADLINE = "All systems operational"


def is_down(truth: GroundTruth, at: float) -> bool:
    return any(track.at(at) == "down" for track in truth.history)


def check_uptime_matches_history(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    view = observations.page
    if view is None or view.history is None:
        return
    page_uptime = view.part.uptime
    history_uptime = view.history.uptime
    if page_uptime is None or history_uptime is None:
        is_same = page_uptime == history_uptime
    else:
        monitored_seconds = sum(view.history.seconds[state] for state in ("up", "degraded", "down"))
        # The page's timestamp is rounded down to a whole second. The page's uptime may therefore
        # cover up to one second more than `view.history` does.
        rounding_allowance = history_uptime if is_down(truth, view.page.at) else 1 - history_uptime
        is_same = (
            abs(page_uptime - history_uptime) * monitored_seconds
            <= CONSISTENCY_TOLERANCE_SECONDS + rounding_allowance
        )
    if not is_same:
        yield f"the page shows an uptime of {page_uptime}, and history {history_uptime}"


def check_current_state(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    """Checks the status page after the round. By then, all outages and maintenance have ended."""
    view = observations.page
    if view is None:
        return
    if view.page.at < truth.span.end:
        yield "the page is older than the end of the round"
    elif truth.log.deleted:
        if view.page.headline == OPERATIONAL_HEADLINE:
            yield f"the page says {view.page.headline!r}, although the monitor of a component was deleted"
    elif all(track.at(view.page.at) == "up" for track in truth.history):
        if view.part.state != "up":
            yield f"the component is {view.part.state}, although its monitor is up"
        if view.page.headline != OPERATIONAL_HEADLINE and all(
            part.state == "up" for part in view.page.parts.values()
        ):
            yield f"the page says {view.page.headline!r}, although all components are up"


def check_up_requires_passing_check(
    truth: GroundTruth, observations: Observations
) -> Iterator[str]:
    if (
        observations.page
        and observations.page.part.state == "up"
        and not truth.log.had_success(Span(-inf, observations.page.page.at))
    ):
        yield "the component is up, although no check has passed"
