"""Checks the response of `GET /reports`. This includes deleted monitors and SLO downtime."""

from collections.abc import Iterator
from math import inf

from harness.responses import Observations
from harness.spans import Bounds, time_in_state

from ..limits import CONSISTENCY_TOLERANCE_SECONDS
from ..truth import GroundTruth
from .history import COMPARED_STATES

# The API rounds the uptime fraction down to six decimal places.
UPTIME_ROUNDING_ERROR = 2e-6


def exceeds_tolerance(truth: GroundTruth, expected: Bounds, reported_seconds: float) -> bool:
    """Returns whether a reported duration is too far from the expected duration.

    A report adds up all faults, and so adds up their timing errors. The tolerance is therefore
    multiplied by the number of faults.
    """
    return expected.error(reported_seconds) > truth.tolerance * len(
        truth.sections()
    ) + max_lost_history_seconds(truth)


def max_lost_history_seconds(truth: GroundTruth) -> float:
    """Returns the seconds of history that may be missing because the monitor was deleted."""
    if not truth.results_may_be_lost(truth.span):
        return 0.0
    return truth.log.revisions[-1].api_call.end - truth.installation.downtimes[0].start


def check_state_durations(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    if not observations.report:
        yield "the report lacks the monitor"
        return
    if observations.report.is_deleted != truth.log.deleted:
        yield (
            "the report says that the monitor "
            f"{'is deleted' if observations.report.is_deleted else 'exists'}"
        )

    seconds = observations.report.time.seconds
    uptime = observations.report.time.uptime
    for state in COMPARED_STATES:
        expected = time_in_state(state, truth.history, truth.span)
        reported_seconds = seconds[state]
        if exceeds_tolerance(truth, expected, reported_seconds):
            yield f"the report has {reported_seconds:.1f} s {state} instead of {expected}"
        history_seconds = sum(section.seconds[state] for section in observations.history)
        if (
            observations.history
            and abs(reported_seconds - history_seconds) > CONSISTENCY_TOLERANCE_SECONDS
        ):
            yield f"the report has {reported_seconds:.2f} s {state}, and history {history_seconds:.2f} s"

    available_seconds = seconds["up"] + seconds["degraded"]
    monitored_seconds = available_seconds + seconds["down"]
    if (uptime is None) != (monitored_seconds == 0) or abs(
        (uptime or 0) * monitored_seconds - available_seconds
    ) > UPTIME_ROUNDING_ERROR * monitored_seconds:
        yield (
            f"the report has an uptime of {uptime} for {available_seconds:.3f} good seconds of "
            f"{monitored_seconds:.3f}"
        )


def check_listed_outages(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    listed_outages = observations.report.outages if observations.report else []
    for outage in truth.outages:
        matches = [span for span in listed_outages if span.overlap(outage.span)]
        name = f"the outage from {outage.span.describe(truth.span.start)}"
        if not matches and outage.requires_incident:
            yield f"the report lacks {name}"
        if (
            matches
            and outage.has_clear_bounds
            and (len(matches) > 1 or outage.length.error(matches[0].length) > truth.tolerance)
        ):
            yield (
                f"the report lists {name} as "
                f"{', '.join(span.describe(truth.span.start) for span in matches)}"
            )

    for span in listed_outages:
        if not any(span.widened(truth.tolerance).overlap(outage.span) for outage in truth.outages):
            yield (
                "the monitor was not down during the report's outage from "
                f"{span.describe(truth.span.start)}"
            )


def check_slo_downtime(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    if not observations.report or observations.report.bad_seconds is None:
        yield "the report lacks the monitor's objective"
        return
    expected = time_in_state("down", truth.history, truth.span)
    reported_seconds = observations.report.bad_seconds
    if exceeds_tolerance(truth, expected, reported_seconds):
        yield f"the objective has {reported_seconds:.1f} s of downtime instead of {expected}"
    if (
        abs(reported_seconds - (down_seconds := observations.report.time.seconds["down"]))
        > CONSISTENCY_TOLERANCE_SECONDS
    ):
        yield (
            f"the objective has {reported_seconds:.2f} s of downtime, "
            f"and its monitor was down for {down_seconds:.2f} s"
        )


def check_paused_slo_not_met(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    if observations.objective == "met" and not truth.log.revisions[-1].settings.enabled:
        yield "the objective is met, although its monitor is paused"


def check_emailed_report(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    """Checks the durations in the emailed report.

    A restart can delay results until after the email is sent. The email may then show less time in
    a state than expected.
    """
    if not observations.emailed_report:
        return
    may_lack_results = truth.installation.downtimes or truth.installation.agent_stops
    for state in COMPARED_STATES:
        expected = time_in_state(state, truth.history, truth.span)
        reported_seconds = observations.emailed_report.seconds[state]
        if may_lack_results:
            expected = Bounds(0, inf if state == "unknown" else expected.upper)
        if exceeds_tolerance(truth, expected, reported_seconds):
            yield f"the mailed report has {reported_seconds:.1f} s {state} instead of {expected}"
