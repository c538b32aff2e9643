"""Tests this control plane with the agents of earlier releases.

Set RELEASED_BIN to the binaries of the minimum version, and UNSUPPORTED_BIN to a directory that
contains the agent of the release before it.
"""

import os
import time
from pathlib import Path

import pytest

from harness.clock import wait_for
from harness.programs import Agent

from .case import BIN_DIR
from .fallback_case import FallbackCase

REASON = "agent 0.5.0 is too old; upgrade it to 0.6.0 or later"
# A region is offline after one minute, and the default channels are alerted after five.
OFFLINE_ALERT_TIMEOUT = 420


@pytest.mark.campaign
class MinimumVersion(FallbackCase):
    def setUp(self) -> None:
        super().setUp()
        self.released_dir = Path(os.environ["RELEASED_BIN"])
        self.installation.bin_dir = self.released_dir

    def start_with_released_cli(self) -> None:
        self.start_with_cli()
        self.environment["PATH"] = f"{self.released_dir}:{self.environment['PATH']}"

    def monitor_count(self, agent: Agent) -> int:
        return int(self.installation.get_agent(agent)["monitors"])

    def test_supported_agent_sends_fallback_alerts(self) -> None:
        self.start_with_released_cli()
        self.installation.connect_agent("remote")
        self.add_channels()
        self.create_monitor("shop")
        self.wait_for_fallback_coverage(1)

        with self.installation.control_plane_stopped(kill=True):
            self.failing.add("shop")
            self.expect_alert(time.time() - 1, "shop (HTTP 500)")
        self.expect_recovery_message()
        wait_for(
            "the agent's reports",
            lambda: all(len(channel["messages"]) == 2 for channel in self.fallback_channels()),
        )

    def test_supported_agent_rotates_keys_and_hands_over(self) -> None:
        self.start_with_released_cli()
        first_agent = self.installation.connect_agent("remote")
        monitor = self.create_monitor("shop")
        self.wait_for_new_result(monitor, 30, "the first result")

        for kind in ("link", "assignment"):
            self.control_plane.run("keys", "rotate", kind)
        wait_for(
            "the agent to report the new keys",
            lambda: not self.installation.get_agent(first_agent)["old_keys"],
        )
        for kind in ("link", "assignment"):
            self.control_plane.run("keys", "retire", kind)
        first_agent.run("rotate-key")
        wait_for(
            "the agent's new key",
            lambda: self.installation.get_agent(first_agent)["key_id"] != first_agent.id,
        )
        self.wait_for_new_result(monitor, 30, "a result after the rotations")

        second_agent = self.installation.connect_agent("remote")
        owner, successor = sorted((first_agent, second_agent), key=self.monitor_count, reverse=True)
        owner.shut_down()
        self.assertEqual(self.monitor_count(successor), 1, "the monitor moves before the exit")
        self.wait_for_new_result(monitor, 30, "a result after the handover")
        self.assert_each_check_is_stored_once(monitor)

    def test_supported_cli_manages_resources(self) -> None:
        self.start_with_released_cli()
        self.installation.connect_agent("remote")
        for command in (
            f"monitors create shop http://{self.target}/",
            "monitors edit shop --interval 30s",
            "monitors clone shop blog",
            f"check http://{self.target}/",
            "channels edit hook --no-send-resolved",
            "channels edit hook --set send_resolved=true",
            "export --into exported",
            "apply -f exported --source git --yes --strict --take-over",
            "diff -f exported --source git",
            "status",
            "agents list",
            "monitors show shop",
        ):
            self.shell(f"hyperverge {command}")
        self.assertNotIn("send_resolved", self.shell("cat exported/channels/*").stdout)

    def test_unusual_bearer_token_is_only_assigned_to_a_current_agent(self) -> None:
        self.start_with_released_cli()
        released_agent = self.installation.connect_agent("remote")
        token_monitor = self.create_monitor("token", http={"auth": {"bearer": "1|abc"}})
        self.wait_for_new_result(self.create_monitor("plain"), 30, "an ordinary result")
        self.assertEqual(self.monitor_count(released_agent), 1)
        versions = self.api.call("GET", "agents/versions")["items"]
        self.assertEqual(versions[0]["cannot_run"]["monitors"], ["token"])

        self.installation.bin_dir = BIN_DIR
        self.installation.connect_agent("remote")
        wait_for("a result", lambda: self.results(token_monitor))
        self.assertEqual(self.results(token_monitor)[0]["outcome"], "ok")

    def test_current_agent_and_cli_work_before_the_control_plane_is_upgraded(self) -> None:
        self.control_plane.path = self.released_dir / self.control_plane.path.name
        self.installation.bin_dir = BIN_DIR
        self.start_with_cli(("remote",))
        self.add_channels()
        monitor = self.create_monitor("shop", warn={"assert": ["true"]})
        self.wait_for_new_result(monitor, 30, "a result")
        self.wait_for_fallback_coverage(1)
        for command in ("status", "agents list", "channels list", "monitors show shop", "export"):
            self.shell(f"hyperverge {command}")

    def test_unsupported_agent_delivers_its_results_after_an_upgrade(self) -> None:
        self.control_plane.path = self.released_dir / self.control_plane.path.name
        self.installation.bin_dir = Path(os.environ["UNSUPPORTED_BIN"])
        self.start_with_cli(("remote",))
        agent = self.installation.agents["remote"]
        monitor = self.create_monitor("shop", interval="5s")
        self.wait_for_new_result(monitor, 30, "a result before the upgrade")

        with self.installation.control_plane_stopped(kill=False):
            self.control_plane.path = BIN_DIR / self.control_plane.path.name
        stored_count = len(self.results(monitor))
        wait_for("the rejection", lambda: REASON in agent.log.read_text())
        self.assertIn(REASON, self.shell("hyperverge agents list").stderr)
        wait_for(
            "the offline alert", lambda: REASON in str(self.notifications), OFFLINE_ALERT_TIMEOUT
        )
        self.assertEqual(len(self.results(monitor)), stored_count)
        self.assertGreater(len(self.checks), stored_count + 10)

        agent.shut_down()
        agent.path = BIN_DIR / agent.path.name
        agent.start()
        self.assert_each_check_is_stored_once(monitor)
        self.assertIsNone(self.installation.get_agent(agent)["state_reason"])
