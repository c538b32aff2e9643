"""Measures request times, and an installation's memory, CPU and disk usage."""

import os
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from harness.clock import HarnessError
from harness.database import query
from harness.installation import Installation
from harness.programs import Program


def time_request(request: Callable[[], object]) -> float:
    """Returns the request's duration in seconds, or infinity if it fails."""
    started_at = time.monotonic()
    try:
        request()
    except (OSError, HarnessError) as error:
        print(f"a request failed: {str(error)[-200:]}", flush=True)
        return float("inf")
    return time.monotonic() - started_at


def peak_memory_megabytes(process: Program) -> int:
    status = Path(f"/proc/{process.pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) // 1024


def read_proc_stat(pid: str) -> list[str]:
    """Returns the fields of /proc/PID/stat that follow the command name."""
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


def postgres_pids(postgres_url: str | None) -> Iterator[str]:
    """Yields the PIDs of a local PostgreSQL server and its child processes."""
    if postgres_url is not None:
        checkpointer_pid = query(
            postgres_url, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"
        )
        postmaster_pid = read_proc_stat(checkpointer_pid)[1]
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with suppress(OSError):
                if postmaster_pid in (pid, read_proc_stat(pid)[1]):
                    yield pid


def server_cpu_seconds(installation: Installation, postgres_url: str | None) -> float:
    """Returns the total CPU seconds of the control plane and PostgreSQL.

    The total includes PostgreSQL worker processes that have already exited.
    """
    ticks = 0
    for pid in postgres_pids(postgres_url):
        with suppress(OSError):
            ticks += sum(map(int, read_proc_stat(pid)[11:15]))
    return installation.control_plane.cpu_seconds() + ticks / os.sysconf("SC_CLK_TCK")


def disk_bytes_written(processes: Iterable[Program], postgres_url: str | None) -> int:
    """Returns the total bytes written to disk by `processes` and PostgreSQL.

    Log files count too.
    """
    total_bytes = 0
    for pid in [*(str(process.pid) for process in processes), *postgres_pids(postgres_url)]:
        with suppress(OSError):
            total_bytes += int(
                Path(f"/proc/{pid}/io").read_text().partition("write_bytes:")[2].split()[0]
            )
    return total_bytes
