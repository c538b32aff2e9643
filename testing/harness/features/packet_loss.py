"""Runs 200 default DNS and NTP monitors over a link that loses 5% of packets each way.

Exits with 1 if a healthy server causes an alert, or if an unresponsive server doesn't.
"""

import argparse
import os
import random
import socket
import struct
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from threading import Event, Thread

from harness.clock import sleep, wait_for
from harness.fleet.routers import HOST, Namespace, add_host_addresses, ip
from harness.fleet.tunnels import MAX_PACKET_BYTES, create_link
from harness.installation import Installation

MONITOR_COUNT = 200
PACKET_LOSS_RATE = 0.05
AGENT_IP = "10.8.0.2"
HEALTHY_SERVER_IP = "10.8.1.1"
FAILING_SERVER_IP = "10.8.2.1"
ALERT_TIMEOUT_SECONDS = 240
NTP_EPOCH_OFFSET_SECONDS = 2_208_988_800


def forward_with_loss(source: int, destination: int) -> None:
    # Reads fail at the end of the test, when the network namespace and its device are deleted.
    with suppress(OSError):
        while packet := os.read(source, MAX_PACKET_BYTES):
            if random.random() >= PACKET_LOSS_RATE:
                os.write(destination, packet)


def connect_lossy_link(namespace: Namespace) -> None:
    host_device, agent_device = create_link(namespace, AGENT_IP)
    for device_pair in (host_device, agent_device), (agent_device, host_device):
        Thread(target=forward_with_loss, args=device_pair, daemon=True).start()


def build_dns_response(query: bytes) -> bytes:
    question = query[12 : query.index(0, 12) + 5]
    record = struct.pack("!HHHIH", 0xC00C, 1, 1, 60, 4) + socket.inet_aton(HOST)
    return query[:2] + struct.pack("!5H", 0x8580, 1, 1, 0, 0) + question + record


def build_ntp_response(query: bytes) -> bytes:
    now = int((time.time() + NTP_EPOCH_OFFSET_SECONDS) * 2**32) % 2**64
    return struct.pack("!BB10x4sQ8sQQ", 0x24, 1, b"GPS", now, query[40:48], now, now)


def start_server(host: str) -> Event:
    """Starts a DNS and NTP server. Set the returned event to make the server stop responding."""
    stop_responding = Event()

    def serve(server: socket.socket, respond: Callable[[bytes], bytes]) -> None:
        while True:
            query, client = server.recvfrom(MAX_PACKET_BYTES)
            if not stop_responding.is_set():
                server.sendto(respond(query), client)

    ip(f"address add {host}/32 dev lo")
    for port, respond in (53, build_dns_response), (123, build_ntp_response):
        server = socket.socket(type=socket.SOCK_DGRAM)
        server.bind((host, port))
        Thread(target=serve, args=(server, respond), daemon=True).start()
    return stop_responding


def dns_and_ntp_monitors(name: str, host: str) -> list[dict[str, object]]:
    return [
        {
            "kind": "Monitor",
            "type": "dns",
            "name": f"dns-{name}",
            "target": f"{name}.example.test",
            "dns": {"server": host},
        },
        {"kind": "Monitor", "type": "ntp", "name": f"ntp-{name}", "target": host},
    ]


def run_scenario(installation: Installation, minutes: int) -> None:
    api = installation.api
    notifications = installation.notifications
    start_server(HEALTHY_SERVER_IP)
    stop_responding = start_server(FAILING_SERVER_IP)
    resources = dns_and_ntp_monitors("dying", FAILING_SERVER_IP)
    for number in range(1, MONITOR_COUNT // 2):
        resources += dns_and_ntp_monitors(str(number), HEALTHY_SERVER_IP)

    api.call("POST", "apply", {"source": "packet-loss", "resources": resources})
    sleep(60 * minutes)

    api.log_in()
    results = [
        result
        for monitor in api.items("monitors")
        for result in api.items(f"monitors/{monitor['id']}/results")
    ]
    failed_count = sum(result["outcome"] != "ok" for result in results)
    retransmitted_count = sum(
        "retransmissions" in (result.get("details") or {}) for result in results
    )
    print(
        f"{len(results)} checks, {retransmitted_count} retransmitted, {failed_count} failed, "
        f"{len(notifications)} notifications"
    )
    assert not notifications, "a healthy server caused an alert"
    assert len(results) >= MONITOR_COUNT * (minutes - 1), "checks are missing"
    assert retransmitted_count > len(results) * PACKET_LOSS_RATE, (
        "too few retransmissions were recorded"
    )

    stop_responding.set()
    stopped_at = time.monotonic()
    wait_for(
        "both alerts",
        lambda: all(f"{kind}-dying" in str(notifications.copy()) for kind in ("dns", "ntp")),
        ALERT_TIMEOUT_SECONDS,
    )
    print(f"both monitors of the dead server alerted within {time.monotonic() - stopped_at:.0f} s")


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.features.packet_loss", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the directory with the control plane and agent binaries"
    )
    parser.add_argument("--minutes", type=int, default=10)

    options = parser.parse_args()

    add_host_addresses()
    with ExitStack() as stack:
        namespace = Namespace(stack)
        connect_lossy_link(namespace)
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hyperverge-")))
        installation = stack.enter_context(
            closing(
                Installation(options.programs, directory, {"egress.allow": ["10.8.0.0/16"]}, HOST)
            )
        )
        installation.open()
        installation.connect_agent("east", prefix=namespace.prefix)
        run_scenario(installation, options.minutes)
    return 0


sys.exit(main())
