"""Examples of the calculated truth: `scripts/test-python -k test_truth`."""

from collections.abc import Mapping
from dataclasses import replace
from unittest import TestCase

from harness.answers import Notification
from harness.spans import Bounds, Span, State, time_in

from .log import InstallationLog, MonitorLog, Request, Revision, Settings, Suppression
from .partial import notifications_of
from .truth import Truth

ANSWERS: Mapping[str, State] = {".": "up", "s": "degraded", "x": "down"}
SETTINGS = Settings("shop", {"rack": "a"}, interval=1)
JOB = replace(SETTINGS, is_job=True, interval=12)


def checked(settings: Settings = SETTINGS, **regions: str) -> MonitorLog:
    """Each letter is the check of one second. A space is a second without one."""
    requests = [
        Request(second, region, ANSWERS[letter])
        for region, letters in regions.items()
        for second, letter in enumerate(letters)
        if letter != " "
    ]
    return MonitorLog([Revision(Span(0, 0), settings)], requests=requests)


def seconds(
    state: State, log: MonitorLog, end: float, installation: InstallationLog | None = None
) -> Bounds:
    truth = Truth(log, installation or InstallationLog(), Span(0, end), [], end)
    return time_in(state, truth.history, truth.span)


class Checks(TestCase):
    def test_outage_lasts_from_quorum_to_quorum(self) -> None:
        log = checked(a=".xxxx.....", b="...xxxxx..", c="..........")
        self.assertEqual(seconds("down", log, 10), Bounds(2, 2))

    def test_single_results_change_nothing(self) -> None:
        self.assertEqual(seconds("down", checked(a="..x..xx.xx.."), 12), Bounds(5, 5))

    def test_slow_and_failing_regions_are_degraded(self) -> None:
        log = checked(a="..sss..", b="..xxx..", c=".......")
        self.assertEqual(seconds("degraded", log, 7), Bounds(3, 3))

    def test_only_a_long_gap_is_unknown(self) -> None:
        log = checked(a=".." + " " * 5 + ".." + " " * 12 + "..")
        self.assertEqual(seconds("unknown", log, 23), Bounds(12, 12))

    def test_long_failure_beside_a_region_without_data_is_an_outage(self) -> None:
        self.assertEqual(
            seconds("down", checked(a=".." + "x" * 130 + "..", b=".."), 134), Bounds(130, 130)
        )
        self.assertEqual(
            seconds("down", checked(a=".." + "x" * 110 + "..", b=".."), 114), Bounds(0, 0)
        )

    def test_revoked_region_loses_its_vote(self) -> None:
        log = checked(replace(SETTINGS, quorum="all"), a="....xxx..", b="...")
        self.assertEqual(seconds("down", log, 9), Bounds(0, 0))
        self.assertEqual(
            seconds("down", log, 9, InstallationLog(revocations={"b": Span(3, 3)})), Bounds(3, 3)
        )

    def test_numeric_quorum_is_not_lowered(self) -> None:
        self.assertEqual(
            seconds("down", checked(replace(SETTINGS, quorum=2), a="..xxx.."), 7), Bounds(0, 0)
        )

    def test_pause_ends_outage_within_its_call(self) -> None:
        log = checked(a="..xxxxxx")
        log.revisions.append(Revision(Span(5, 6), replace(SETTINGS, enabled=False)))
        self.assertEqual(seconds("down", log, 8), Bounds(3, 4))

    def test_maintenance_ends_with_its_label(self) -> None:
        log = checked(a="..xxxxxx..")
        log.suppressions.append(Suppression("maintenance", Span(1, 9), ("rack", "a")))
        log.revisions.append(Revision(Span(5, 5), replace(SETTINGS, labels={"rack": "b"})))
        self.assertEqual(
            (seconds("maintenance", log, 10), seconds("down", log, 10)),
            (Bounds(4, 4), Bounds(3, 3)),
        )

    def test_outage_that_an_edit_brings_back_has_no_clear_end(self) -> None:
        def distinct(edited_at: float) -> list[bool]:
            log = checked(
                replace(SETTINGS, quorum="all"), a="..xxx.....", b="..xxxx....", c="..xxxx...."
            )
            log.revisions.append(Revision(Span(edited_at, edited_at), SETTINGS))
            return [
                one.is_distinct
                for one in Truth(log, InstallationLog(), Span(0, 10), [], 10).outages
            ]

        self.assertEqual((distinct(5.4), distinct(8)), ([False, False], [True]))


class PartialOutages(TestCase):
    def test_group_messages_count_for_the_monitors_that_they_name(self) -> None:
        def message(at: float, kind: str, *members: str) -> Notification:
            return Notification(
                at,
                kind,
                "alert",
                "lead",
                "down",
                Span(0, 9),
                False,
                "group",
                frozenset(members),
                "",
                False,
            )

        received = [
            message(1, "incident.opened", "other"),
            message(2, "incident.widened", "other", "shop"),
            message(3, "incident.widened", "other", "shop"),
            message(4, "incident.resolved", "other", "shop"),
        ]
        expected = [(2, "incident.opened"), (3, "incident.widened"), (4, "incident.resolved")]
        self.assertEqual(notifications_of("id", "shop", received), expected)


class Jobs(TestCase):
    def test_job_without_reports_is_never_up(self) -> None:
        log = checked(JOB)
        self.assertEqual(
            (seconds("up", log, 20), seconds("down", log, 20)), (Bounds(0, 0), Bounds(4, 4))
        )

    def test_absence_excuses_missing_reports(self) -> None:
        log = checked(JOB)
        log.reports += [Span(1, 1), Span(37, 37)]
        self.assertEqual(seconds("down", log, 40), Bounds(20, 20))
        self.assertEqual(
            seconds("down", log, 40, InstallationLog(absences=[Span(3, 30)])), Bounds(0, 0)
        )

    def test_edit_moves_only_a_deadline_that_has_not_passed(self) -> None:
        for edited_at, down in ((10, 0), (20, 23)):
            log = checked(JOB)
            log.reports.append(Span(1, 1))
            log.revisions.append(Revision(Span(edited_at, edited_at), replace(JOB, interval=3600)))
            self.assertEqual(seconds("down", log, 40), Bounds(down, down))
