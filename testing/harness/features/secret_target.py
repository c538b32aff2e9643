"""A target that demands a named secret, with the monitors that send it. Its own log judges the checks."""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from itertools import pairwise

from harness.clock import sleep, sleep_until, wait_for
from harness.http_servers import PATH
from harness.installation import Installation
from harness.limits import START_DEADLINE

MONITORS = 50
INTERVAL = 2
# How long the target takes both values.
OVERLAP = 15
# A new value gives a monitor a new revision, which moves its next check by less than an interval.
LONGEST_GAP = 2.25 * INTERVAL


@dataclass(frozen=True)
class Check:
    at: float
    value: str
    is_accepted: bool


class SecretTarget:
    def __init__(self, installation: Installation, name: str) -> None:
        self.api, self.name = installation.api, name
        self.old_value, self.new_value = f"made-up-old-{name}", f"made-up-new-{name}"
        self.accepted = {self.old_value}
        self.checks: dict[str, list[Check]] = {}
        self.origin = (
            f"http://{installation.servers.listen(next(installation.target_hosts), self.handle)}"
        )

    async def handle(self, headers: Mapping[str, str], _body: bytes) -> int:
        value = headers.get("authorization", "").removeprefix("Bearer ")
        check = Check(time.time(), value, value in self.accepted)
        self.checks.setdefault(headers[PATH], []).append(check)
        return 200 if check.is_accepted else 401

    def start_monitors(self, value_or_source: Mapping[str, str]) -> None:
        self.api.log_in()
        self.api.create("secrets", {"name": self.name, "hosts": [self.origin], **value_or_source})
        auth = {"bearer": "{{secret." + self.name + "}}"}
        shared = {
            "kind": "Monitor",
            "interval": f"{INTERVAL}s",
            "timeout": f"{INTERVAL}s",
            "http": {"auth": auth},
        }
        resources = [
            {**shared, "name": f"{self.name}-{n}", "target": f"{self.origin}/{n}"}
            for n in range(MONITORS)
        ]
        self.api.call("POST", "apply", {"source": self.name, "resources": resources})
        wait_for("a check of each monitor", lambda: len(self.checks) == MONITORS, START_DEADLINE)
        sleep(2 * INTERVAL)

    def rotate(self, write: Callable[[str], object]) -> float:
        """Returns the time from the call of `write` until the last monitor sends the new value."""
        self.accepted = {self.old_value, self.new_value}
        start = time.time()
        write(self.new_value)
        sleep_until(start + OVERLAP)
        self.accepted = {self.new_value}
        sleep(3 * INTERVAL)
        times = [
            [check.at for check in checks if check.value == self.new_value]
            for checks in self.checks.values()
        ]
        assert all(times), f"{times.count([])} monitors never sent the new value"
        return max(map(min, times)) - start

    def stop_monitors(self) -> str:
        """Deletes the monitors, and fails if a check failed or is missing. Returns the figures."""
        end, logs = time.time(), [list(checks) for checks in self.checks.values()]
        monitors = [f"monitors/{one['id']}" for one in self.api.items("monitors")]
        results = [
            result for monitor in monitors for result in self.api.items(f"{monitor}/results")
        ]
        for monitor in monitors:
            self.api.call("DELETE", monitor)
        failed = [result["message"] for result in results if result["outcome"] != "ok"]
        refused = sum(not check.is_accepted for log in logs for check in log)
        gap = max(
            later - earlier
            for log in logs
            for earlier, later in pairwise([*(one.at for one in log), end])
        )
        requests = sum(map(len, logs))
        figures = (
            f"{len(results)} results, {len(failed)} failed; {requests} requests, {refused} refused"
        )
        figures += f"; at most {gap:.1f} s between two checks"
        assert not failed and not refused, (figures, failed[:5])
        # The latest results may still be on their way.
        assert gap <= LONGEST_GAP and len(results) >= requests - 2 * MONITORS, (
            f"checks are missing: {figures}"
        )
        return figures
