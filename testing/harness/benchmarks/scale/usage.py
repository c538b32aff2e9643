"""The time of requests, and the memory and CPU time of an installation."""

import os
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from harness.clock import Broken
from harness.database import query
from harness.installation import Installation
from harness.programs import Program


def seconds_of(request: Callable[[], object]) -> float:
    """A request that fails takes for ever."""
    began = time.monotonic()
    try:
        request()
    except (OSError, Broken) as error:
        print(f"a request failed: {str(error)[-200:]}", flush=True)
        return float("inf")
    return time.monotonic() - began


def peak_megabytes(program: Program) -> int:
    status = Path(f"/proc/{program.pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) // 1024


def stat(pid: str) -> list[str]:
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


def postgres_processes(postgres: str | None) -> Iterator[str]:
    """The ids of all processes of a PostgreSQL on this host."""
    if postgres is not None:
        server = stat(
            query(postgres, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
        )[1]
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with suppress(OSError):
                yield from [pid] if server in (pid, stat(pid)[1]) else []


def cpu_seconds(site: Installation, postgres: str | None) -> float:
    """Of the control plane, and of all processes of PostgreSQL, also those that have ended."""
    ticks = 0
    for pid in postgres_processes(postgres):
        with suppress(OSError):
            ticks += sum(map(int, stat(pid)[11:15]))
    return site.control_plane.cpu_seconds() + ticks / os.sysconf("SC_CLK_TCK")


def written_bytes(programs: Iterable[Program], postgres: str | None) -> int:
    """What the programs and PostgreSQL have written to the disk, their logs included."""
    written = 0
    for pid in [*(str(one.pid) for one in programs), *postgres_processes(postgres)]:
        with suppress(OSError):
            written += int(
                Path(f"/proc/{pid}/io").read_text().partition("write_bytes:")[2].split()[0]
            )
    return written
