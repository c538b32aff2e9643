"""The start page names what is wrong, where and since when."""

import asyncio
import time

import pytest

from harness.addresses import free_address
from harness.clock import wait_for
from harness.installation import SHORT_WAITS

from .browser import Browser
from .case import DEADLINE, FleetCase

SLOW, WELL, OFFLINE = REGIONS = ("ap-south", "eu-west", "us-east")
# The usual delay of each monitor, in seconds. A band reaches twice as high, so the jitter of a busy machine stays within it.
DELAYS = {"cart": 0.5, "login": 0.3}
SLOW_DELAY = 1.2


class StartPage(FleetCase):
    async def answer(self, headers, _body):
        monitor, region, _ = headers["x-hyperverge-check"].split("/")
        await asyncio.sleep(SLOW_DELAY if region == self.slow else DELAYS[monitor])
        return 503 if monitor in self.failing else 200

    def has_bands(self):
        bands = [
            one["band"]
            for monitor in self.api.items("region-comparison")
            for one in monitor["regions"]
        ]
        return sum(map(bool, bands)) == len(DELAYS) * len(REGIONS)

    @pytest.mark.slow
    def test_four_situations_and_sorting(self):
        self.slow = None
        self.open(SHORT_WAITS)
        self.site.connect_agents(REGIONS)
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
        for name in DELAYS:
            self.monitor(name, interval="2s", timeout="2s", notify=["hook", "chat"])
        wait_for("a band for each monitor and region", self.has_bands, 2 * DEADLINE)

        def show(situation, place):
            browser.step({"situation": situation, "place": place, "began": time.time() * 1000})

        show("calm", WELL)
        self.slow = SLOW
        show("slow", SLOW)
        self.slow = None
        self.site.agents.pop(OFFLINE).stop(kill=True)
        self.failing.add("login")
        began = time.time() * 1000
        for situation, place in (("outage", WELL), ("channel", "chat"), ("offline", OFFLINE)):
            browser.step({"situation": situation, "place": place, "began": began})
        browser.expect({"situation": "sorting", "place": WELL})
