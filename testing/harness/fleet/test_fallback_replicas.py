"""Tests for fallback alerts on PostgreSQL. Set RELEASED_BIN to a directory of released binaries."""

import os
import time
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from harness.addresses import free_address
from harness.clock import wait_for
from harness.database import scratch_database

from .case import BIN_DIR
from .fallback_case import FallbackCase
from .proxies import Relay


@pytest.mark.campaign
class FallbackReplicas(FallbackCase):
    def setUp(self) -> None:
        self.database = urlsplit(
            self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]))
        )
        super().setUp()

    def test_only_one_idle_agent_reports_a_lost_database(self) -> None:
        relay = Relay((self.database.hostname, self.database.port))
        self.addCleanup(relay.server.close)
        relay.is_open.set()
        credentials = self.database.netloc.rpartition("@")[0]
        self.start_control_plane(
            {
                "database.url": self.database._replace(
                    netloc=f"{credentials}@{relay.address}"
                ).geturl()
            }
        )

        for _ in range(2):
            self.installation.connect_agent("remote")
        self.add_channels()
        self.wait_for_fallback_coverage(0, agents=2)

        relay.is_open.clear()
        self.expect_alert(time.time(), "no monitors to report")
        relay.is_open.set()
        self.expect_recovery_message()
        wait_for(
            "the reports",
            lambda: all(len(channel["messages"]) == 2 for channel in self.fallback_channels()),
        )

    def test_rolling_upgrade_sends_nothing_and_released_agents_keep_reporting(self) -> None:
        released_bin_dir = Path(os.environ["RELEASED_BIN"])
        address = free_address(self.host)
        settings = {
            "database.url": self.database.geturl(),
            "link.advertise": [self.installation.address, address],
        }
        replica = self.installation.new_control_plane(address, settings)
        replica.path = released_bin_dir / replica.path.name
        replica.start_and_wait()
        self.start_control_plane(settings)

        released_agent = self.installation.enrol_agent("remote")
        released_agent.path = released_bin_dir / released_agent.path.name
        released_agent.start()
        monitor = self.create_monitor("shop")
        self.add_channels()
        self.wait_for_new_result(monitor, 30, "the released agent reports")
        self.wait_for_fallback_coverage(1)

        replica.shut_down()
        self.installation.connect_agent("remote")
        wait_for(
            "the plan", lambda: all(channel["working"] for channel in self.fallback_channels())
        )

        replica.start_and_wait()
        with self.installation.control_plane_stopped(kill=False):
            self.expect_no_messages()
        replica.shut_down()
        replica.path = BIN_DIR / replica.path.name
        replica.start_and_wait()
        self.expect_no_messages()
