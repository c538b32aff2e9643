"""The base class for fleet tests."""

import json
import logging
import os
import tempfile
import time
import unittest
from collections import Counter
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from harness.clock import wait_for
from harness.http_servers import PATH_HEADER
from harness.installation import Installation
from harness.limits import WAIT_TIMEOUT
from harness.programs import Config

BIN_DIR = Path(os.environ["HYPERVERGE_TEST_BIN_DIR"])
REPO_ROOT = Path(__file__).resolve().parents[3]
IS_CAMPAIGN = "HYPERVERGE_TEST_CAMPAIGN" in os.environ
DEFAULT_SETTINGS = {"egress.allow": ["127.0.0.0/8", "10.0.0.0/8"], "correlator.group_wait": "1s"}
TIMEOUT = WAIT_TIMEOUT
LOG_TAIL_LINES = 25


def wait_with_time_goal(
    description: str, condition: Callable[[], bool], goal_seconds: float
) -> None:
    """Waits for a condition, and prints how long it took.

    `goal_seconds` is only enforced under `make campaign`. CI machines are busy, so other runs use a
    longer timeout.
    """
    start = time.time()
    wait_for(description, condition, goal_seconds if IS_CAMPAIGN else TIMEOUT)
    print(f"{description}: {time.time() - start:.1f} s (goal {goal_seconds} s)", flush=True)


class FleetCase(unittest.TestCase):
    """The base class for fleet tests. Call `start_control_plane` to start the installation.

    An HTTP target records each request in `checks` as (monitor, region, slot). Add a monitor's name
    to `failing` to make the target return HTTP 500 to that monitor. `notifications` records every
    webhook payload, including redeliveries.
    """

    host = "127.0.0.1"

    def setUp(self) -> None:
        self.directory = Path(
            self.enterContext(tempfile.TemporaryDirectory(prefix="hyperverge-fleet-"))
        )
        self.addCleanup(self.attach_logs)
        self.checks: list[tuple[str, ...]] = []
        self.notifications: list[Any] = []
        self.failing: set[str] = set()
        self.installation = Installation(
            BIN_DIR, self.directory, DEFAULT_SETTINGS, self.host, self.record_notification
        )
        self.addCleanup(self.installation.servers.stop)
        self.addCleanup(self.installation.close)

        self.api = self.installation.api
        self.control_plane = self.installation.control_plane
        self.target = self.installation.servers.listen(self.host, self.handle_request)

    def attach_logs(self) -> None:
        """Copies the end of each process log to the test log. pytest shows it if the test fails."""
        for log in sorted(self.directory.glob("*.log")):
            lines = log.read_text(errors="replace").splitlines()
            tail = [line for line in lines if '"request"' not in line][-LOG_TAIL_LINES:]
            logging.getLogger(log.name).warning("\n%s", "\n".join(tail))

    async def handle_request(self, headers: Mapping[str, str], _body: bytes) -> int:
        monitor, region, slot = headers["x-hyperverge-check"].split("/")
        self.checks.append((monitor, region, slot))
        return 500 if monitor in self.failing else 200

    async def record_notification(self, headers: Mapping[str, str], body: bytes) -> int:
        self.notifications.append(json.loads(body) if body else headers[PATH_HEADER])
        return 200

    def start_control_plane(self, settings: Config | None = None) -> None:
        self.control_plane.configure(settings or {})
        self.installation.open()

    def create_monitor(self, name: str, **fields: object) -> str:
        defaults = {
            "name": name,
            "target": f"http://{self.target}/",
            "interval": "1s",
            "timeout": "1s",
        }
        return self.api.create("monitors", defaults | fields)

    def wait_for_notification(self, text: str) -> None:
        wait_for(
            f"a notification with {text!r}",
            lambda: text.lower() in json.dumps(self.notifications).lower(),
        )

    def results(self, monitor: str) -> list[Any]:
        return self.api.items(f"monitors/{monitor}/results")

    def wait_for_new_result(self, monitor: str, goal_seconds: float, description: str) -> None:
        """Waits until the monitor runs a new check, and the API returns that check's result."""
        earlier_count = len(self.checks)

        def has_new_result() -> bool:
            new_slots = {slot for _, _, slot in self.checks[earlier_count:]}
            return any(str(result["slot"]) in new_slots for result in self.results(monitor))

        wait_with_time_goal(description, has_new_result, goal_seconds)

    def assert_each_check_is_stored_once(self, monitor: str) -> None:
        checked_slots = {slot for _, _, slot in list(self.checks) if slot.isdigit()}
        wait_for(
            "all results",
            lambda: checked_slots <= {str(result["slot"]) for result in self.results(monitor)},
        )
        results_per_slot = Counter(
            result["slot"] for result in self.results(monitor) if not result.get("burst_id")
        )
        self.assertEqual(set(results_per_slot.values()), {1})
