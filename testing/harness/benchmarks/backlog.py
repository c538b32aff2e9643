"""Measures how much a backlog of check results delays new alerts, and fails above 10 s.

The control plane is stopped until each agent has buffered 60 results per monitor, which takes an
hour at the default interval. A shorter `--interval` shortens the wait, but increases the live load
afterwards.
"""

import argparse
import selectors
import socket
import sys
import threading
import time
from datetime import datetime
from pathlib import Path

from harness.api import STORED_RESULTS_METRIC
from harness.clock import sleep, wait_for
from harness.installation import Installation, new_installation
from harness.limits import REGIONS

BACKLOG_RESULTS_PER_MONITOR = 60
MAX_EXTRA_DELAY_SECONDS = 10.0
TARGET_HOST_COUNT = 100
APPLY_BATCH_SIZE = 1_000
# A canary is a monitor that the benchmark breaks on purpose, to time its alert. A broken canary
# stays down, so each measurement needs a new canary.
CANARY_COUNT = 100
WAIT_TIMEOUT_SECONDS = 900.0


def start_tcp_targets(installation: Installation) -> list[str]:
    """Starts targets that only accept connections, and returns their addresses."""
    selector = selectors.DefaultSelector()
    addresses = []
    for _ in range(TARGET_HOST_COUNT):
        server = socket.create_server((next(installation.target_hosts), 0), backlog=1024)
        selector.register(server, selectors.EVENT_READ, server)
        addresses.append("{}:{}".format(*server.getsockname()))

    def accept_forever() -> None:
        while True:
            for key, _ in selector.select():
                key.data.accept()[0].close()

    threading.Thread(target=accept_forever, daemon=True).start()
    return addresses


class CanaryMonitor:
    """A monitor that the benchmark breaks on purpose, to measure how long its alert takes."""

    def __init__(self, installation: Installation, number: int) -> None:
        self.installation = installation
        self.status = 200
        # The control plane groups outages that have the same error. Give each canary a different
        # HTTP status, so that it gets a separate alert.
        self.error_status = 500 + number
        target = installation.servers.listen(next(installation.target_hosts), self.respond)
        monitor = {
            "name": f"witness-{number}",
            "target": f"http://{target}/",
            "interval": "2s",
            "timeout": "2s",
        }
        self.id = installation.api.create("monitors", monitor)

    async def respond(self, _headers: object, _body: bytes) -> int:
        return self.status

    def measure_alert_delay(self) -> float:
        """Makes the target fail.

        Returns the number of seconds until the alert reaches the webhook.
        """
        if any(
            notification.monitor == self.id
            for notification in list(self.installation.notifications.values())
        ):
            raise AssertionError("a healthy monitor was notified")
        self.status = self.error_status

        start = time.time()
        notifications = self.installation.notifications
        wait_for(
            "an alert",
            lambda: any(
                notification.monitor == self.id for notification in list(notifications.values())
            ),
            WAIT_TIMEOUT_SECONDS,
        )
        return time.time() - start


def stored_result_count(installation: Installation) -> float:
    return installation.api.metric(STORED_RESULTS_METRIC)


def oldest_agent_heartbeat_time(installation: Installation) -> float:
    return min(
        datetime.fromisoformat(agent["last_heartbeat_at"]).timestamp()
        for agent in installation.api.items("agents")
    )


def measure_backlog_delay(installation: Installation, monitor_count: int, interval: int) -> bool:
    installation.connect_agents(REGIONS)
    cpu_seconds = installation.control_plane.cpu_seconds
    targets = start_tcp_targets(installation)
    results_per_second = monitor_count * len(REGIONS) / interval
    canaries = [CanaryMonitor(installation, number) for number in range(CANARY_COUNT)]
    common_fields = {"kind": "Monitor", "type": "tcp", "interval": f"{interval}s", "timeout": "1s"}
    resources = [
        {**common_fields, "name": f"m-{index}", "target": targets[index % TARGET_HOST_COUNT]}
        for index in range(monitor_count)
    ]

    for offset in range(0, monitor_count, APPLY_BATCH_SIZE):
        installation.api.call(
            "POST", "apply", {"source": "load", "resources": resources[offset:][:APPLY_BATCH_SIZE]}
        )

    sleep(2 * interval + 20)
    cpu_before = cpu_seconds()
    results_before = stored_result_count(installation)
    baseline_delay = min(canaries.pop().measure_alert_delay() for _ in range(3))
    cpu_per_result = (cpu_seconds() - cpu_before) / (
        stored_result_count(installation) - results_before
    )
    print(
        f"at rest: {cpu_per_result * 1e6:.0f} µs of processor time for a result, "
        f"an alert after {baseline_delay:.1f} s",
        flush=True,
    )

    with installation.control_plane_stopped(kill=False):
        stopped_at = time.time()
        sleep(BACKLOG_RESULTS_PER_MONITOR * interval)
    restarted_at = time.time()
    delays = []
    installation.api.log_in()

    # After a long outage, agents wait a while before they reconnect. The backlog doesn't cause that
    # wait, so start timing only after the agents have connected.
    wait_for(
        "the agents to connect",
        lambda: oldest_agent_heartbeat_time(installation) > stopped_at,
        WAIT_TIMEOUT_SECONDS,
    )
    connected_at = time.time()
    while canaries and stored_result_count(installation) < 0.98 * results_per_second * (
        BACKLOG_RESULTS_PER_MONITOR * interval + time.time() - restarted_at
    ):
        delays.append(canaries.pop().measure_alert_delay())
        print(
            f"an alert after {delays[-1]:.1f} s, "
            f"at {stored_result_count(installation):.0f} stored results",
            flush=True,
        )

    elapsed = time.time() - connected_at
    result_count = stored_result_count(installation)
    print(
        f"{result_count:.0f} results in {elapsed:.0f} s, {cpu_seconds() / result_count * 1e6:.0f} µs for each"
    )
    delays += [canaries.pop().measure_alert_delay() for _ in range(min(3, len(canaries)))]
    print(
        f"{len(delays)} alerts; the slowest came "
        f"{max(delays) - baseline_delay:.1f} s later than at rest"
    )
    return max(delays) - baseline_delay <= MAX_EXTRA_DELAY_SECONDS


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.backlog", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the directory that contains the control plane and the agent"
    )
    parser.add_argument("--monitors", type=int, default=10_000 - CANARY_COUNT)
    parser.add_argument("--interval", type=int, default=60, help="seconds")
    options = parser.parse_args()
    with new_installation(options.programs) as installation:
        return 0 if measure_backlog_delay(installation, options.monitors, options.interval) else 1


sys.exit(main())
