"""Compares everything that HyperVerge reports about a monitor with the expected results.

To add a check, write a function that yields a message for each problem. Then add the function to
`CHECKS`. The test repeats the checks until they all pass or time runs out.
"""

from collections.abc import Callable, Iterator, Mapping

from harness.responses import Observations

from ..truth import GroundTruth
from . import history, incidents, notifications, reports, status_page

Check = Callable[[GroundTruth, Observations], Iterator[str]]

CHECKS: Mapping[str, Check] = {
    "history": history.check_state_durations,
    "invented state": history.check_no_spurious_state,
    "page uptime": status_page.check_uptime_matches_history,
    "page state": status_page.check_current_state,
    "page without evidence": status_page.check_up_requires_passing_check,
    "incident": incidents.check_one_incident_per_outage,
    "invented incident": incidents.check_no_spurious_incident,
    "same figure": incidents.check_duration_matches_history,
    "notification": notifications.check_each_outage_notified_once,
    "invented notification": notifications.check_no_spurious_notification,
    "all-clear": notifications.check_no_premature_recovery,
    "report": reports.check_state_durations,
    "reported outage": reports.check_listed_outages,
    "objective": reports.check_slo_downtime,
    "objective without evidence": reports.check_paused_slo_not_met,
    "mailed report": reports.check_emailed_report,
}


def find_problems(truth: GroundTruth, observations: Observations) -> list[tuple[str, str]]:
    return [
        (name, problem) for name, check in CHECKS.items() for problem in check(truth, observations)
    ]
