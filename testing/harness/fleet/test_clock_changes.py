"""Tests that monitors show correct times after the control plane's clock moves backwards."""

import time
from pathlib import Path

from harness.clock import parse_timestamp, wait_for

from .case import FleetCase


class ClockChanges(FleetCase):
    def wait_for_current_verdict(self, verdict: str, not_before: float) -> None:
        def is_current() -> bool:
            state = self.api.call("GET", "monitors/shop/regions")
            times = [state["since"], state["items"][0]["last_result_at"]]
            return state["verdict"] == verdict and all(
                at and not_before <= parse_timestamp(at) <= time.time() for at in times
            )

        wait_for(f"the verdict {verdict} with current times", is_current)

    def test_times_follow_a_clock_that_is_set_back(self) -> None:
        [library] = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
        variables = [f"LD_PRELOAD={library}", "FAKETIME=+1h", "FAKETIME_DONT_FAKE_MONOTONIC=1"]
        self.control_plane.prefix = ["env", *variables]
        self.start_control_plane()
        self.installation.connect_agent("east")
        monitor = self.create_monitor("shop")
        wait_for("a result", lambda: self.results(monitor))

        with self.installation.control_plane_stopped(kill=False):
            self.control_plane.prefix = []
            corrected_at = time.time()
        self.api.log_in()
        self.wait_for_current_verdict("up", corrected_at)

        failed_at = time.time()
        self.failing.add("shop")
        # The outage may start slightly before `failed_at`, because a check may already be running.
        self.wait_for_current_verdict("down", failed_at - 1)
