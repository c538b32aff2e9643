"""Tests for the rate at which monitors send requests to their target."""

import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.clock import sleep, wait_for
from harness.database import scratch_database

from .case import TIMEOUT, wait_with_time_goal
from .pacing_case import REGIONS, PacingCase


class Pacing(PacingCase):
    def use_postgres(self):
        url = self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]))
        self.control_plane.configure({"database.url": url})

    def start_monitors(self, count, **fields):
        self.start_servers()
        self.installation.connect_agents(REGIONS)
        self.import_monitors(count, **fields)

    def check_now(self, monitor):
        return self.api.call("POST", f"monitors/{monitor}/check")

    @pytest.mark.slow
    def test_on_demand_checks_are_paced(self):
        self.use_postgres()
        self.start_monitors(20, interval="24h")

        start = time.time()
        with ThreadPoolExecutor(len(self.monitor_ids)) as pool:
            checks = pool.map(self.check_now, self.monitor_ids)
            test_run = self.api.call("POST", "tests", {"monitors": self.monitor_ids[:10]})
        for check in [*checks, *(item["check"] for item in test_run["items"])]:
            self.assertEqual((check["verdict"], check["missing"]), ("up", []))
        self.assertGreaterEqual(time.time() - start, (30 - 5) / 2 - 1)

    def test_cosmetic_edit_keeps_schedule_and_state(self):
        self.start_monitors(1, interval="24h", policy={"confirm": False})
        [monitor] = self.monitor_ids

        def region_states():
            items = self.api.call("GET", f"monitors/{monitor}/regions")["items"]
            return [(item["state"], item["last_result_at"]) for item in items]

        wait_for("all regions", lambda: all(state == "up" for state, _ in region_states()))
        (self.directory / "broken").touch()
        self.check_now(monitor)
        states_before = region_states()
        edited_at = time.time()
        self.api.call("PATCH", f"monitors/{monitor}", {"name": "renamed", "labels": {"tier": "1"}})
        self.assertEqual(region_states(), states_before)

        # The edit must not trigger a check. To be sure, create another monitor and wait for its
        # first checks. Any check from the edit would have run by then.
        later_monitor = self.create_monitor("later", interval="24h")
        wait_for("the later monitor", lambda: len(self.results(later_monitor)) >= len(REGIONS))
        self.assertEqual((self.requests(edited_at), region_states()), ([], states_before))

        # Each region failed once before the edit. The edit must keep that count, so one more
        # failure marks the region as down.
        self.assertEqual({item["revision"] for item in self.check_now(monitor)["items"]}, {2})
        self.assertEqual({state for state, _ in region_states()}, {"down"})

        rotated_at = time.time()
        self.api.call("PATCH", "secrets/key", {"value": "second-value"})
        self.wait_for_checks(rotated_at)
        self.assertEqual(self.requests()[-1].authorization, "Bearer second-value")

    @pytest.mark.campaign
    def test_routine_changes_stay_within_rate_limit(self):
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
        self.assert_no_errors_or_alerts("import")

        def pause_and_resume():
            self.edit_all_monitors(enabled=False)
            self.edit_all_monitors(enabled=True)

        def restart_agents():
            for agent in self.installation.agents.values():
                agent.shut_down()
            sleep(20)
            for agent in self.installation.agents.values():
                agent.start()

        steps = {
            "relabel": lambda: self.edit_all_monitors(labels={"tier": "1"}),
            "pause and resume": pause_and_resume,
            "rotate the secret": lambda: self.api.call(
                "PATCH", "secrets/key", {"value": "second-value"}
            ),
            "restart the agents": restart_agents,
            "add a region": lambda: self.installation.connect_agent("sa"),
        }

        for name, step in steps.items():
            step()
            self.wait_for_checks()
            self.assert_no_errors_or_alerts(name)

        self.nginx.terminate()
        wait_with_time_goal(
            "the webhook and the email",
            lambda: self.notifications and self.installation.mailbox.emails,
            20,
        )

    @pytest.mark.campaign
    def test_gates_after_import_stay_within_rate_limit(self):
        self.start_servers()
        self.installation.connect_agents(REGIONS)
        self.apply_monitors(60, labels={"api": "shop"})
        self.shell("hyperverge test -l api=shop")
        self.assert_no_errors_or_alerts("gate after an import")

        self.wait_for_checks()
        self.api.call("POST", "tests", {"monitors": self.monitor_ids})
        self.assert_no_errors_or_alerts("gate without streaming")

    @pytest.mark.campaign
    def test_flows_stay_within_rate_limit(self):
        steps = [{"name": f"step-{n}", "path": f"/{n}"} for n in range(3)]
        self.start_monitors(20, type="flow", flow={"steps": steps}, http={})
        self.assert_no_errors_or_alerts("import of flows")

    @pytest.mark.campaign
    def test_healthy_monitors_stay_up_while_others_fail(self):
        self.start_monitors(60)
        self.failing.update(f"api-{n}" for n in range(40))
        sleep(90)
        down_items = [
            item
            for item in self.api.items("incidents", subject="monitor")
            if item["verdict"] == "down"
        ]
        print(
            sum(request.status == 429 for request in self.requests()),
            "requests were rejected",
            flush=True,
        )
        self.assertEqual({item["subject"]["name"] for item in down_items}, self.failing)

    @pytest.mark.campaign
    def test_refused_connections_send_one_grouped_alert(self):
        self.start_monitors(40)
        self.nginx.terminate()
        wait_with_time_goal("the alert", lambda: self.notifications, 20)
        self.assertEqual(self.notifications[0]["data"]["group"]["count"], 40)

    @pytest.mark.campaign
    def test_server_errors_are_confirmed_within_rate_limit(self):
        self.start_monitors(40)
        (self.directory / "broken").touch()
        wait_with_time_goal("all monitors to be down", lambda: self.verdicts() == {"down"}, 30)
        sleep(150)
        self.assertIn(len(self.notifications), (1, 2))

        (self.directory / "broken").unlink()
        wait_for("the recovery", lambda: self.verdicts() == {"up"}, 2 * TIMEOUT)
        self.assertNotIn(429, {request.status for request in self.requests()})
