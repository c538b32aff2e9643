"""Tests for on-call rotations, with real email and webhook receivers."""

import json
import time
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

from harness.clock import format_timestamp, wait_for
from harness.http_servers import PATH_HEADER

from .browser import Browser
from .shell import ShellCase

DAY = 86_400
USERS = ["ann", "ben", "cy"]
ROUTE_FILE = """
kind: Route
name: urgent
channels: [hook]
rotation: { channels: [ann, ben, cy], every: 365d, starts: 2026-12-28T09:00, time_zone: Europe/Berlin }
"""


class Rotations(ShellCase):
    async def record_notification(self, headers, body):
        channel = headers[PATH_HEADER].strip("/")
        if channel == "gone":
            return 410
        self.notifications.append({"channel": channel, **json.loads(body)})
        return 200

    def start_with_users(self, regions=()):
        """Creates an email channel for Ann, and webhooks for the others."""
        self.start_with_cli(regions)
        self.shell("hyperverge channels create ann --to ann@example.com --no-default")
        for name in ("ben", "cy", "gone"):
            url = f"http://{self.installation.webhook}/{name}"
            self.shell(f"hyperverge channels create {name} webhook --url {url} --no-default")

    def set_rotation(self, **fields):
        """Removes any earlier rotation first, because an edit would keep its current shift."""
        rotation = {"channels": USERS, "every": "1d", "time_zone": "UTC", **fields}
        route = {"name": "urgent", "channels": ["hook"], "rotation": rotation}
        exists = self.api.items("routes")
        if exists:
            self.api.call("PATCH", "routes/urgent", {"rotation": None})
        return self.api.call(*(("PUT", "routes/urgent") if exists else ("POST", "routes")), route)

    def on_call(self):
        return self.api.call("GET", "routes/urgent")["on_call"]["current"]["channel"]

    def events(self, channel):
        return [
            notice["type"]
            for notice in self.notifications
            if notice["channel"] == channel and notice["data"]["subject"]["kind"] == "monitor"
        ]

    def email_tags(self):
        return [email["subject"].split()[0] for email in self.installation.mailbox.emails]

    def test_two_years_of_shifts_match_zoneinfo(self):
        self.start_with_users()
        # These handovers fall into each zone's skipped and repeated times, on Sundays.
        for zone, start, days in [
            ("Europe/Berlin", "2027-01-03T02:30", 7),
            ("Australia/Lord_Howe", "2027-01-03T02:15", 7),
            ("Australia/Lord_Howe", "2027-01-03T01:45", 7),
            ("America/Santiago", "2027-01-03T00:00", 5),
        ]:
            self.set_rotation(starts=start, every=f"{days}d", time_zone=zone)
            first = datetime.fromisoformat(start).replace(tzinfo=ZoneInfo(zone))
            handovers = [(first + timedelta(day)).astimezone(UTC) for day in range(0, 740, days)]
            for turn in range(len(handovers) - 1):
                expected = (
                    USERS[turn % 3],
                    handovers[turn],
                    handovers[turn + 1],
                    USERS[(turn + 1) % 3],
                )
                for at in (handovers[turn], handovers[turn + 1] - timedelta(milliseconds=1)):
                    [route] = self.api.call("POST", "routes/test", {"at": at.isoformat()})["routes"]
                    shift, following = route["on_call"]["current"], route["on_call"]["next"]
                    times = [datetime.fromisoformat(shift[field]) for field in ("from", "until")]
                    self.assertEqual(
                        (shift["channel"], *times, following["channel"]), expected, zone
                    )
                    self.assertEqual(route["channels"], ["hook", shift["channel"]])

    def check_handover(self, is_stopped):
        self.start_with_users(regions=("eu",))
        self.set_rotation(starts=format_timestamp(time.time() - 3600))
        self.failing.add("shop")
        self.create_monitor("shop", interval="2s", timeout="2s")
        wait_for("the first shift's alert", self.email_tags)

        handover = time.time() + 6
        self.set_rotation(starts=format_timestamp(handover - DAY))
        if is_stopped:
            with self.installation.control_plane_stopped(kill=True):
                wait_for("the handover", lambda: time.time() > handover)
        wait_for("the next shift's alert", lambda: self.events("ben"))
        self.assertIn(
            "ben is on call for urgent", self.shell("hyperverge incidents explain shop").stdout
        )

        self.shell("hyperverge channels edit ann --remind-every 1m")
        [incident] = self.api.items("incidents", subject="monitor")
        reminder = self.api.call("GET", f"incidents/{incident['id']}/follow-ups")["reminder"]
        next_shift = handover + 2 * DAY
        self.assertAlmostEqual(
            datetime.fromisoformat(reminder["at"]).timestamp(), next_shift, delta=60
        )

        self.failing.clear()
        wait_for(
            "both recoveries", lambda: len(self.events("ben")) > 1 and len(self.email_tags()) > 1
        )
        self.assertEqual(self.events("ben"), ["incident.opened", "incident.resolved"])
        self.assertEqual(self.email_tags(), ["[DOWN]", "[RESOLVED]"])
        self.assertEqual(self.events("cy"), [])

    def test_handover_during_an_outage(self):
        self.check_handover(is_stopped=False)

    def test_handover_while_the_control_plane_is_down(self):
        self.check_handover(is_stopped=True)

    def test_returning_channel_is_reminded_once(self):
        self.start_with_users(regions=("eu",))
        self.set_rotation(channels=["ben", "ann"], starts=format_timestamp(time.time() - 3600))
        self.failing.add("shop")
        self.create_monitor("shop", interval="2s", timeout="2s")
        wait_for("the first alert", lambda: self.events("ben"))

        self.shell("hyperverge routes override urgent --channel cy --until 63s")
        wait_for(
            "the reminder at the end of the override", lambda: len(self.events("ben")) > 1, 150
        )
        self.failing.clear()
        wait_for(
            "both recoveries",
            lambda: all("incident.resolved" in self.events(name) for name in ("ben", "cy")),
        )
        self.assertEqual((len(self.events("ben")), len(self.events("cy"))), (3, 2))

    def test_next_channel_takes_over_when_a_receiver_is_gone(self):
        self.start_with_users(regions=("eu",))
        starts = format_timestamp(time.time() - 3600)
        self.set_rotation(channels=["gone", "ben", "cy"], starts=starts, escalate_after="10s")
        self.failing.add("shop")
        self.create_monitor("shop", interval="2s", timeout="2s")
        wait_for("the alert and its escalation", lambda: self.events("ben") and self.events("cy"))
        self.assertEqual(self.on_call(), "ben")

    def test_escalation_waits_for_a_channel_that_an_edit_puts_on_call(self):
        self.start_with_users(regions=("eu",))
        starts = format_timestamp(time.time() - 3600)
        self.set_rotation(starts=starts, escalate_after="1h")
        self.failing.add("shop")
        self.create_monitor("shop", interval="2s", timeout="2s")
        wait_for("the first alert", self.email_tags)
        [incident] = self.api.items("incidents", subject="monitor")
        alerted_at = time.time()
        wait_for("a later second", lambda: time.time() > alerted_at + 1)

        edited_at = time.time()
        self.shell("hyperverge channels disable ann")
        wait_for("the next channel's alert", lambda: self.events("ben"))
        step = self.api.call("GET", f"incidents/{incident['id']}/follow-ups")["escalation"]
        self.assertEqual(step["channels"], ["cy"])
        self.assertGreaterEqual(datetime.fromisoformat(step["at"]).timestamp(), edited_at + 3600)

    def test_cli_edits_part_of_a_rotation(self):
        self.start_with_users()
        self.shell(
            "hyperverge routes create urgent --channel hook --rotation ann,ben --every weekly"
        )
        self.shell("hyperverge routes edit urgent --add-to-rotation cy --remove-from-rotation ann")
        mistake = self.shell("hyperverge routes edit urgent --remove-channel ben")
        self.assertIn("has no ben in `channels`", mistake.stderr)

        override = "hyperverge routes override urgent"
        self.shell(f"{override} --channel ann --from 2090-01-12T18:00:30 --until 9am")
        self.shell(f"{override} --channel ann --from 2090-02-12T18:00 --until 12h")
        self.shell(f"{override} --channel cy --from 2090-03-12T18:00 --until 1d")
        mistake = self.shell(f"{override} --clear --channel ben", 1)
        self.assertIn("for cy, from 2090-03-12T18:00", mistake.stderr)
        leaving = self.shell("hyperverge routes edit urgent --remove-from-rotation cy")
        self.assertIn("cy still has an override", leaving.stderr)
        self.shell("hyperverge routes edit urgent --add-to-rotation cy")
        self.shell(f"{override} --clear --channel cy")
        rotation = self.api.call("GET", "routes/urgent")["rotation"]
        self.assertEqual((rotation["channels"], rotation["every"]), (["ben", "cy"], "7d"))
        self.assertEqual(
            [entry["until"][:16] for entry in rotation["overrides"]],
            ["2090-01-13T09:00", "2090-02-13T06:00"],
        )
        self.shell(f"{override} --clear --from 2090-01-12T18:00")
        [remaining] = self.api.call("GET", "routes/urgent")["rotation"]["overrides"]
        self.assertEqual(remaining, rotation["overrides"][1])

    def test_editor_removes_a_filter_and_the_rotation(self):
        self.start_with_users()
        (self.directory / "route.yaml").write_text(ROUTE_FILE + "match: { labels: { team: shop } }")
        (self.directory / "edited.yaml").write_text("name: urgent\nchannels: [hook]\n")
        self.shell("hyperverge apply -f route.yaml --yes")
        self.shell("VISUAL='cp edited.yaml' script -qec 'hyperverge routes edit urgent' /dev/null")
        route = self.api.call("GET", "routes/urgent")
        self.assertEqual((route["match"]["labels"], route.get("rotation")), ({}, None))

    def test_edits_keep_overrides_and_report_handovers(self):
        self.start_with_users()
        starts = format_timestamp(time.time() - 3600)
        (self.directory / "route.yaml").write_text(ROUTE_FILE.replace("2026-12-28T09:00", starts))
        self.shell("hyperverge apply -f route.yaml --yes")
        self.shell("hyperverge routes override urgent --channel cy --until 1h")
        self.shell("hyperverge routes override urgent --channel cy --until 2h")
        overlap = self.shell("hyperverge routes override urgent --channel ben", 5)
        self.assertRegex(overlap.stderr, "overlaps the override for cy, .* UTC; remove or shorten")
        self.shell("hyperverge diff -f route.yaml && hyperverge apply -f route.yaml --yes")
        self.shell("hyperverge export > all.yaml && hyperverge diff -f all.yaml")
        self.shell("hyperverge routes edit urgent --severity critical")
        self.shell("hyperverge channels edit cy --name cyrus")
        self.assertEqual(self.on_call(), "cyrus")

        self.shell("hyperverge routes override urgent --clear")
        disabling = self.shell("hyperverge channels disable ann")
        self.assertIn("puts ben on call for urgent, instead of ann", disabling.stderr)
        rejected = self.shell("hyperverge routes override urgent --channel ann", 5)
        self.assertIn("is disabled", rejected.stderr)
        added = self.shell(
            "hyperverge routes override urgent --channel ben --from 'tomorrow 18:00'"
        )
        self.assertIn("T18:00:00+0", added.stdout)
        reordering = self.shell("hyperverge routes edit urgent --rotation cyrus,ben")
        self.assertIn("ben stays on call until", reordering.stderr)
        removal = self.shell("hyperverge routes edit urgent --rotation cyrus")
        self.assertIn("puts cyrus on call for urgent, instead of ben", removal.stderr)
        self.shell("hyperverge routes edit urgent --add-to-rotation ben")
        self.assertIn("urgent", self.shell("! hyperverge channels delete ben --yes").stderr)
        self.assertIn(
            "whole number of hours",
            self.shell("hyperverge routes edit urgent --every 90m", 5).stderr,
        )

        self.shell("hyperverge routes edit urgent --subject monitor,region")
        self.shell("hyperverge channels test hook && hyperverge channels test cyrus")
        [item] = [
            item for item in self.api.call("GET", "readiness")["items"] if item["id"] == "channel"
        ]
        self.assertIn("ben is untested", json.dumps(item))

    def test_apply_keeps_the_current_shift(self):
        self.start_with_users()
        route = ROUTE_FILE.replace("2026-12-28T09:00", format_timestamp(time.time() - 3600))
        for text in (route, route.replace("[ann, ben, cy]", "[cy, ben, ann], overrides: []")):
            (self.directory / "route.yaml").write_text(text)
            self.shell("hyperverge apply -f route.yaml --yes")
        revision = self.api.call("GET", "routes/urgent")["revision"]
        self.shell("hyperverge diff -f route.yaml && hyperverge apply -f route.yaml --yes")
        self.assertEqual(self.api.call("GET", "routes/urgent")["revision"], revision)
        self.assertEqual(self.on_call(), "ann")

        self.shell("hyperverge channels edit ann --name anna")
        self.shell("hyperverge routes edit urgent --every hourly")
        self.assertEqual(self.on_call(), "anna")

    def test_console(self):
        self.start_with_users()
        Browser(self, "rotations.mjs").expect({})
