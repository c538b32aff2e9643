"""Checks `GET /history`."""

from collections.abc import Iterator

from harness.answers import Answers
from harness.spans import State, time_in

from ..truth import Truth

COMPARED: tuple[State, ...] = ("down", "degraded", "unknown", "maintenance", "up")


def times_are_true(truth: Truth, answers: Answers) -> Iterator[str]:
    for section in answers.history:
        for state in COMPARED:
            true, said = time_in(state, truth.history, section.span), section.seconds[state]
            if true.error(said) > truth.tolerance:
                yield f"{section.span.text(truth.span.start)} has {said:.1f} s {state} instead of {true}"


def no_state_is_invented(truth: Truth, answers: Answers) -> Iterator[str]:
    """The tolerance is for the edges of a state. A state that never occurred has none."""
    strict: tuple[State, ...] = ("down", "up", "maintenance")
    for state in strict:
        said = sum(section.seconds[state] for section in answers.history)
        occurred = time_in(state, [*truth.verdicts, *truth.history], truth.span).most > 0
        if not occurred and said > truth.stalled:
            yield f"history has {said:.1f} s {state}, which the monitor never was"


def largest_error(truth: Truth, answers: Answers) -> float:
    """The largest error of a down time, in intervals."""
    errors = [
        time_in("down", truth.history, one.span).error(one.seconds["down"])
        for one in answers.history
    ]
    return max(errors, default=0.0) / truth.interval
