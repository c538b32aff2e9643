"""Due times over two years, compared with cronsim, which follows Debian's cron."""

import unittest
from datetime import UTC, datetime
from itertools import product, takewhile
from zoneinfo import ZoneInfo

from cronsim import CronSim

from .case import EXAMPLES, run

ZONES = ("Europe/Berlin", "America/New_York", "Australia/Sydney", "Europe/London", "Asia/Kathmandu")
# Clocks change at midnight, and by half an hour. For lines with `*`, cronsim there skips times that match, and adds
# one that does not. So it only gives the times on the wall clock.
ODD_ZONES = ("America/Santiago", "Australia/Lord_Howe")
LINES = (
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
FROM, UNTIL = datetime(2027, 1, 1, tzinfo=UTC), datetime(2029, 1, 1, tzinfo=UTC)


def cronsims(line, zone):
    start = FROM.astimezone(zone)
    if zone.key not in ODD_ZONES or not any(field.startswith("*") for field in line.split()[:2]):
        return [
            int(at.timestamp()) for at in takewhile(lambda at: at <= UNTIL, CronSim(line, start))
        ]
    walls = takewhile(
        lambda wall: wall.replace(tzinfo=zone) <= UNTIL, CronSim(line, start.replace(tzinfo=None))
    )
    times = (
        (wall, wall.replace(tzinfo=zone, fold=fold).timestamp())
        for wall in walls
        for fold in (0, 1)
    )
    return sorted(
        {
            int(at)
            for wall, at in times
            if datetime.fromtimestamp(at, zone).replace(tzinfo=None) == wall
        }
    )


class Cron(unittest.TestCase):
    def test_due_times_equal_those_of_cronsim(self):
        count, (first, last) = 0, (int(at.timestamp()) for at in (FROM, UNTIL))
        for line, zone in product(LINES, ZONES + ODD_ZONES):
            with self.subTest(line=line, zone=zone):
                theirs = cronsims(line, ZoneInfo(zone))
                done = run(EXAMPLES / "due_times", line, zone, first, last)
                ours = [int(word) for word in done.stdout.split()]
                differences = [
                    datetime.fromtimestamp(at, ZoneInfo(zone)).isoformat()
                    for at in sorted({*ours} ^ {*theirs})
                ]
                self.assertEqual(differences[:5], [], done.stderr)
                self.assertEqual(len(ours), len(theirs))
                count += len(ours)
        print(
            f"cron: {len(LINES)} lines in {len(ZONES + ODD_ZONES)} zones, {count} due times",
            flush=True,
        )
