"""Several agents in a region, private regions, and renames."""

import time
from collections import defaultdict

import pytest

from harness.clock import Broken, to_text, wait_for

from .case import DEADLINE, IS_CAMPAIGN, FleetCase


class Regions(FleetCase):
    def setUp(self):
        super().setUp()
        self.open()

    def apply(self, count, interval):
        usual = {"kind": "Monitor", "target": f"http://{self.target}/", "interval": interval}
        self.api.call(
            "POST",
            "apply",
            {"source": "fleet", "resources": [usual | {"name": f"m-{n}"} for n in range(count)]},
        )

    def shares(self, *agents):
        return [self.site.shown(agent)["monitors"] for agent in agents]

    def wait_for_round(self, count):
        seen = len(self.checks)
        wait_for(
            "a check of each",
            lambda: len({one[0] for one in self.checks[seen:]}) == count,
            DEADLINE,
        )

    def test_replacing_each_agent_misses_no_check(self):
        count, interval = (1_000, "10s") if IS_CAMPAIGN else (30, "3s")
        token = self.site.token("here", uses=6, ephemeral=True, expires_in="365d")
        old = [self.site.join(token) for _ in range(3)]
        self.apply(count, interval)
        self.wait_for_round(count)
        new = []
        for agent in old:
            new.append(self.site.join(token))
            agent.shut_down()
            self.assertEqual(self.shares(agent), [0])
        wait_for("the monitors to spread", lambda: min(self.shares(*new)) > 0, DEADLINE)
        self.wait_for_round(count)
        slots = defaultdict(list)
        for monitor, _, slot in list(self.checks):
            slots[monitor] += [int(slot)]
        wrong = {
            name: all
            for name, all in slots.items()
            if sorted(all) != list(range(min(all), max(all) + 1))
        }
        gaps = sum(len(set(all)) <= max(all) - min(all) for all in wrong.values())
        print(
            f"{count} monitors, {len(self.checks)} checks, {gaps} with a gap, {len(wrong) - gaps} only with a double check"
        )
        self.assertEqual((wrong, self.notifications), ({}, []))
        self.assertIn("limit of 6 agents", self.site.new_agent().call("enroll", token).stdout)

    def test_monitors_move_to_the_agent_that_may_check_and_leave_a_draining_one(self):
        token = self.site.token("here", uses=3)
        unable, able = self.site.join(token, {"egress.ports": [1]}), self.site.join(token)
        self.apply(16, "2s")
        self.wait_for_round(16)
        self.assertEqual(self.shares(unable, able), [0, 16])
        third = self.site.join(token)
        self.assertTrue(self.api.call("POST", f"agents/{able.id}/drain")["draining"])
        wait_for("the draining", lambda: self.shares(unable, able, third) == [0, 0, 16], DEADLINE)
        self.api.call("POST", f"agents/{able.id}/resume")
        wait_for("its share", lambda: self.shares(able) != [0], DEADLINE)
        self.assertEqual(self.notifications, [])

    @pytest.mark.slow
    def test_private_region_keeps_its_outage_through_a_rename(self):
        self.site.connect_agent("public")
        private = self.site.join(self.site.token("customer", private=True))
        everywhere = self.monitor(
            "everywhere", http={"headers": {"Authorization": "Bearer only-for-public"}}
        )
        named = self.monitor("named", regions=["customer"])
        wait_for("both", lambda: self.results(everywhere) and self.results(named), DEADLINE)
        self.assertEqual(
            {one[:2] for one in self.checks}, {("everywhere", "public"), ("named", "customer")}
        )
        self.assertNotIn(
            b"only-for-public", (private.state / "assignments/current.set").read_bytes()
        )
        self.assertEqual(
            [
                one["region"]
                for one in self.api.call("GET", f"monitors/{everywhere}/regions")["items"]
            ],
            ["public"],
        )

        self.failing.add("named")
        wait_for("the alert", lambda: self.notifications, DEADLINE)
        failing_at = time.time()
        region = next(one for one in self.api.items("regions") if one["private"])
        with self.assertRaisesRegex(Broken, "409"):
            self.api.call("PATCH", f"regions/{region['id']}", {"name": "public"})
        self.api.call("PATCH", f"regions/{region['id']}", {"name": "Acme EU"})
        self.assertEqual(self.api.call("GET", f"monitors/{named}")["regions"], ["acme-eu"])
        wait_for(
            "checks under the new name",
            lambda: sum(one[1] == "acme-eu" for one in self.checks) > 3,
            DEADLINE,
        )
        self.failing.clear()
        wait_for("the end", lambda: len(self.notifications) > 1, DEADLINE)
        self.assertEqual(
            [one["type"] for one in self.notifications], ["incident.opened", "incident.resolved"]
        )
        then = self.api.call("GET", f"monitors/{named}/explain?at={to_text(failing_at)}")
        self.assertEqual(
            (then["vote"]["verdict"], [one["region"] for one in then["seats"]]),
            ("down", ["acme-eu"]),
        )
