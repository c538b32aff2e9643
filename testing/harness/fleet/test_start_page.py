"""Tests that the dashboard shows what is failing, in which regions, and since when."""

import asyncio
import time

import pytest

from harness.addresses import free_address
from harness.clock import wait_for
from harness.installation import SHORT_WAITS

from .browser import Browser
from .case import TIMEOUT, FleetCase

SLOW_REGION = "ap-south"
HEALTHY_REGION = "eu-west"
OFFLINE_REGION = "us-east"
REGIONS = (SLOW_REGION, HEALTHY_REGION, OFFLINE_REGION)
# Each monitor's normal response time. A check counts as slow at twice this time. Smaller values
# would let jitter on a busy machine look like a slowdown.
BASELINE_SECONDS_BY_MONITOR = {"cart": 0.5, "login": 0.3}
SLOW_RESPONSE_SECONDS = 1.2


class StartPage(FleetCase):
    async def handle_request(self, headers, _body):
        monitor, region, _ = headers["x-hyperverge-check"].split("/")
        await asyncio.sleep(
            SLOW_RESPONSE_SECONDS
            if region == self.slow_region
            else BASELINE_SECONDS_BY_MONITOR[monitor]
        )
        return 503 if monitor in self.failing else 200

    def has_baselines(self):
        baselines = [
            region["band"]
            for monitor in self.api.items("region-comparison")
            for region in monitor["regions"]
        ]
        return sum(map(bool, baselines)) == len(BASELINE_SECONDS_BY_MONITOR) * len(REGIONS)

    @pytest.mark.slow
    def test_dashboard_describes_and_sorts_problems(self):
        self.slow_region = None
        self.start_control_plane(SHORT_WAITS)
        self.installation.connect_agents(REGIONS)
        browser = Browser(self, "start-page.mjs")
        browser.wait_until_ready()
        self.api.create(
            "channels",
            {
                "name": "chat",
                "kind": "webhook",
                "config": {"url": f"http://{free_address(self.host)}/"},
            },
        )

        for name in BASELINE_SECONDS_BY_MONITOR:
            self.create_monitor(name, interval="2s", timeout="2s", notify=["hook", "chat"])
        wait_for("a baseline for each monitor and region", self.has_baselines, 2 * TIMEOUT)

        def expect_dashboard_state(situation, region_or_channel):
            browser.step(
                {"situation": situation, "name": region_or_channel, "startedAt": time.time() * 1000}
            )

        expect_dashboard_state("calm", HEALTHY_REGION)
        self.slow_region = SLOW_REGION
        expect_dashboard_state("slow", SLOW_REGION)

        self.slow_region = None
        self.installation.agents.pop(OFFLINE_REGION).stop(kill=True)
        self.failing.add("login")
        started_at = time.time() * 1000
        for situation, region_or_channel in (
            ("outage", HEALTHY_REGION),
            ("channel", "chat"),
            ("offline", OFFLINE_REGION),
        ):
            browser.step(
                {"situation": situation, "name": region_or_channel, "startedAt": started_at}
            )
        browser.expect({"situation": "sorting", "name": HEALTHY_REGION})
