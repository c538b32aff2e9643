"""Tests for traceroutes. The agents run unprivileged, behind simulated routers."""

import os
import socket
import subprocess
from contextlib import ExitStack
from typing import Any

import pytest

from harness.addresses import split_address
from harness.clock import wait_for

from .case import BIN_DIR, FleetCase
from .routers import HOST, HOST_V6, RouterChain, add_host_addresses

DROP_CAPABILITIES_PREFIX = ("setpriv", "--bounding-set=-all", "--inh-caps=-all", "--no-new-privs")
ALLOW_TEST_NETWORKS = {"egress.allow": ["10.0.0.0/8", "fd08::/16"]}


def hop_labels(path: Any) -> list[str]:
    return [
        hop["address"] or ("*" if hop["round_trip_ms"] is None else "hidden")
        for hop in path["hops"]
    ]


@pytest.mark.namespace
class Paths(FleetCase):
    host = HOST

    def setUp(self) -> None:
        add_host_addresses()
        super().setUp()
        self.start_control_plane({"correlator.group_wait": "5s"})
        self.stack = self.enterContext(ExitStack())

    def add_region(self, name: str, settings: dict[str, Any]) -> RouterChain:
        chain = RouterChain(self.stack, len(self.installation.agents) + 1)
        self.installation.connect_agent(
            name, settings, (*chain.agent.prefix, *DROP_CAPABILITIES_PREFIX)
        )
        return chain

    def create_checked_monitor(self, name: str, **fields: Any) -> str:
        monitor: str = self.create_monitor(name, **fields)
        wait_for(
            "results",
            lambda: (
                len({result["region"] for result in self.results(monitor)})
                == len(self.installation.agents)
            ),
        )
        return monitor

    def test_incident_and_notification_report_last_responding_router(self) -> None:
        far_chain = self.add_region("far", ALLOW_TEST_NETWORKS)
        near_chain = self.add_region("near", ALLOW_TEST_NETWORKS)
        self.add_region("shy", {"egress.allow": [HOST]})
        self.add_region("strict", {"egress.trace": False})
        near_chain.routers[1].disable_icmp()
        self.create_checked_monitor("shop", notify=["hook"], policy={"quorum": "any"})
        far_chain.routers[2].drop(split_address(self.target)[1])

        wait_for("the notification", lambda: self.notifications)
        data = self.notifications[0]["data"]
        [message] = [region["message"] for region in data["regions"] if region["region"] == "far"]
        self.assertIn(f"Last responding router: {far_chain.routers[1].address} (hop 2)", message)

        paths = self.api.call("GET", f"incidents/{data['incident_id']}")["paths"]
        self.assertEqual(
            [(path["region"], path["end"], hop_labels(path)) for path in paths],
            [
                ("far", "no_answer", [router.address for router in far_chain.routers[:2]]),
                (
                    "near",
                    "connected",
                    [near_chain.routers[0].address, "*", near_chain.routers[2].address, HOST],
                ),
                ("shy", "connected", ["hidden", "hidden", "hidden", HOST]),
                ("strict", "not_traced", []),
            ],
        )
        self.assertIn("[egress] trace", paths[3]["summary"])

    def test_manual_ipv6_traceroute_opens_no_connection(self) -> None:
        chain = self.add_region("far", ALLOW_TEST_NETWORKS)
        server = self.enterContext(socket.create_server((HOST_V6, 0), family=socket.AF_INET6))
        port = server.getsockname()[1]
        monitor = self.create_checked_monitor(
            "db", kind="tcp", target=f"[{HOST_V6}]:{port}", interval="24h", timeout="10s"
        )
        server.accept()[0].close()
        routers = [router.address_v6 for router in chain.routers]

        def run_traceroute() -> tuple[str, list[str]]:
            [path] = self.api.call("POST", f"monitors/{monitor}/trace")["items"]
            return path["end"], hop_labels(path)

        self.assertEqual(run_traceroute(), ("connected", [*routers, HOST_V6]))
        server.setblocking(False)
        self.assertRaises(BlockingIOError, server.accept)

        server.close()
        self.assertEqual(run_traceroute(), ("refused", [*routers, HOST_V6]))
        chain.routers[1].reject(port)
        self.assertEqual(run_traceroute(), ("unreachable", routers[:2]))

        environment = os.environ | {
            "HYPERVERGE_URL": f"http://{self.installation.address}",
            "HYPERVERGE_TOKEN": self.api.token,
        }
        command = [str(BIN_DIR / "hyperverge"), "monitors", "trace", "db"]
        output = subprocess.run(
            command, env=environment, capture_output=True, text=True, check=True
        ).stdout
        self.assertIn(f"Destination unreachable, reported by {routers[1]} (hop 2)", output)
