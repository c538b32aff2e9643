"""Runs a target server that requires a secret bearer token. Also creates monitors for it."""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from itertools import pairwise

from harness.clock import sleep, sleep_until, wait_for
from harness.http_servers import PATH_HEADER
from harness.installation import Installation
from harness.limits import START_TIMEOUT

MONITOR_COUNT = 50
CHECK_INTERVAL_SECONDS = 2
# During a rotation, the target accepts both the old and the new secret for this long.
ROTATION_OVERLAP_SECONDS = 15
# The longest allowed time between two checks of a monitor. Rotating a secret updates the monitor,
# and an update can delay the next check by up to one interval.
MAX_CHECK_GAP_SECONDS = 2.25 * CHECK_INTERVAL_SECONDS


@dataclass(frozen=True)
class ReceivedCheck:
    at: float
    value: str
    is_accepted: bool


class SecretProtectedTarget:
    def __init__(self, installation: Installation, name: str) -> None:
        self.api = installation.api
        self.name = name
        self.old_value = f"made-up-old-{name}"
        self.new_value = f"made-up-new-{name}"
        self.accepted_values = {self.old_value}
        self.checks: dict[str, list[ReceivedCheck]] = {}
        self.origin = f"http://{installation.servers.listen(next(installation.target_hosts), self.handle_check)}"

    async def handle_check(self, headers: Mapping[str, str], _body: bytes) -> int:
        value = headers.get("authorization", "").removeprefix("Bearer ")
        check = ReceivedCheck(time.time(), value, value in self.accepted_values)
        self.checks.setdefault(headers[PATH_HEADER], []).append(check)
        return 200 if check.is_accepted else 401

    def start_monitors(self, value_or_source: Mapping[str, str]) -> None:
        self.api.log_in()
        self.api.create("secrets", {"name": self.name, "hosts": [self.origin], **value_or_source})
        auth = {"bearer": "{{secret." + self.name + "}}"}
        common_fields = {
            "kind": "Monitor",
            "interval": f"{CHECK_INTERVAL_SECONDS}s",
            "timeout": f"{CHECK_INTERVAL_SECONDS}s",
            "http": {"auth": auth},
        }
        resources = [
            {**common_fields, "name": f"{self.name}-{index}", "target": f"{self.origin}/{index}"}
            for index in range(MONITOR_COUNT)
        ]
        self.api.call("POST", "apply", {"source": self.name, "resources": resources})
        wait_for(
            "a check of each monitor", lambda: len(self.checks) == MONITOR_COUNT, START_TIMEOUT
        )
        sleep(2 * CHECK_INTERVAL_SECONDS)

    def rotate(self, write: Callable[[str], object]) -> float:
        """Rotates the secret by calling `write`.

        Returns the number of seconds until every monitor has sent the new secret.
        """
        self.accepted_values = {self.old_value, self.new_value}
        start = time.time()
        write(self.new_value)
        sleep_until(start + ROTATION_OVERLAP_SECONDS)

        self.accepted_values = {self.new_value}
        sleep(3 * CHECK_INTERVAL_SECONDS)
        times = [
            [check.at for check in checks if check.value == self.new_value]
            for checks in self.checks.values()
        ]
        assert all(times), f"{times.count([])} monitors never sent the new value"
        return max(map(min, times)) - start

    def stop_monitors(self) -> str:
        """Deletes the monitors and returns a summary.

        Raises an error if any check failed or is missing.
        """
        end = time.time()
        logs = [list(checks) for checks in self.checks.values()]
        monitors = [f"monitors/{monitor['id']}" for monitor in self.api.items("monitors")]
        results = [
            result for monitor in monitors for result in self.api.items(f"{monitor}/results")
        ]
        for monitor in monitors:
            self.api.call("DELETE", monitor)

        failure_messages = [result["message"] for result in results if result["outcome"] != "ok"]
        rejected_count = sum(not check.is_accepted for log in logs for check in log)
        longest_gap = max(
            later - earlier
            for log in logs
            for earlier, later in pairwise([*(check.at for check in log), end])
        )
        request_count = sum(map(len, logs))
        summary = f"{len(results)} results, {len(failure_messages)} failed; {request_count} requests, {rejected_count} refused"
        summary += f"; at most {longest_gap:.1f} s between two checks"
        assert not failure_messages and not rejected_count, (summary, failure_messages[:5])

        # Up to two results per monitor may be missing, because the agent may not have uploaded its
        # latest results yet.
        assert (
            longest_gap <= MAX_CHECK_GAP_SECONDS
            and len(results) >= request_count - 2 * MONITOR_COUNT
        ), f"checks are missing: {summary}"
        return summary
