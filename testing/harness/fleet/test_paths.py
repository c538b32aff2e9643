"""Route traces of agents without privileges, through routers in network namespaces."""

import os
import socket
import subprocess
from contextlib import ExitStack
from typing import Any

import pytest

from harness.addresses import split
from harness.clock import wait_for

from .case import DEADLINE, PROGRAMS, FleetCase
from .routers import HOST, HOST_V6, Chain, open_host

UNPRIVILEGED = ("setpriv", "--bounding-set=-all", "--inh-caps=-all", "--no-new-privs")
EVERYWHERE = {"egress.allow": ["10.0.0.0/8", "fd08::/16"]}


def hops(path: Any) -> list[str]:
    return [
        hop["address"] or ("*" if hop["round_trip_ms"] is None else "hidden")
        for hop in path["hops"]
    ]


@pytest.mark.namespace
class Paths(FleetCase):
    host = HOST

    def setUp(self) -> None:
        open_host()
        super().setUp()
        self.open({"correlator.group_wait": "5s"})
        self.stack = self.enterContext(ExitStack())

    def region(self, name: str, settings: dict[str, Any]) -> Chain:
        chain = Chain(self.stack, len(self.site.agents) + 1)
        self.site.connect_agent(name, settings, (*chain.agent.prefix, *UNPRIVILEGED))
        return chain

    def checked(self, name: str, **more: Any) -> str:
        monitor: str = self.monitor(name, **more)
        wait_for(
            "results",
            lambda: len({one["region"] for one in self.results(monitor)}) == len(self.site.agents),
            DEADLINE,
        )
        return monitor

    def test_incident_and_notification_name_the_last_router(self) -> None:
        far, near = self.region("far", EVERYWHERE), self.region("near", EVERYWHERE)
        self.region("shy", {"egress.allow": [HOST]})
        self.region("strict", {"egress.trace": False})
        near.routers[1].mute()
        self.checked("shop", notify=["hook"], policy={"quorum": "any"})
        far.routers[2].drop(split(self.target)[1])

        wait_for("the notification", lambda: self.notifications, DEADLINE)
        data = self.notifications[0]["data"]
        [message] = [one["message"] for one in data["regions"] if one["region"] == "far"]
        self.assertIn(f"Last responding router: {far.routers[1].address} (hop 2)", message)
        paths = self.api.call("GET", f"incidents/{data['incident_id']}")["paths"]
        self.assertEqual(
            [(path["region"], path["end"], hops(path)) for path in paths],
            [
                ("far", "no_answer", [router.address for router in far.routers[:2]]),
                (
                    "near",
                    "connected",
                    [near.routers[0].address, "*", near.routers[2].address, HOST],
                ),
                ("shy", "connected", ["hidden", "hidden", "hidden", HOST]),
                ("strict", "not_traced", []),
            ],
        )
        self.assertIn("[egress] trace", paths[3]["summary"])

    def test_people_trace_over_ipv6_and_the_server_sees_no_connection(self) -> None:
        chain = self.region("far", EVERYWHERE)
        server = self.enterContext(socket.create_server((HOST_V6, 0), family=socket.AF_INET6))
        port = server.getsockname()[1]
        monitor = self.checked(
            "db", kind="tcp", target=f"[{HOST_V6}]:{port}", interval="24h", timeout="10s"
        )
        server.accept()[0].close()
        routers = [router.address_v6 for router in chain.routers]

        def trace() -> tuple[str, list[str]]:
            [path] = self.api.call("POST", f"monitors/{monitor}/trace")["items"]
            return path["end"], hops(path)

        self.assertEqual(trace(), ("connected", [*routers, HOST_V6]))
        server.setblocking(False)
        self.assertRaises(BlockingIOError, server.accept)
        server.close()
        self.assertEqual(trace(), ("refused", [*routers, HOST_V6]))
        chain.routers[1].reject(port)
        self.assertEqual(trace(), ("unreachable", routers[:2]))

        environment = os.environ | {
            "HYPERVERGE_URL": f"http://{self.site.address}",
            "HYPERVERGE_TOKEN": self.api.token,
        }
        command = [str(PROGRAMS / "hyperverge"), "monitors", "trace", "db"]
        printed = subprocess.run(
            command, env=environment, capture_output=True, text=True, check=True
        ).stdout
        self.assertIn(f"Destination unreachable, reported by {routers[1]} (hop 2)", printed)
