"""Compares two years of cron run times with cronsim, a library that behaves like Debian's cron."""

import unittest
from datetime import UTC, datetime
from itertools import product, takewhile
from zoneinfo import ZoneInfo

from cronsim import CronSim

from .case import EXAMPLES_DIR, run

TIME_ZONES = (
    "Europe/Berlin",
    "America/New_York",
    "Australia/Sydney",
    "Europe/London",
    "Asia/Kathmandu",
)
# These zones change their clocks at midnight, or by only half an hour. In these zones, cronsim
# mishandles a `*` in the hour or minute field. For such expressions, the test asks cronsim for
# local times, and does the time zone conversion itself.
UNUSUAL_DST_ZONES = ("America/Santiago", "Australia/Lord_Howe")
CRON_EXPRESSIONS = (
    *(
        "30 2 * * *",
        "0 2 * * *",
        "0 3 * * *",
        "30 1 * * *",
        "0 0 * * *",
        "30 23 * * *",
        "15,45 1-3 * * *",
        "0 0-23/2 * * *",
    ),
    *(
        "0 * * * *",
        "*/20 2 * * *",
        "30 */2 * * *",
        "*/60 * * * *",
        "0 */24 * * *",
        "*/45 */5 * * 0",
        "5/20 4 * * *",
    ),
    *(
        "0 0 L * *",
        "0 12 1,L * *",
        "0 6 * * 5L",
        "0 6 * * 1#2",
        "0 0 29 2 *",
        "0 0 31 * *",
        "0 0 */31 */12 *",
    ),
    *(
        "0 9 * * mon-fri",
        "0 9 * JAN,jul 7",
        "0 9 * * 5-7",
        "0 0 13 * 5",
        "0 0 */2 * 1",
        "0 0 1-7 * */7",
        "0\t4  * *\t*",
    ),
)
PERIOD_START = datetime(2027, 1, 1, tzinfo=UTC)
PERIOD_END = datetime(2029, 1, 1, tzinfo=UTC)


def cronsim_due_times(expression, zone):
    start = PERIOD_START.astimezone(zone)
    if zone.key not in UNUSUAL_DST_ZONES or not any(
        field.startswith("*") for field in expression.split()[:2]
    ):
        return [
            int(at.timestamp())
            for at in takewhile(lambda at: at <= PERIOD_END, CronSim(expression, start))
        ]

    local_times = takewhile(
        lambda local_time: local_time.replace(tzinfo=zone) <= PERIOD_END,
        CronSim(expression, start.replace(tzinfo=None)),
    )
    times = (
        (local_time, local_time.replace(tzinfo=zone, fold=fold).timestamp())
        for local_time in local_times
        for fold in (0, 1)
    )
    return sorted(
        {
            int(at)
            for local_time, at in times
            if datetime.fromtimestamp(at, zone).replace(tzinfo=None) == local_time
        }
    )


class Cron(unittest.TestCase):
    def test_due_times_equal_those_of_cronsim(self):
        count = 0
        (start_timestamp, end_timestamp) = (
            int(at.timestamp()) for at in (PERIOD_START, PERIOD_END)
        )
        for expression, zone in product(CRON_EXPRESSIONS, TIME_ZONES + UNUSUAL_DST_ZONES):
            with self.subTest(line=expression, zone=zone):
                expected = cronsim_due_times(expression, ZoneInfo(zone))
                result = run(
                    EXAMPLES_DIR / "due_times", expression, zone, start_timestamp, end_timestamp
                )
                actual = [int(timestamp) for timestamp in result.stdout.split()]
                differences = [
                    datetime.fromtimestamp(at, ZoneInfo(zone)).isoformat()
                    for at in sorted({*actual} ^ {*expected})
                ]
                self.assertEqual(differences[:5], [], result.stderr)
                self.assertEqual(len(actual), len(expected))
                count += len(actual)

        print(
            f"cron: {len(CRON_EXPRESSIONS)} lines in {len(TIME_ZONES + UNUSUAL_DST_ZONES)} zones, "
            f"{count} due times",
            flush=True,
        )
