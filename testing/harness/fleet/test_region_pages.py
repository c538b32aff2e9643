"""The pages that compare regions, with 30 regions of which one is slow and one has lost its agent."""

import asyncio
import math
import time
from random import Random

import pytest

from harness.clock import from_text, wait_for

from .browser import Browser
from .case import DEADLINE, FleetCase

REGIONS = [f"region-{number:02}" for number in range(30)]
SLOW, DEAD = REGIONS[27], REGIONS[28]
MONITORS = [f"service-{number:02}" for number in range(16)]
# The others are checked seldom, and only fill the pages.
WATCHED = MONITORS[0]
CHECKS = 22
QUANTILES = {"p50": 0.5, "p95": 0.95, "p99": 0.99}


@pytest.mark.campaign
class RegionPages(FleetCase):
    async def answer(self, headers, _body):
        monitor, region, _ = headers["x-hyperverge-check"].split("/")
        self.checks.append((monitor, region))
        is_slow = self.is_slow and (monitor, region) == (WATCHED, SLOW)
        await asyncio.sleep(
            1.2 if is_slow else (0.02 + REGIONS.index(region) * 0.005) * self.chance.uniform(1, 1.3)
        )
        return 200

    def quantiles(self, monitor, end):
        """Computes them from the raw results, by nearest rank."""
        durations = {region: [] for region in REGIONS}
        for result in self.results(monitor):
            if (
                result["outcome"] != "fail"
                and not result.get("burst_id")
                and from_text(result["due_at"]) < end
            ):
                durations[result["region"]].append(sum(ms or 0 for ms in result["phases"].values()))
        return {
            region: {
                name: sorted(all)[math.ceil(share * len(all)) - 1]
                for name, share in QUANTILES.items()
            }
            for region, all in durations.items()
        }

    def test_thirty_regions(self):
        self.is_slow, self.chance = False, Random(0)
        self.open()
        agents = {region: self.site.connect_agent(region) for region in REGIONS}
        begin = time.time()
        monitor = self.monitor(
            WATCHED, interval="4s", timeout="4s", warn={"latency": "1s"}, labels={"team": "shop"}
        )
        for name in MONITORS[1:]:
            self.monitor(name, interval="10m", labels={"team": "other"})

        def figures():
            return {
                one["region"]: one
                for one in self.api.items("region-comparison", monitor=monitor)[0]["regions"]
            }

        wait_for(
            "enough checks",
            lambda: min(self.checks.count((WATCHED, region)) for region in REGIONS) >= CHECKS,
            2 * DEADLINE,
        )
        agents[DEAD].shut_down()
        self.is_slow, slow_since = True, time.time()
        wait_for("the slowdown", lambda: figures()[SLOW]["slowdowns"], DEADLINE)
        end = math.floor(time.time() / 5) * 5
        wait_for(
            "the region without data", lambda: figures()[DEAD]["state"] == "unknown", 2 * DEADLINE
        )
        wait_for(
            "the last results", lambda: from_text(figures()[SLOW]["checked_at"]) > end + 5, DEADLINE
        )
        truth = {
            "monitor": monitor,
            "slow": SLOW,
            "dead": DEAD,
            "slowSince": slow_since * 1000,
            "monitors": MONITORS,
        }
        period = {"from": math.floor(begin - 10) * 1000, "to": end * 1000}
        Browser(self, "region-pages.mjs").expect(
            truth | {"period": period, "quantiles": self.quantiles(monitor, end)}
        )
