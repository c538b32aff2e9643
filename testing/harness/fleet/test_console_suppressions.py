"""Tests that silences, windows, overrides, corrections and status pages do what they show."""

import json
import re
import time
from datetime import datetime
from html import unescape
from http.client import HTTPConnection
from urllib.parse import urlencode, urlsplit

from harness.addresses import free_address
from harness.clock import format_timestamp, wait_for
from harness.http_servers import PATH_HEADER
from harness.limits import REQUEST_TIMEOUT

from .browser import Browser
from .shell import ShellCase

HOUR = 3600
WEEK = 7 * 24 * HOUR
SUBSCRIBE_THROTTLE_SECONDS = 1


def parse_time(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


class ConsoleSuppressions(ShellCase):
    subscriber_status = 200
    hook_status = 200

    def setUp(self) -> None:
        super().setUp()
        self.subscriber_events: list[dict[str, str]] = []

    async def record_notification(self, headers, body):
        if headers[PATH_HEADER] != "/subscriber":
            await super().record_notification(headers, body)
            return self.hook_status
        if self.subscriber_status == 200:
            self.subscriber_events.append(json.loads(body))
        return self.subscriber_status

    def visit(self, url: str, form: dict[str, str] | None = None) -> str:
        """Opens a public page without signing in, or submits its form."""
        connection = HTTPConnection(self.installation.address, timeout=REQUEST_TIMEOUT)
        self.addCleanup(connection.close)
        method, body = ("GET", None) if form is None else ("POST", urlencode(form))
        headers = {"content-type": "application/x-www-form-urlencoded"}
        connection.request(method, urlsplit(url).path, body, headers)
        return unescape(connection.getresponse().read().decode())

    def rejection(self, path: str, body: dict[str, object]) -> str:
        status, text = self.api.raw_request("POST", f"/api/v1/{path}", body)
        self.assertEqual(status, 422, text)
        return text.decode()

    def shop_incident(self):
        incidents = self.api.items("incidents", subject="monitor")
        return next((item for item in incidents if item["subject"]["name"] == "shop"), {})

    def test_actions_match_what_they_show(self):
        self.control_plane.configure(
            {
                "egress.subscribers": ["127.0.0.0/8"],
                "mail.smtp_url": f"smtp://{free_address(self.host)}",
            }
        )
        self.start_with_cli(("eu",))
        browser = Browser(self, "suppressions.mjs")
        self.create_monitor("shop")
        self.create_monitor("slow", warn={"assert": ["response.status == 201"]}, notify=["hook"])
        self.shell("hyperverge status-pages create acme --publish --monitor shop,slow")
        self.check_overrides_merge()
        wait_for("a passed check", lambda: self.api.items("monitors", state="up"))
        self.failing.add("shop")
        self.check_subscriptions()
        self.check_future_times_are_rejected()
        self.check_silence_link()
        self.failing.clear()
        window_file = self.apply_weekly_window()
        wait_for("the recovery", lambda: self.shop_incident().get("resolved_at"))
        self.check_uptime_bar()

        browser.expect({"incident": self.shop_incident()["id"]})

        self.check_only_one_occurrence_ended(window_file)
        [row] = self.api.call("GET", f"reports?monitor=shop&{self.past_hour()}")["monitors"]
        figures = row["figures"]
        self.assertEqual((figures["outages"], figures["time"]["down"]), (0, 0), figures)
        self.assertGreater(figures["time"]["excluded"], 0)
        self.check_correction_follows_rename()
        self.check_old_open_post()

    def open_incidents(self):
        return self.api.items("incidents", subject="monitor", state="unresolved")

    def test_on_call_records_are_accurate(self):
        self.start_with_cli(("eu",))
        names = ["edge-a", "edge-b"]
        for name in [*names, "shop"]:
            self.create_monitor(name, policy={"flap": {"changes": 0}})
        wait_for("passed checks", lambda: len(self.api.items("monitors", state="up")) == 3)
        self.check_group_silence(names)

        self.hook_status = 410
        self.failing.add("shop")
        wait_for("the failed alert", lambda: self.shop_incident().get("undelivered"))
        self.hook_status = 200
        self.failing.clear()
        wait_for("the recovery", lambda: not self.open_incidents())
        self.check_post_mortem_ends_up()
        self.check_replaced_window_is_not_listed()

    def check_group_silence(self, names: list[str]) -> None:
        def count_alerted_members() -> int:
            return sum(bool(item["group"] and item["notified"]) for item in self.open_incidents())

        self.failing.update(names)
        wait_for("the group's alert", lambda: count_alerted_members() == len(names))
        self.assertFalse(any(item["undelivered"] for item in self.open_incidents()))
        lead = self.open_incidents()[0]["group"]["lead"]
        self.shell(f"hyperverge incidents silence {lead} --yes")
        self.assertIn(
            f"edge-a,edge-b; incident {lead}", self.shell("hyperverge silences list").stdout
        )

        self.failing.clear()
        wait_for("the recovery", lambda: not self.open_incidents())
        self.failing.update(names)
        wait_for("the relapse", lambda: len(self.open_incidents()) == len(names))
        for incident in self.open_incidents():
            follow_ups = self.api.call("GET", f"incidents/{incident['id']}/follow-ups")
            self.assertTrue(follow_ups["suppression"], incident["subject"])
        self.failing.clear()
        wait_for("the second recovery", lambda: not self.open_incidents())

    def check_post_mortem_ends_up(self) -> None:
        text = self.shell(f"hyperverge incidents post-mortem {self.shop_incident()['id']}").stdout
        rows = text.split("### Status changes")[1].split("###")[0].strip().splitlines()
        self.assertEqual([row.split(" | ")[1] for row in rows[-2:]], ["down", "up"], text)
        self.assertIn("| resolved | up |", text)

    def check_replaced_window_is_not_listed(self) -> None:
        start = "--from 'tomorrow 02:00' --for 1h"
        self.shell(f"hyperverge maintenance create patching --monitor shop {start} --daily")
        self.shell("hyperverge maintenance edit patching --from 'tomorrow 04:00'")
        self.assertEqual(self.shell("hyperverge maintenance list").stdout.count("patching"), 1)

    def check_correction_follows_rename(self) -> None:
        self.create_monitor("blog")
        self.shell("hyperverge status-pages create news --publish --monitor blog")
        self.shell("hyperverge corrections exclude Idle --monitor blog --from 3h --to 2h")
        self.assertNotIn("adjusted manually", self.visit("/status/news"))

        self.api.call("PATCH", "monitors/blog", {"name": "journal"})
        self.create_monitor("blog")
        self.assertEqual(self.api.items("corrections")[0]["monitors"], ["journal"])

    def check_old_open_post(self) -> None:
        start = format_timestamp(time.time() - 20 * WEEK)
        for title, state in [("Still broken", "looking"), ("Long fixed", "over")]:
            post = {"page": "news", "kind": "incident", "title": title, "starts_at": start}
            updates = [{"at": start, "state": state, "text": "Details"}]
            self.api.create("status-posts", post | {"updates": updates})
        page = self.visit("/status/news")
        self.assertIn("Still broken", page)
        self.assertNotIn("Long fixed", page)

    def past_hour(self) -> str:
        now = time.time()
        return urlencode({"from": format_timestamp(now - HOUR), "to": format_timestamp(now)})

    def check_overrides_merge(self) -> None:
        self.shell(
            f"hyperverge channels create ben webhook --url http://{self.target}/ --no-default"
        )
        rotation = {"channels": ["hook"], "starts": "2026-01-05T09:00", "time_zone": "UTC"}
        self.api.create("routes", {"name": "urgent", "channels": ["hook"], "rotation": rotation})
        for first_day, last_day, expected in [
            (9, 11, (9, 11)),
            (10, 12, (9, 12)),
            (8, 10, (8, 12)),
            (9, 10, (8, 12)),
            (8, 9, (8, 9)),
        ]:
            period = {"from": f"2090-01-{first_day:02}", "until": f"2090-01-{last_day:02}"}
            route = self.api.call("POST", "routes/urgent/overrides", {"channel": "ben", **period})
            [stored] = route["rotation"]["overrides"]
            self.assertEqual((int(stored["from"][8:10]), int(stored["until"][8:10])), expected)

    def subscribe(self) -> str:
        form = {"address": f"http://{self.installation.webhook}/subscriber"}
        self.assertIn("Confirm your webhook", self.visit("/status/acme/subscribe", form))
        link = self.subscriber_events[-1]["confirm_url"]
        self.assertIn("You are subscribed", self.visit(link, {}))
        return link

    def check_subscriptions(self) -> None:
        response = self.visit("/status/acme/subscribe", {"address": "ann@example.com"})
        self.assertIn("can't send email at the moment", response)

        old_confirmation = self.subscribe()
        throttled_until = time.time() + SUBSCRIBE_THROTTLE_SECONDS
        self.shell("hyperverge status-pages post acme 'Slow payments' 'We are investigating.'")
        wait_for("the update", lambda: self.subscriber_events[-1]["type"] == "status.update")
        old_unsubscribe = self.subscriber_events[-1]["unsubscribe_url"]
        self.assertIn("You are unsubscribed", self.visit(old_unsubscribe, {}))
        self.assertIn("invalid or has expired", self.visit(old_confirmation, {}))
        self.assertEqual(self.api.items("status-subscribers"), [])

        wait_for("the end of the rate limit", lambda: time.time() > throttled_until)
        self.subscribe()
        self.assertIn("has already ended", self.visit(old_unsubscribe, {}))
        self.subscriber_status = 503
        self.shell("hyperverge status-pages update 'Slow payments' Fixed. --state resolved")
        wait_for("the failure", lambda: self.api.items("status-pages")[0]["subscribers"]["failing"])
        self.assertIn("503", self.shell("hyperverge status-pages subscribers").stdout)
        self.shell("hyperverge export > all.yaml && ! grep subscribers all.yaml")

    def check_future_times_are_rejected(self) -> None:
        later = format_timestamp(time.time() + HOUR)
        post = {"page": "acme", "kind": "incident", "title": "Soon", "starts_at": later}
        self.assertIn("must not be in the future", self.rejection("status-posts", post))
        [stored] = self.api.items("status-posts")
        update = {"at": later, "state": "over", "text": "Soon"}
        error = self.rejection(f"status-posts/{stored['id']}/updates", update)
        self.assertIn("must not be in the future", error)

        times = {"starts_at": "2020-01-01T00:00Z", "ends_at": "2020-01-01T01:00Z"}
        window = {"name": "past", "matchers": {"monitors": ["shop"]}, **times}
        self.assertIn("add a correction", self.rejection("maintenance-windows", window))

    def silence_hours(self) -> list[int]:
        silences = self.api.items("silences", active="true")
        return sorted(
            round((parse_time(item["ends_at"]) - time.time()) / HOUR) for item in silences
        )

    def find_silence_link(self) -> str:
        alerts = [item for item in self.notifications if item["data"]["subject"]["name"] == "shop"]
        match = re.search(r"/silence/[\w-]+", json.dumps(alerts))
        return match[0] if match else ""

    def check_silence_link(self) -> None:
        wait_for("the alert", self.find_silence_link)
        link = self.find_silence_link()
        self.visit(link, {"hours": "24"})
        self.assertIn("End silence", self.visit(link))
        for _ in range(2):
            self.visit(link, {"hours": "1"})
            self.assertEqual(self.silence_hours(), [1])

        self.shell("hyperverge silences create known --monitor shop --for 12h")
        shorter = self.shell("hyperverge silences create short --monitor shop --for 4h")
        self.assertIn("mutes these alerts until", shorter.stderr)
        self.assertIn(
            "a silence that you must sign in to change", self.visit(link, {"end": "true"})
        )
        self.assertEqual(self.silence_hours(), [4, 12])

        self.shell(
            "hyperverge silences create noisy --label 'env!=staging' --label tier=db --for 1h"
        )
        self.assertRegex(self.shell("hyperverge silences list").stdout, "noisy.*env!=staging")

    def check_uptime_bar(self) -> None:
        def is_marked(kind: str) -> bool:
            return f'<rect class="{kind}"' in self.visit("/status/acme")

        # Each edit makes the page render again.
        def has_downtime() -> bool:
            self.api.call("PATCH", "status-pages/acme", {"title": f"Acme {time.time()}"})
            return (self.api.page("acme").parts["shop"].uptime or 1) < 1

        wait_for("the outage to lower the uptime", has_downtime)
        self.assertEqual((is_marked("down"), is_marked("degraded")), (False, False))
        self.shell("hyperverge status-pages edit acme --outage-delay 0s --show-warnings slow")
        wait_for("both marks", lambda: is_marked("down") and is_marked("degraded"))

    def apply_weekly_window(self) -> str:
        start = (time.time() - HOUR) // 60 * 60
        window = {
            "kind": "MaintenanceWindow",
            "name": "backup",
            "matchers": {"monitors": ["slow"], "selector": "env!=staging"},
            "starts_at": format_timestamp(start),
            "ends_at": format_timestamp(start + 2 * HOUR),
            "repeats": {
                "on": [time.strftime("%A", time.gmtime(start)).lower()],
                "time_zone": "UTC",
            },
        }
        (self.directory / "window.json").write_text(json.dumps(window))
        self.shell("hyperverge apply -f window.json --yes")
        return "window.json"

    def check_only_one_occurrence_ended(self, window_file: str) -> None:
        self.shell(f"hyperverge diff -f {window_file} && hyperverge apply -f {window_file} --yes")
        [window] = self.api.items("maintenance-windows")
        self.assertEqual(window["state"], "pending")
        self.assertEqual(parse_time(window["next_ends_at"]), parse_time(window["ends_at"]) + WEEK)
        again = self.shell("! hyperverge maintenance end-occurrence backup")
        self.assertIn("no occurrence in progress", again.stderr)
        self.assertRegex(self.shell("hyperverge maintenance list").stdout, "yes +slow with env!=")
        self.shell("hyperverge maintenance edit backup --label tier=db")
        self.assertEqual(self.api.call("GET", "maintenance-windows/backup")["state"], "pending")
