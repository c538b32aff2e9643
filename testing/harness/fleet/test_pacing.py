"""The load that a target sees. Only the `pacing` campaign runs the long cases."""

import os
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from pathlib import Path

import pytest

from harness.clock import sleep, wait_for
from harness.database import scratch_database

from .case import DEADLINE, PROGRAMS, within
from .pacing_case import REGIONS, PacingCase


class Pacing(PacingCase):
    def use_postgres(self):
        url = self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]))
        self.plane.configure({"database.url": url})

    def start_monitors(self, count, **fields):
        self.start()
        self.site.connect_agents(REGIONS)
        self.import_monitors(count, **fields)

    def check_now(self, monitor):
        return self.api.call("POST", f"monitors/{monitor}/check")

    @pytest.mark.slow
    def test_on_demand_checks_take_turns(self):
        self.use_postgres()
        self.start_monitors(20, interval="24h")

        start = time.time()
        with ThreadPoolExecutor(len(self.ids)) as pool:
            checks = pool.map(self.check_now, self.ids)
            gate = self.api.call("POST", "tests", {"monitors": self.ids[:10]})
        for check in [*checks, *(item["check"] for item in gate["items"])]:
            self.assertEqual((check["verdict"], check["missing"]), ("up", []))
        self.assertGreaterEqual(time.time() - start, (30 - 5) / 2 - 1)

    def test_only_edit_that_changes_check_restarts_it(self):
        self.start_monitors(1, interval="24h", policy={"confirm": False})
        [monitor] = self.ids

        def regions():
            items = self.api.call("GET", f"monitors/{monitor}/regions")["items"]
            return [(item["state"], item["last_result_at"]) for item in items]

        wait_for("all regions", lambda: all(state == "up" for state, _ in regions()), DEADLINE)
        (self.folder / "broken").touch()
        self.check_now(monitor)
        before = regions()
        edited_at = time.time()
        self.api.call("PATCH", f"monitors/{monitor}", {"name": "renamed", "labels": {"tier": "1"}})
        self.assertEqual(regions(), before)

        # A first check after the edit would have run before that of a monitor created later.
        later = self.monitor("later", interval="24h")
        wait_for("the later monitor", lambda: len(self.results(later)) >= len(REGIONS), DEADLINE)
        self.assertEqual((self.requests(edited_at), regions()), ([], before))

        # The failure before the edit still counts, so one more takes the regions down.
        self.assertEqual({item["revision"] for item in self.check_now(monitor)["items"]}, {2})
        self.assertEqual({state for state, _ in regions()}, {"down"})

        rotated_at = time.time()
        self.api.call("PATCH", "secrets/key", {"value": "second-value"})
        self.wait_for_checks(rotated_at)
        self.assertEqual(self.requests()[-1].authorization, "Bearer second-value")

    @pytest.mark.campaign
    def test_long_routine_changes(self):
        self.start_monitors(60)
        self.api.create(
            "channels",
            {
                "name": "mail",
                "kind": "email",
                "default": True,
                "config": {"to": ["ops@example.com"]},
            },
        )
        self.assert_undisturbed("import")

        def pause_and_resume():
            self.edit_all(enabled=False)
            self.edit_all(enabled=True)

        def restart_agents():
            for agent in self.site.agents.values():
                agent.shut_down()
            sleep(20)
            for agent in self.site.agents.values():
                agent.start()

        steps = {
            "relabel": lambda: self.edit_all(labels={"tier": "1"}),
            "pause and resume": pause_and_resume,
            "rotate the secret": lambda: self.api.call(
                "PATCH", "secrets/key", {"value": "second-value"}
            ),
            "restart the agents": restart_agents,
            "add a region": lambda: self.site.connect_agent("sa"),
        }
        for name, step in steps.items():
            step()
            self.wait_for_checks()
            self.assert_undisturbed(name)

        self.nginx.terminate()
        within(
            "the webhook and the email", lambda: self.notifications and self.site.mailbox.mails, 20
        )

    @pytest.mark.campaign
    def test_long_gates_after_import(self):
        self.start()
        self.site.connect_agents(REGIONS)
        self.apply_monitors(60, labels={"api": "shop"})
        self.shell("hyperverge test -l api=shop")
        self.assert_undisturbed("gate after an import")

        self.wait_for_checks()
        self.api.call("POST", "tests", {"monitors": self.ids})
        self.assert_undisturbed("gate without streaming")

    @pytest.mark.campaign
    def test_long_flows(self):
        steps = [{"name": f"step-{n}", "path": f"/{n}"} for n in range(3)]
        self.start_monitors(20, type="flow", flow={"steps": steps}, http={})
        self.assert_undisturbed("import of flows")

    @pytest.mark.campaign
    def test_long_healthy_monitors_beside_failing_ones(self):
        self.start_monitors(60)
        self.failing.update(f"api-{n}" for n in range(40))
        sleep(90)
        down = [
            item
            for item in self.api.items("incidents", subject="monitor")
            if item["verdict"] == "down"
        ]
        print(
            sum(request.status == 429 for request in self.requests()),
            "requests were rejected",
            flush=True,
        )
        self.assertEqual({item["subject"]["name"] for item in down}, self.failing)

    @pytest.mark.campaign
    def test_long_refused_connections(self):
        self.start_monitors(40)
        self.nginx.terminate()
        within("the alert", lambda: self.notifications, 20)
        self.assertEqual(self.notifications[0]["data"]["group"]["count"], 40)

    @pytest.mark.campaign
    def test_long_server_errors(self):
        self.start_monitors(40)
        (self.folder / "broken").touch()
        within("all monitors to be down", lambda: self.verdicts() == {"down"}, 30)
        sleep(150)
        self.assertIn(len(self.notifications), (1, 2))

        (self.folder / "broken").unlink()
        wait_for("the recovery", lambda: self.verdicts() == {"up"}, 2 * DEADLINE)
        self.assertNotIn(429, {request.status for request in self.requests()})

    @pytest.mark.campaign
    def test_long_upgrade_with_released_agents(self):
        self.site.programs = Path(os.environ["RELEASED_BIN"])
        self.plane.path = self.site.programs / self.plane.path.name
        self.start(burst=1000)
        self.site.connect_agents(REGIONS)
        self.import_monitors(60)
        self.failing.update(("api-0", "api-1"))
        self.wait_for_notification("api-0")
        self.shell("hyperverge export --into exported")
        sleep(90)

        def stored_state():
            revisions = [monitor["revision"] for monitor in self.api.items("monitors")]
            incidents = [
                (item["id"], item["state"])
                for item in self.api.items("incidents", subject="monitor")
            ]
            return revisions, incidents, len(self.notifications)

        before = stored_state()
        peak_before = self.peak(5, time.time() - 60)
        with self.site.control_plane_absent(kill=False):
            self.plane.path = PROGRAMS / self.plane.path.name
        sleep(190)
        peak = self.peak(5, time.time() - 60)
        print(
            f"most requests in five seconds: {peak_before} before the upgrade, {peak} after it",
            flush=True,
        )
        self.assertLess(peak, 35)
        self.assertEqual(stored_state(), before)
        self.shell("hyperverge diff -f exported/monitors --source api")

        times = {}
        for request in self.requests():
            times.setdefault((request.monitor, request.region), []).append(request.at)
        self.assertLess(max(b - a for series in times.values() for a, b in pairwise(series)), 61)
        self.assertEqual(self.api.metric('hyperverge_ingest_rows_total{outcome="refused"}'), 0)
