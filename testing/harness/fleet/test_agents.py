"""What an agent and the control plane say and do when the agent cannot work."""

import shutil

import pytest

from harness.addresses import free_address
from harness.clock import wait_for

from .case import DEADLINE, FleetCase


class Agents(FleetCase):
    def test_revoked_agent_says_so_and_wipes_its_assignments(self):
        self.open()
        agent, shop = self.site.connect_agent("here"), self.monitor("shop")
        wait_for("a result", lambda: self.results(shop), DEADLINE)
        self.assertRegex(agent.call("doctor").stdout, r"ok +standing")
        self.assertEqual(agent.call("status").returncode, 0)
        self.site.revoke(agent)
        wait_for(
            "the refusal", lambda: "this agent is revoked" in agent.call("status").stdout, DEADLINE
        )
        self.assertFalse((agent.state / "assignments").exists())
        self.assertRegex(
            agent.call("doctor").stdout, r"FAIL standing +this agent is revoked.*new token"
        )
        self.assertEqual(self.api.items("agents", state="enrolled,quarantined"), [])
        self.assertEqual(len(self.api.items("agents", region="here")), 1)

    def test_quarantine_is_notified_at_once(self):
        self.open()
        agent = self.site.connect_agent("here")
        agent.shut_down()
        twin = self.site.new_agent()
        shutil.copytree(agent.state, twin.state)
        self.monitor("shop")
        agent.start()
        twin.start()
        wait_for(
            "the quarantine", lambda: self.site.shown(agent)["state"] == "quarantined", DEADLINE
        )
        wait_for("its notification", lambda: "is quarantined" in str(self.notifications), 30)
        self.assertRegex(
            agent.call("doctor").stdout, r"FAIL standing +this agent is quarantined.*two hosts"
        )

    def test_set_that_could_not_be_stored_comes_again(self):
        self.open()
        agent = self.site.new_agent()
        agent.enrol(self.site.token("here"))
        obstacle = agent.state / "assignments/current.new"
        obstacle.mkdir(parents=True)
        shop = self.monitor("shop")
        agent.start()
        wait_for("its assignment", lambda: self.site.shown(agent)["monitors"], DEADLINE)
        seen = agent.log.read_text().count("cannot save")
        wait_for(
            "another attempt",
            lambda: agent.log.read_text().count("cannot save") > max(seen, 1),
            DEADLINE,
        )
        obstacle.rmdir()
        wait_for("a result", lambda: self.results(shop), DEADLINE)

    @pytest.mark.slow
    def test_agent_follows_the_control_plane_to_a_new_address(self):
        self.open()
        agent, shop = self.site.connect_agent("here"), self.monitor("shop")
        new = free_address(self.host)
        self.plane.stop(kill=False)
        self.plane.configure({"link.advertise": [new], "server.public_url": f"http://{new}"})
        self.plane.start()
        wait_for(
            "the statement", lambda: new in (agent.state / "enrollment.json").read_text(), DEADLINE
        )
        agent.shut_down()
        agent.start()
        self.flows(shop, 20, "the last address serves until the new one works")
        self.plane.stop(kill=False)
        self.site.new_control_plane(new).start_and_wait()
        self.api.address = new
        self.flows(shop, 20, "the new address")

    @pytest.mark.campaign
    def test_watchdog_is_withheld_without_results(self):
        self.open({"watchdog.url": f"http://{self.site.webhook}/watchdog"})
        agent, shop = self.site.connect_agent("here"), self.monitor("shop")
        wait_for(
            "a result and a call",
            lambda: self.results(shop) and "/watchdog" in self.notifications,
            DEADLINE,
        )
        agent.process.kill()
        wait_for(
            "it to be withheld",
            lambda: "no check results have been stored" in self.plane.log.read_text(),
            200,
        )
