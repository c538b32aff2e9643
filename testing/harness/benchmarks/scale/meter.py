"""Measures CPU time, memory and API response times in each phase of a mass outage."""

import time
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from statistics import median

from harness.clock import sleep
from harness.installation import Installation
from harness.programs import ControlPlane

from .database import query_int
from .profile import TransactionProfile
from .usage import disk_bytes_written, peak_memory_megabytes, server_cpu_seconds, time_request

CONSOLE_API_PATHS = ("incidents?state=unresolved", "groups?state=open", "monitors?state=down")
# Matches how often the console polls for dashboard updates.
CONSOLE_POLL_SECONDS = 2
LAG_SAMPLE_SECONDS = 5
INGESTED_UNTIL_SQL = "SELECT coalesce(min(complete_through), 0) FROM agents"


@dataclass(frozen=True)
class PhaseStats:
    seconds: float
    cores: float
    slowest_request_seconds: float
    first_page_seconds: float
    bytes_per_second: float
    # The longest delay during this phase between running a check and storing its result.
    lag_seconds: float


@dataclass
class PhaseMeter:
    installation: Installation
    postgres_url: str | None
    replicas: list[ControlPlane]
    notifications: list[bytes]
    profile: TransactionProfile | None = None
    dashboard_path: str = "board"

    def peak_memory_megabytes(self) -> list[int]:
        return [peak_memory_megabytes(replica) for replica in self.replicas]

    def cpu_seconds(self) -> list[float]:
        """Returns CPU times in seconds: one per replica, and then one for PostgreSQL."""
        replica_seconds = [replica.cpu_seconds() for replica in self.replicas]
        return [
            *replica_seconds,
            server_cpu_seconds(self.installation, self.postgres_url) - replica_seconds[0],
        ]

    def lag_seconds(self) -> float:
        """Returns the delay in storing results, in seconds.

        Agents differ, so this uses the worst one.
        """
        return time.time() - query_int(self.installation, INGESTED_UNTIL_SQL) / 1000

    def poll_dashboard(self) -> None:
        self.dashboard_path = (
            f"board?since={self.installation.api.call('GET', self.dashboard_path)['next']}"
        )

    def time_console_requests(self) -> dict[str, float]:
        call_api = self.installation.api.call
        label_patch = {"labels": {"at": str(int(time.time()))}}
        requests: dict[str, Callable[[], object]] = {
            "first page": partial(call_api, "GET", "board/page?limit=200")
        }
        requests["whole board" if self.dashboard_path == "board" else "board"] = self.poll_dashboard
        requests |= {
            path.partition("?")[0]: partial(call_api, "GET", path) for path in CONSOLE_API_PATHS
        }
        requests["edit"] = partial(call_api, "PATCH", "monitors/idle", label_patch)
        return {name: time_request(request) for name, request in requests.items()}

    def measure_phase(
        self,
        name: str,
        seconds: float,
        simulate_user: bool = True,
        until: Callable[[], bool] = lambda: False,
        poll_interval: float = 0.5,
    ) -> PhaseStats:
        """Measures resource usage for `seconds`, or until the `until` callback returns true.

        If `simulate_user` is true, this method also sends and times the web console's usual
        requests.
        """
        cpu_before = self.cpu_seconds()
        started_at = time.monotonic()
        self.dashboard_path = "board"
        written_before = disk_bytes_written(self.replicas, self.postgres_url)
        response_times: dict[str, list[float]] = defaultdict(list)
        lag_samples: list[float] = []
        while time.monotonic() - started_at < seconds and not until():
            if time.monotonic() - started_at >= LAG_SAMPLE_SECONDS * len(lag_samples):
                lag_samples.append(self.lag_seconds())
            if simulate_user:
                for request, response_time in self.time_console_requests().items():
                    response_times[request].append(response_time)
            sleep(CONSOLE_POLL_SECONDS if simulate_user else poll_interval)

        self.installation.require_alive()
        elapsed = time.monotonic() - started_at
        sample_seconds = max(elapsed, poll_interval)
        cores = [
            (end - start) / sample_seconds
            for start, end in zip(cpu_before, self.cpu_seconds(), strict=True)
        ]
        bytes_written = disk_bytes_written(self.replicas, self.postgres_url) - written_before
        write_rate = bytes_written / sample_seconds
        lag = max([*lag_samples, self.lag_seconds()])

        cores_by_process = " + ".join(f"{used_cores:.1%}" for used_cores in cores)
        print(
            f"{name}: {elapsed:.0f} s, {sum(cores):.1%} of a core ({cores_by_process}), "
            f"{self.peak_memory_megabytes()} MB, writes {write_rate / 1000:.0f} KB/s, "
            f"{len(self.notifications)} notifications, up to {lag:.0f} s behind",
            flush=True,
        )
        if response_times:
            print(
                "  median/slowest s:",
                ", ".join(
                    f"{endpoint} {median(times):.2f}/{max(times):.2f}"
                    for endpoint, times in response_times.items()
                ),
                flush=True,
            )
        if self.profile:
            print(self.profile.report(), flush=True)

        return PhaseStats(
            elapsed,
            sum(cores),
            max(map(max, response_times.values()), default=0),
            max(response_times["first page"], default=0),
            write_rate,
            lag,
        )
