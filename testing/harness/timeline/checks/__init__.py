"""Compares what each place says about a monitor with the truth.

To add a check, write a function that yields a sentence for each problem, and add it to `CHECKS`.
The round asks again until no check has a problem, or until its deadline.
"""

from collections.abc import Callable, Iterator, Mapping

from harness.answers import Answers

from ..truth import Truth
from . import history, incidents, notifications, reports, status_page

Check = Callable[[Truth, Answers], Iterator[str]]

CHECKS: Mapping[str, Check] = {
    "history": history.times_are_true,
    "invented state": history.no_state_is_invented,
    "page uptime": status_page.uptime_equals_history,
    "page state": status_page.state_is_true,
    "page without evidence": status_page.part_is_up_only_after_a_good_check,
    "incident": incidents.each_outage_has_its_incident,
    "invented incident": incidents.no_incident_is_invented,
    "same figure": incidents.length_equals_history,
    "notification": notifications.each_outage_is_notified_once,
    "invented notification": notifications.no_notification_is_invented,
    "all-clear": notifications.all_clear_follows_a_good_check,
    "report": reports.times_are_true,
    "reported outage": reports.outages_are_true,
    "objective": reports.bad_time_is_true,
    "objective without evidence": reports.objective_is_met_only_while_checked,
    "mailed report": reports.mail_invents_nothing,
}


def problems(truth: Truth, answers: Answers) -> list[tuple[str, str]]:
    return [(name, problem) for name, check in CHECKS.items() for problem in check(truth, answers)]
