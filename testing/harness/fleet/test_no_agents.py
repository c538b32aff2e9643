"""Tests that a monitor which no agent checks is never silent."""

import sqlite3
from contextlib import closing

from harness.clock import wait_for

from .case import FleetCase

NO_DATA_AFTER_MS = 300_000


class NoAgents(FleetCase):
    def setUp(self):
        super().setUp()
        self.database = self.directory / "control-plane.db"
        self.start_control_plane({"database.url": f"sqlite://{self.database}"})

    def skip_no_data_wait(self):
        """Backdates the installation and the monitors' states, and has the monitors planned."""
        with closing(sqlite3.connect(self.database)) as connection, connection:
            for table in ("presence", "monitor_states"):
                connection.execute(f"UPDATE {table} SET since = since - {NO_DATA_AFTER_MS}")
            connection.execute(f"UPDATE upgrades SET at = at - {NO_DATA_AFTER_MS}")
        ids = [monitor["id"] for monitor in self.api.items("monitors")]
        change = {"labels": {"team": "web"}}
        self.api.call("PATCH", "monitors", {"select": {"ids": ids}, "change": change})

    def test_alerts_before_the_first_agent_and_recovers_with_it(self):
        self.create_monitor("shop")
        self.skip_no_data_wait()
        self.wait_for_notification("shop cannot be checked: no region has an agent")

        self.installation.connect_agents(["eu"])
        self.wait_for_notification('"resolved"')

    def test_alerts_after_the_last_agent_is_revoked(self):
        self.installation.connect_agents(["eu"])
        self.create_monitor("shop")
        wait_for("a verdict", lambda: self.verdict() == "up")

        self.installation.revoke(self.installation.agents["eu"])
        wait_for("missing data", lambda: self.verdict() == "unknown")
        self.skip_no_data_wait()
        self.wait_for_notification("shop cannot be checked")

    def test_monitors_on_different_hosts_share_one_alert(self):
        resources = [
            {"kind": "Monitor", "name": f"m{index}", "target": f"http://127.0.{index}.1:9/"}
            for index in range(12)
        ]
        self.api.call("POST", "apply", {"source": "test", "resources": resources})
        self.skip_no_data_wait()
        self.wait_for_notification("12 monitors without an agent cannot be checked")
        self.assertEqual(len(self.notifications), 1)

    def verdict(self):
        return self.api.call("GET", "monitors/shop")["state"]["verdict"]
