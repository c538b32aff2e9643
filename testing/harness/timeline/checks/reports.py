"""Checks `GET /reports`, which also has deleted monitors, and the bad time of objectives."""

from collections.abc import Iterator
from math import inf

from harness.answers import Answers
from harness.spans import Bounds, time_in

from ..limits import SAME_FIGURE
from ..truth import Truth
from .history import COMPARED

# Uptime is rounded down to millionths.
ROUNDING = 2e-6


def is_wrong(truth: Truth, true: Bounds, said: float) -> bool:
    """A report covers all sections of the round, and each has its tolerance."""
    return true.error(said) > truth.tolerance * len(truth.sections()) + lost_seconds(truth)


def lost_seconds(truth: Truth) -> float:
    """After an absence of the control plane, a monitor may be deleted before its results arrive."""
    if not truth.is_lost(truth.span):
        return 0.0
    return truth.log.revisions[-1].call.end - truth.installation.absences[0].start


def times_are_true(truth: Truth, answers: Answers) -> Iterator[str]:
    if not answers.report:
        yield "the report lacks the monitor"
        return
    if answers.report.is_deleted != truth.log.deleted:
        yield f"the report says that the monitor {'is deleted' if answers.report.is_deleted else 'exists'}"
    seconds, uptime = answers.report.time.seconds, answers.report.time.uptime
    for state in COMPARED:
        true, said = time_in(state, truth.history, truth.span), seconds[state]
        if is_wrong(truth, true, said):
            yield f"the report has {said:.1f} s {state} instead of {true}"
        in_history = sum(section.seconds[state] for section in answers.history)
        if answers.history and abs(said - in_history) > SAME_FIGURE:
            yield f"the report has {said:.2f} s {state}, and history {in_history:.2f} s"
    good = seconds["up"] + seconds["degraded"]
    known = good + seconds["down"]
    if (uptime is None) != (known == 0) or abs((uptime or 0) * known - good) > ROUNDING * known:
        yield f"the report has an uptime of {uptime} for {good:.3f} good seconds of {known:.3f}"


def outages_are_true(truth: Truth, answers: Answers) -> Iterator[str]:
    listed = answers.report.outages if answers.report else []
    for outage in truth.outages:
        found = [one for one in listed if one.overlap(outage.span)]
        name = f"the outage from {outage.span.text(truth.span.start)}"
        if not found and outage.is_certain:
            yield f"the report lacks {name}"
        if (
            found
            and outage.is_distinct
            and (len(found) > 1 or outage.length.error(found[0].length) > truth.tolerance)
        ):
            yield f"the report lists {name} as {', '.join(one.text(truth.span.start) for one in found)}"
    for one in listed:
        if not any(one.widened(truth.tolerance).overlap(outage.span) for outage in truth.outages):
            yield f"the monitor was not down during the report's outage from {one.text(truth.span.start)}"


def bad_time_is_true(truth: Truth, answers: Answers) -> Iterator[str]:
    if not answers.report or answers.report.bad_seconds is None:
        yield "the report lacks the monitor's objective"
        return
    true, said = time_in("down", truth.history, truth.span), answers.report.bad_seconds
    if is_wrong(truth, true, said):
        yield f"the objective has {said:.1f} s of bad time instead of {true}"
    if abs(said - (down := answers.report.time.seconds["down"])) > SAME_FIGURE:
        yield f"the objective has {said:.2f} s of bad time, and its monitor was down for {down:.2f} s"


def objective_is_met_only_while_checked(truth: Truth, answers: Answers) -> Iterator[str]:
    if answers.objective == "met" and not truth.log.revisions[-1].settings.enabled:
        yield "the objective is met, although nobody checks its monitor"


def mail_invents_nothing(truth: Truth, answers: Answers) -> Iterator[str]:
    """A mail cannot be corrected. It may lack the results of an agent that was away, but must not guess them."""
    if not answers.mailed:
        return
    may_lack_results = truth.installation.absences or truth.installation.agent_stops
    for state in COMPARED:
        true, said = time_in(state, truth.history, truth.span), answers.mailed.seconds[state]
        if may_lack_results:
            true = Bounds(0, inf if state == "unknown" else true.most)
        if is_wrong(truth, true, said):
            yield f"the mailed report has {said:.1f} s {state} instead of {true}"
