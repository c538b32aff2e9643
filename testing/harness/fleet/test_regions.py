"""Tests for regions: multiple agents per region, private regions and renaming."""

import time
from collections import defaultdict

import pytest

from harness.clock import HarnessError, format_timestamp, wait_for

from .case import IS_CAMPAIGN, FleetCase


class Regions(FleetCase):
    def setUp(self):
        super().setUp()
        self.start_control_plane()

    def apply_monitors(self, count, interval):
        defaults = {"kind": "Monitor", "target": f"http://{self.target}/", "interval": interval}
        self.api.call(
            "POST",
            "apply",
            {"source": "fleet", "resources": [defaults | {"name": f"m-{n}"} for n in range(count)]},
        )

    def assignment_counts(self, *agents):
        return [self.installation.get_agent(agent)["monitors"] for agent in agents]

    def wait_until_all_checked(self, count):
        earlier_count = len(self.checks)
        wait_for(
            "a check of each monitor",
            lambda: len({monitor for monitor, _, _ in self.checks[earlier_count:]}) == count,
        )

    def test_replacing_each_agent_misses_no_check(self):
        count, interval = (1_000, "10s") if IS_CAMPAIGN else (30, "3s")
        token = self.installation.create_enrolment_token(
            "here", uses=6, ephemeral=True, expires_in="365d"
        )
        old_agents = [self.installation.start_agent_with_token(token) for _ in range(3)]
        self.apply_monitors(count, interval)
        self.wait_until_all_checked(count)

        new_agents = []
        for agent in old_agents:
            new_agents.append(self.installation.start_agent_with_token(token))
            agent.shut_down()
            self.assertEqual(self.assignment_counts(agent), [0])
        wait_for("the monitors to spread", lambda: min(self.assignment_counts(*new_agents)) > 0)
        self.wait_until_all_checked(count)

        slots = defaultdict(list)
        for monitor, _, slot in list(self.checks):
            slots[monitor].append(int(slot))

        irregular_slots = {
            name: monitor_slots
            for name, monitor_slots in slots.items()
            if sorted(monitor_slots) != list(range(min(monitor_slots), max(monitor_slots) + 1))
        }
        gap_count = sum(
            len(set(monitor_slots)) <= max(monitor_slots) - min(monitor_slots)
            for monitor_slots in irregular_slots.values()
        )
        print(
            f"{count} monitors, {len(self.checks)} checks, {gap_count} with a gap, "
            f"{len(irregular_slots) - gap_count} only with a double check"
        )
        self.assertEqual((irregular_slots, self.notifications), ({}, []))
        stdout = self.installation.new_agent().call("enroll", token).stdout
        self.assertIn("limit of 6 agents", stdout)

    def test_monitors_move_away_from_restricted_and_draining_agents(self):
        token = self.installation.create_enrolment_token("here", uses=3)
        restricted_agent = self.installation.start_agent_with_token(token, {"egress.ports": [1]})
        unrestricted_agent = self.installation.start_agent_with_token(token)
        self.apply_monitors(16, "2s")
        self.wait_until_all_checked(16)
        self.assertEqual(self.assignment_counts(restricted_agent, unrestricted_agent), [0, 16])

        third_agent = self.installation.start_agent_with_token(token)
        self.assertTrue(self.api.call("POST", f"agents/{unrestricted_agent.id}/drain")["draining"])
        wait_for(
            "the agent to drain",
            lambda: (
                self.assignment_counts(restricted_agent, unrestricted_agent, third_agent)
                == [0, 0, 16]
            ),
        )

        self.api.call("POST", f"agents/{unrestricted_agent.id}/resume")
        wait_for(
            "monitors to return to the agent",
            lambda: self.assignment_counts(unrestricted_agent) != [0],
        )
        self.assertEqual(self.notifications, [])

    @pytest.mark.slow
    def test_private_region_keeps_its_outage_through_a_rename(self):
        self.installation.connect_agent("public")
        private_agent = self.installation.start_agent_with_token(
            self.installation.create_enrolment_token("customer", private=True)
        )
        public_monitor = self.create_monitor(
            "everywhere", http={"headers": {"Authorization": "Bearer only-for-public"}}
        )
        private_monitor = self.create_monitor("named", regions=["customer"])
        wait_for(
            "results for both monitors",
            lambda: self.results(public_monitor) and self.results(private_monitor),
        )
        self.assertEqual(
            {check[:2] for check in self.checks}, {("everywhere", "public"), ("named", "customer")}
        )
        self.assertNotIn(
            b"only-for-public", (private_agent.state_dir / "assignments/current.set").read_bytes()
        )
        self.assertEqual(
            [
                region["region"]
                for region in self.api.call("GET", f"monitors/{public_monitor}/regions")["items"]
            ],
            ["public"],
        )

        self.failing.add("named")
        wait_for("the alert", lambda: self.notifications)
        failing_at = time.time()
        region = next(region for region in self.api.items("regions") if region["private"])
        with self.assertRaisesRegex(HarnessError, "409"):
            self.api.call("PATCH", f"regions/{region['id']}", {"name": "public"})
        self.api.call("PATCH", f"regions/{region['id']}", {"name": "Acme EU"})
        self.assertEqual(
            self.api.call("GET", f"monitors/{private_monitor}")["regions"], ["acme-eu"]
        )
        wait_for(
            "checks under the new name",
            lambda: sum(region == "acme-eu" for _, region, _ in self.checks) > 3,
        )

        self.failing.clear()
        wait_for("the recovery notification", lambda: len(self.notifications) > 1)
        self.assertEqual(
            [notification["type"] for notification in self.notifications],
            ["incident.opened", "incident.resolved"],
        )

        explanation = self.api.call(
            "GET", f"monitors/{private_monitor}/explain?at={format_timestamp(failing_at)}"
        )
        self.assertEqual(
            (explanation["vote"]["verdict"], [vote["region"] for vote in explanation["seats"]]),
            ("down", ["acme-eu"]),
        )
