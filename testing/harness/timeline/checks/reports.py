"""Checks `GET /reports`, including deleted monitors and the downtime counted against SLOs."""

from collections.abc import Iterator
from math import inf

from harness.answers import Answers
from harness.spans import Bounds, time_in

from ..limits import CONSISTENCY_TOLERANCE
from ..truth import GroundTruth
from .history import COMPARED_STATES

# Uptime is rounded down to millionths.
UPTIME_ROUNDING_ERROR = 2e-6


def exceeds_tolerance(truth: GroundTruth, expected: Bounds, reported: float) -> bool:
    """Allows one tolerance per section, because a report covers the whole round."""
    return expected.error(reported) > truth.tolerance * len(truth.sections()) + lost_seconds(truth)


def lost_seconds(truth: GroundTruth) -> float:
    """Returns the history that may be lost by deleting the monitor before its backlog arrives."""
    if not truth.results_may_be_lost(truth.span):
        return 0.0
    return truth.log.revisions[-1].api_call.end - truth.installation.downtimes[0].start


def check_state_durations(truth: GroundTruth, answers: Answers) -> Iterator[str]:
    if not answers.report:
        yield "the report lacks the monitor"
        return
    if answers.report.is_deleted != truth.log.deleted:
        yield (
            "the report says that the monitor "
            f"{'is deleted' if answers.report.is_deleted else 'exists'}"
        )

    seconds = answers.report.time.seconds
    uptime = answers.report.time.uptime
    for state in COMPARED_STATES:
        expected = time_in(state, truth.history, truth.span)
        reported = seconds[state]
        if exceeds_tolerance(truth, expected, reported):
            yield f"the report has {reported:.1f} s {state} instead of {expected}"
        in_history = sum(section.seconds[state] for section in answers.history)
        if answers.history and abs(reported - in_history) > CONSISTENCY_TOLERANCE:
            yield f"the report has {reported:.2f} s {state}, and history {in_history:.2f} s"

    available_seconds = seconds["up"] + seconds["degraded"]
    monitored_seconds = available_seconds + seconds["down"]
    if (uptime is None) != (monitored_seconds == 0) or abs(
        (uptime or 0) * monitored_seconds - available_seconds
    ) > UPTIME_ROUNDING_ERROR * monitored_seconds:
        yield (
            f"the report has an uptime of {uptime} for {available_seconds:.3f} good seconds of "
            f"{monitored_seconds:.3f}"
        )


def check_listed_outages(truth: GroundTruth, answers: Answers) -> Iterator[str]:
    listed_outages = answers.report.outages if answers.report else []
    for outage in truth.outages:
        matches = [span for span in listed_outages if span.overlap(outage.span)]
        name = f"the outage from {outage.span.text(truth.span.start)}"
        if not matches and outage.requires_incident:
            yield f"the report lacks {name}"
        if (
            matches
            and outage.has_clear_bounds
            and (len(matches) > 1 or outage.length.error(matches[0].length) > truth.tolerance)
        ):
            yield (
                f"the report lists {name} as "
                f"{', '.join(span.text(truth.span.start) for span in matches)}"
            )

    for span in listed_outages:
        if not any(span.widened(truth.tolerance).overlap(outage.span) for outage in truth.outages):
            yield (
                "the monitor was not down during the report's outage from "
                f"{span.text(truth.span.start)}"
            )


def check_slo_downtime(truth: GroundTruth, answers: Answers) -> Iterator[str]:
    if not answers.report or answers.report.bad_seconds is None:
        yield "the report lacks the monitor's objective"
        return
    expected = time_in("down", truth.history, truth.span)
    reported = answers.report.bad_seconds
    if exceeds_tolerance(truth, expected, reported):
        yield f"the objective has {reported:.1f} s of bad time instead of {expected}"
    if abs(reported - (down := answers.report.time.seconds["down"])) > CONSISTENCY_TOLERANCE:
        yield (
            f"the objective has {reported:.2f} s of bad time, "
            f"and its monitor was down for {down:.2f} s"
        )


def check_paused_slo_not_met(truth: GroundTruth, answers: Answers) -> Iterator[str]:
    if answers.objective == "met" and not truth.log.revisions[-1].settings.enabled:
        yield "the objective is met, although nobody checks its monitor"


def check_emailed_report(truth: GroundTruth, answers: Answers) -> Iterator[str]:
    """Allows missing results after a restart, because an email can't be corrected later."""
    if not answers.mailed:
        return
    may_lack_results = truth.installation.downtimes or truth.installation.agent_stops
    for state in COMPARED_STATES:
        expected = time_in(state, truth.history, truth.span)
        reported = answers.mailed.seconds[state]
        if may_lack_results:
            expected = Bounds(0, inf if state == "unknown" else expected.most)
        if exceeds_tolerance(truth, expected, reported):
            yield f"the mailed report has {reported:.1f} s {state} instead of {expected}"
