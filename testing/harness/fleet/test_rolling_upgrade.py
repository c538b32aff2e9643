"""Tests for alerts during a rolling upgrade.

Set RELEASED_BIN to a directory of released binaries.
"""

import os
import time
from collections import Counter
from pathlib import Path

import pytest

from harness.addresses import free_address
from harness.clock import format_timestamp, sleep, wait_for
from harness.database import scratch_database

from .case import BIN_DIR, FleetCase

# Each monitor fails with a different HTTP status, so that the alerts aren't grouped.
FAILURE_STATUS_BY_MONITOR = {
    "open": 500,
    "acknowledged": 502,
    "silenced": 503,
    "delayed": 504,
    "mixed": 404,
}
SUPPRESSION_SECONDS = 150
# After the last expected notification, the test waits this long to detect duplicates.
DUPLICATE_WAIT_SECONDS = 30


@pytest.mark.campaign
class RollingUpgrade(FleetCase):
    async def handle_request(self, headers, _body):
        monitor = headers["x-hyperverge-check"].split("/")[0]
        return FAILURE_STATUS_BY_MONITOR[monitor] if monitor in self.failing else 200

    def expect_notifications(self, counts):
        def received_counts():
            return Counter(message["data"]["subject"]["name"] for message in self.notifications)

        expected = Counter(counts)
        wait_for(
            f"notifications {counts}",
            lambda: received_counts() >= expected,
            2 * SUPPRESSION_SECONDS,
        )
        self.assertEqual(received_counts(), expected)

    def start_released_installation(self):
        """Starts two replicas and two agents, and returns the second replica."""
        self.installation.bin_dir = Path(os.environ["RELEASED_BIN"])
        self.control_plane.path = self.installation.bin_dir / self.control_plane.path.name
        address = free_address(self.host)
        database = self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]))
        settings = {
            "database.url": database,
            "link.advertise": [self.installation.address, address],
        }
        self.start_control_plane(settings)
        replica = self.installation.new_control_plane(address, settings)
        replica.start_and_wait()
        self.installation.connect_agents(("east", "west"))
        return replica

    def upgrade(self, replica):
        replica.shut_down()
        replica.path = BIN_DIR / replica.path.name
        replica.start_and_wait()

    def test_each_incident_sends_one_alert_and_one_recovery(self):
        replica = self.start_released_installation()
        for name in FAILURE_STATUS_BY_MONITOR:
            host = next(self.installation.target_hosts)
            target = self.installation.servers.listen(host, self.handle_request)
            policy = {"notify_after": f"{SUPPRESSION_SECONDS}s"} if name == "delayed" else {}
            self.create_monitor(
                name, target=f"http://{target}/", interval="5s", timeout="5s", policy=policy
            )
        ends_at = format_timestamp(time.time() + SUPPRESSION_SECONDS)
        silence = {"matchers": {"monitors": ["silenced"]}, "comment": "Deploy", "ends_at": ends_at}
        self.api.create("silences", silence)

        self.failing.update(FAILURE_STATUS_BY_MONITOR.keys() - {"mixed"})
        self.expect_notifications({"open": 1, "acknowledged": 1})
        incident = self.api.items("incidents", monitor="acknowledged")[0]
        self.api.call("POST", f"incidents/{incident['id']}/acknowledge")

        self.upgrade(self.control_plane)
        self.failing.add("mixed")
        self.expect_notifications({"open": 1, "acknowledged": 1, "mixed": 1})
        self.upgrade(replica)
        self.expect_notifications(dict.fromkeys(FAILURE_STATUS_BY_MONITOR, 1))

        self.failing.clear()
        self.expect_notifications(dict.fromkeys(FAILURE_STATUS_BY_MONITOR, 2))
        sleep(DUPLICATE_WAIT_SECONDS)
        recoveries = [
            message["type"] for message in self.notifications[len(FAILURE_STATUS_BY_MONITOR) :]
        ]
        self.assertEqual(recoveries, ["incident.resolved"] * len(FAILURE_STATUS_BY_MONITOR))
