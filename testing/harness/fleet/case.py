"""What each case begins with: an installation that does not run yet, and a target."""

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
from harness.http_servers import PATH
from harness.installation import Installation
from harness.programs import Config

PROGRAMS = Path(os.environ["HYPERVERGE_TEST_BIN_DIR"])
IS_CAMPAIGN = "HYPERVERGE_TEST_CAMPAIGN" in os.environ
SETTINGS = {"egress.allow": ["127.0.0.0/8", "10.0.0.0/8"], "correlator.group_wait": "1s"}
DEADLINE = 90
LOG_TAIL_LINES = 25


def within(what: str, condition: Callable[[], bool], goal: float) -> None:
    """Waits for the condition. Only the campaign, on a quiet machine, holds it to the goal in seconds."""
    start = time.time()
    wait_for(what, condition, goal if IS_CAMPAIGN else DEADLINE)
    print(f"{what}: {time.time() - start:.1f} s (goal {goal} s)", flush=True)


class FleetCase(unittest.TestCase):
    """`checks` holds monitor, region and slot of each request to the target. `notifications` keeps repeats too."""

    host = "127.0.0.1"

    def setUp(self) -> None:
        self.folder = Path(
            self.enterContext(tempfile.TemporaryDirectory(prefix="hyperverge-fleet-"))
        )
        self.addCleanup(self.attach_logs)
        self.checks: list[tuple[str, ...]] = []
        self.notifications: list[Any] = []
        self.failing: set[str] = set()
        self.site = Installation(PROGRAMS, self.folder, SETTINGS, self.host, self.receive)
        self.addCleanup(self.site.servers.stop)
        self.addCleanup(self.site.close)
        self.api, self.plane = self.site.api, self.site.control_plane
        self.target = self.site.servers.listen(self.host, self.answer)

    def attach_logs(self) -> None:
        """Logs the tail of each process's log, which pytest shows if the test fails."""
        for log in sorted(self.folder.glob("*.log")):
            lines = log.read_text(errors="replace").splitlines()
            tail = [line for line in lines if '"request"' not in line][-LOG_TAIL_LINES:]
            logging.getLogger(log.name).warning("\n%s", "\n".join(tail))

    async def answer(self, headers: Mapping[str, str], _body: bytes) -> int:
        monitor, region, slot = headers["x-hyperverge-check"].split("/")
        self.checks.append((monitor, region, slot))
        return 500 if monitor in self.failing else 200

    async def receive(self, headers: Mapping[str, str], body: bytes) -> int:
        self.notifications.append(json.loads(body) if body else headers[PATH])
        return 200

    def open(self, settings: Config | None = None) -> None:
        self.plane.configure(settings or {})
        self.site.open()

    def monitor(self, name: str, **more: object) -> str:
        usual = {
            "name": name,
            "target": f"http://{self.target}/",
            "interval": "1s",
            "timeout": "1s",
        }
        return self.api.create("monitors", usual | more)

    def wait_for_notification(self, text: str) -> None:
        wait_for(
            f"a notification with {text!r}",
            lambda: text.lower() in json.dumps(self.notifications).lower(),
            DEADLINE,
        )

    def results(self, monitor: str) -> list[Any]:
        return self.api.items(f"monitors/{monitor}/results")

    def flows(self, monitor: str, goal: float, what: str) -> None:
        """Waits for the result of a check that starts from now on."""
        seen = len(self.checks)

        def has_arrived() -> bool:
            later = {slot for _, _, slot in self.checks[seen:]}
            return any(str(result["slot"]) in later for result in self.results(monitor))

        within(what, has_arrived, goal)

    def assert_each_check_is_stored_once(self, monitor: str) -> None:
        made = {slot for _, _, slot in list(self.checks) if slot.isdigit()}
        wait_for(
            "all results",
            lambda: made <= {str(one["slot"]) for one in self.results(monitor)},
            DEADLINE,
        )
        stored = Counter(one["slot"] for one in self.results(monitor) if not one.get("burst_id"))
        self.assertEqual(set(stored.values()), {1})
