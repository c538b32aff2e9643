"""Tests for a region that loses its uplink while no other region checks its targets."""

import socket

from harness.clock import wait_for

from .case import FleetCase


class Uplink(FleetCase):
    def listen(self, address):
        return self.enterContext(socket.create_server((address, 0), backlog=0))

    def verdict(self, monitor):
        return self.api.call("GET", f"monitors/{monitor}/regions")["verdict"]

    def test_lost_uplink_is_detected_while_another_region_is_offline(self):
        self.start_control_plane()
        offline_agent = self.installation.connect_agent("eu")
        self.installation.connect_agent("us")
        self.failing.add("shop")
        self.create_monitor("shop", regions=["eu"], policy={"stale_after": "5s"})
        self.wait_for_notification("shop is down")
        offline_agent.stop(kill=True)
        wait_for("stale results", lambda: self.verdict("shop") == "unknown")

        # Once a listener's queue is full, Linux ignores further connection attempts.
        for index in (1, 2, 3):
            address = self.listen(f"127.{index}.0.1").getsockname()
            self.enterContext(socket.create_connection(address))
            self.create_monitor(
                f"site-{index}",
                target=f"http://site-{index}.test:{address[1]}/",
                network={"addresses": [address[0]]},
                regions=["us"],
                interval="30s",
            )
        self.wait_for_notification("us can't reach any of its targets")
