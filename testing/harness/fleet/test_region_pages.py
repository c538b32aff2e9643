"""Tests for the region comparison pages. Of the 30 regions, one is slow and one is offline."""

import asyncio
import math
import time
from random import Random

import pytest

from harness.clock import parse_timestamp, wait_for

from .browser import Browser
from .case import TIMEOUT, FleetCase

REGIONS = [f"region-{number:02}" for number in range(30)]
SLOW_REGION = REGIONS[27]
OFFLINE_REGION = REGIONS[28]
MONITORS = [f"service-{number:02}" for number in range(16)]
# Only this monitor is checked frequently. The other monitors just fill the pages.
MEASURED_MONITOR = MONITORS[0]
BASELINE_CHECK_COUNT = 22
QUANTILES = {"p50": 0.5, "p95": 0.95, "p99": 0.99}


@pytest.mark.campaign
class RegionPages(FleetCase):
    async def handle_request(self, headers, _body):
        monitor, region, _ = headers["x-hyperverge-check"].split("/")
        self.checks.append((monitor, region))
        is_slow = self.is_slow and (monitor, region) == (MEASURED_MONITOR, SLOW_REGION)
        await asyncio.sleep(
            1.2 if is_slow else (0.02 + REGIONS.index(region) * 0.005) * self.rng.uniform(1, 1.3)
        )
        return 200

    def compute_latency_quantiles(self, monitor, end):
        """Computes each region's latency percentiles from raw results (nearest-rank method)."""
        durations = {region: [] for region in REGIONS}
        for result in self.results(monitor):
            if (
                result["outcome"] != "fail"
                and not result.get("burst_id")
                and parse_timestamp(result["due_at"]) < end
            ):
                durations[result["region"]].append(sum(ms or 0 for ms in result["phases"].values()))

        return {
            region: {
                name: sorted(samples)[math.ceil(quantile * len(samples)) - 1]
                for name, quantile in QUANTILES.items()
            }
            for region, samples in durations.items()
        }

    def test_comparison_shows_slow_and_offline_regions_among_thirty(self):
        self.is_slow = False
        self.rng = Random(0)
        self.start_control_plane()
        agents = {region: self.installation.connect_agent(region) for region in REGIONS}
        started_at = time.time()
        monitor = self.create_monitor(
            MEASURED_MONITOR,
            interval="4s",
            timeout="4s",
            warn={"latency": "1s"},
            labels={"team": "shop"},
        )

        for name in MONITORS[1:]:
            self.create_monitor(name, interval="10m", labels={"team": "other"})

        def stats_by_region():
            return {
                region["region"]: region
                for region in self.api.items("region-comparison", monitor=monitor)[0]["regions"]
            }

        wait_for(
            "enough checks",
            lambda: (
                min(self.checks.count((MEASURED_MONITOR, region)) for region in REGIONS)
                >= BASELINE_CHECK_COUNT
            ),
            2 * TIMEOUT,
        )

        agents[OFFLINE_REGION].shut_down()
        self.is_slow = True
        slow_since = time.time()
        wait_for("the slowdown", lambda: stats_by_region()[SLOW_REGION]["slowdowns"])

        end = math.floor(time.time() / 5) * 5
        wait_for(
            "the region without data",
            lambda: stats_by_region()[OFFLINE_REGION]["state"] == "unknown",
            2 * TIMEOUT,
        )
        wait_for(
            "the last results",
            lambda: parse_timestamp(stats_by_region()[SLOW_REGION]["checked_at"]) > end + 5,
        )

        expected = {
            "monitor": monitor,
            "slow": SLOW_REGION,
            "dead": OFFLINE_REGION,
            "slowSince": slow_since * 1000,
            "monitors": MONITORS,
        }

        period = {"from": math.floor(started_at - 10) * 1000, "to": end * 1000}
        Browser(self, "region-pages.mjs").expect(
            expected | {"period": period, "quantiles": self.compute_latency_quantiles(monitor, end)}
        )
