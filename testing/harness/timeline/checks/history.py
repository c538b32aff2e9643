"""Checks `GET /history`."""

from collections.abc import Iterator

from harness.responses import Observations
from harness.spans import State, time_in_state

from ..truth import GroundTruth

COMPARED_STATES: tuple[State, ...] = ("down", "degraded", "unknown", "maintenance", "up")


def check_state_durations(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    for section in observations.history:
        for state in COMPARED_STATES:
            expected_bounds = time_in_state(state, truth.history, section.span)
            reported_seconds = section.seconds[state]
            if expected_bounds.error(reported_seconds) > truth.tolerance:
                yield (
                    f"{section.span.describe(truth.span.start)} has {reported_seconds:.1f} s {state} "
                    f"instead of {expected_bounds}"
                )


def check_no_spurious_state(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    """Fails if the history shows a state that the monitor was never in.

    No tolerance applies here.
    """
    strict_states: tuple[State, ...] = ("down", "up", "maintenance")
    for state in strict_states:
        reported_seconds = sum(section.seconds[state] for section in observations.history)
        state_occurred = (
            time_in_state(state, [*truth.verdicts, *truth.history], truth.span).upper > 0
        )
        if not state_occurred and reported_seconds > truth.stalled_seconds:
            yield f"history has {reported_seconds:.1f} s {state}, but that state never occurred"


def max_downtime_error(truth: GroundTruth, observations: Observations) -> float:
    """Returns the largest difference between reported and expected downtime, in check intervals."""
    errors = [
        time_in_state("down", truth.history, section.span).error(section.seconds["down"])
        for section in observations.history
    ]
    return max(errors, default=0.0) / truth.interval
