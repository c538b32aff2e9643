"""Measures how much a backlog delays live alerts. The exit code is 1 if it delays one by more than 10 s.

The control plane is stopped until each agent holds 60 results of each monitor: an hour of checks at one a minute.
A shorter `--interval` makes the wait shorter, and the live load afterwards higher.
"""

import argparse
import selectors
import socket
import sys
import threading
import time
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from harness.api import STORED
from harness.clock import sleep, wait_for
from harness.installation import Installation, new_installation
from harness.limits import REGIONS

RESULTS = 60
LONGEST_DELAY = 10.0
HOSTS = 100
APPLIED_AT_ONCE = 1_000
# One of these monitors fails after the other.
WITNESSES = 100
DEADLINE = 900.0


def listen(installation: Installation) -> list[str]:
    """Starts targets that only accept connections, and returns their addresses."""
    selector, addresses = selectors.DefaultSelector(), []
    for _ in range(HOSTS):
        server = socket.create_server((next(installation.target_hosts), 0), backlog=1024)
        selector.register(server, selectors.EVENT_READ, server)
        addresses.append("{}:{}".format(*server.getsockname()))

    def accept() -> None:
        while True:
            for key, _ in selector.select():
                key.data.accept()[0].close()

    threading.Thread(target=accept, daemon=True).start()
    return addresses


class Witness:
    """A monitor whose outage begins on request."""

    def __init__(self, installation: Installation, number: int) -> None:
        self.installation = installation
        self.server = socket.create_server((next(installation.target_hosts), 0), backlog=4096)
        target = "{}:{}".format(*self.server.getsockname())
        monitor = {
            "name": f"witness-{number}",
            "kind": "tcp",
            "target": target,
            "interval": "2s",
            "timeout": "1s",
        }
        self.id = installation.api.create("monitors", monitor)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        """Connections that nobody accepts fill the queue, and then the memory that the host has for TCP."""
        with suppress(OSError):
            while True:
                self.server.accept()[0].close()

    def delay(self) -> float:
        """Closes the target, and returns the seconds until the webhook is notified."""
        if any(one.monitor == self.id for one in list(self.installation.notifications.values())):
            raise AssertionError("a healthy monitor was notified")
        self.server.shutdown(socket.SHUT_RDWR)
        self.server.close()
        start, notified = time.time(), self.installation.notifications
        wait_for(
            "an alert",
            lambda: any(one.monitor == self.id for one in list(notified.values())),
            DEADLINE,
        )
        return time.time() - start


def stored(installation: Installation) -> float:
    return installation.api.metric(STORED)


def oldest_heartbeat(installation: Installation) -> float:
    return min(
        datetime.fromisoformat(one["last_heartbeat_at"]).timestamp()
        for one in installation.api.items("agents")
    )


def measure(installation: Installation, monitors: int, interval: int) -> bool:
    installation.connect_agents(REGIONS)
    cpu_seconds = installation.control_plane.cpu_seconds
    targets, rate = listen(installation), monitors * len(REGIONS) / interval
    witnesses = [Witness(installation, number) for number in range(WITNESSES)]
    shared = {"kind": "Monitor", "type": "tcp", "interval": f"{interval}s", "timeout": "1s"}
    resources = [
        {**shared, "name": f"m-{n}", "target": targets[n % HOSTS]} for n in range(monitors)
    ]
    for first in range(0, monitors, APPLIED_AT_ONCE):
        installation.api.call(
            "POST", "apply", {"source": "load", "resources": resources[first:][:APPLIED_AT_ONCE]}
        )
    sleep(2 * interval + 20)
    before = cpu_seconds(), stored(installation)
    usual = min(witnesses.pop().delay() for _ in range(3))
    cost = (cpu_seconds() - before[0]) / (stored(installation) - before[1])
    print(
        f"at rest: {cost * 1e6:.0f} µs of processor time for a result, an alert after {usual:.1f} s",
        flush=True,
    )

    with installation.control_plane_absent(kill=False):
        left = time.time()
        sleep(RESULTS * interval)
    returned, delays = time.time(), []
    installation.api.log_in()
    # Agents try to connect less often after a long absence. That is no delay by the backlog.
    wait_for("the agents to connect", lambda: oldest_heartbeat(installation) > left, DEADLINE)
    connected = time.time()
    while witnesses and stored(installation) < 0.98 * rate * (
        RESULTS * interval + time.time() - returned
    ):
        delays.append(witnesses.pop().delay())
        print(
            f"an alert after {delays[-1]:.1f} s, at {stored(installation):.0f} stored results",
            flush=True,
        )
    took, results = time.time() - connected, stored(installation)
    print(f"{results:.0f} results in {took:.0f} s, {cpu_seconds() / results * 1e6:.0f} µs for each")
    delays += [witnesses.pop().delay() for _ in range(min(3, len(witnesses)))]
    print(f"{len(delays)} alerts; the slowest came {max(delays) - usual:.1f} s later than at rest")
    return max(delays) - usual <= LONGEST_DELAY


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.backlog", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the folder with the control plane and the agent"
    )
    parser.add_argument("--monitors", type=int, default=10_000 - WITNESSES)
    parser.add_argument("--interval", type=int, default=60, help="seconds")
    options = parser.parse_args()
    with new_installation(options.programs) as installation:
        return 0 if measure(installation, options.monitors, options.interval) else 1


sys.exit(main())
