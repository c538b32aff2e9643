"""Tests for how agents report problems and recover from them."""

import shutil

import pytest

from harness.addresses import free_address
from harness.clock import wait_for

from .case import FleetCase


class Agents(FleetCase):
    def test_revoked_agent_reports_revocation_and_deletes_assignments(self):
        self.start_control_plane()
        agent = self.installation.connect_agent("here")
        monitor_id = self.create_monitor("shop")
        wait_for("a result", lambda: self.results(monitor_id))
        self.assertRegex(agent.call("doctor").stdout, r"ok +standing")
        self.assertEqual(agent.call("status").returncode, 0)

        self.installation.revoke(agent)
        wait_for(
            "the agent to be rejected",
            lambda: "this agent is revoked" in agent.call("status").stdout,
        )
        self.assertFalse((agent.state_dir / "assignments").exists())
        stdout = agent.call("doctor").stdout
        self.assertRegex(stdout, r"FAIL standing +this agent is revoked.*new token")
        self.assertEqual(self.api.items("agents", state="enrolled,quarantined"), [])
        self.assertEqual(len(self.api.items("agents", region="here")), 1)

    def test_cloned_agent_is_quarantined_with_immediate_alert(self):
        self.start_control_plane()
        agent = self.installation.connect_agent("here")
        agent.shut_down()
        cloned_agent = self.installation.new_agent()
        shutil.copytree(agent.state_dir, cloned_agent.state_dir)
        self.create_monitor("shop")
        agent.start()
        cloned_agent.start()
        wait_for(
            "the quarantine", lambda: self.installation.get_agent(agent)["state"] == "quarantined"
        )
        wait_for(
            "the quarantine notification", lambda: "is quarantined" in str(self.notifications), 30
        )
        stdout = agent.call("doctor").stdout
        self.assertRegex(stdout, r"FAIL standing +this agent is quarantined.*two hosts")

    def test_second_agent_cannot_use_the_same_state_directory(self):
        self.start_control_plane()
        agent = self.installation.connect_agent("here")
        second_agent = self.installation.new_agent()
        second_agent.configure({"state_dir": str(agent.state_dir)})
        self.assertIn("another agent is already using", second_agent.run("run", code=1))
        self.wait_for_new_result(self.create_monitor("shop"), 10, "a result")

    def test_assignments_are_resent_after_failed_save(self):
        self.start_control_plane()
        agent = self.installation.new_agent()
        agent.enrol(self.installation.create_enrolment_token("here"))
        blocking_dir = agent.state_dir / "assignments/current.set"
        blocking_dir.mkdir(parents=True)
        monitor_id = self.create_monitor("shop")
        agent.start()
        wait_for("the agent's assignment", lambda: self.installation.get_agent(agent)["monitors"])

        earlier_failures = agent.log.read_text().count("cannot save")
        wait_for(
            "another attempt",
            lambda: agent.log.read_text().count("cannot save") > max(earlier_failures, 1),
        )

        blocking_dir.rmdir()
        wait_for("a result", lambda: self.results(monitor_id))

    @pytest.mark.slow
    def test_agent_follows_the_control_plane_to_a_new_address(self):
        self.start_control_plane()
        agent = self.installation.connect_agent("here")
        monitor_id = self.create_monitor("shop")
        new_address = free_address(self.host)
        self.control_plane.stop(kill=False)
        self.control_plane.configure(
            {"link.advertise": [new_address], "server.public_url": f"http://{new_address}"}
        )
        self.control_plane.start()
        wait_for(
            "the agent to store the new address",
            lambda: new_address in (agent.state_dir / "enrollment.json").read_text(),
        )

        agent.shut_down()
        agent.start()
        self.wait_for_new_result(monitor_id, 20, "the last address serves until the new one works")

        self.control_plane.stop(kill=False)
        self.installation.new_control_plane(new_address).start_and_wait()
        self.api.address = new_address
        self.wait_for_new_result(monitor_id, 20, "the new address")

    @pytest.mark.campaign
    def test_watchdog_pings_stop_without_results(self):
        self.start_control_plane({"watchdog.url": f"http://{self.installation.webhook}/watchdog"})
        agent = self.installation.connect_agent("here")
        monitor_id = self.create_monitor("shop")
        wait_for(
            "a result and a call",
            lambda: self.results(monitor_id) and "/watchdog" in self.notifications,
        )

        agent.process.kill()
        wait_for(
            "the watchdog pings to stop",
            lambda: "no check results have been stored" in self.control_plane.log.read_text(),
            200,
        )
