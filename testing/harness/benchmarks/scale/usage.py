"""An installation with room for many monitors, and what its processes use."""

import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from ..api import Api
from ..clock import Broken, wait_for
from ..installation import Installation
from ..limits import START_DEADLINE
from ..programs import Program, free_address
from ..regions.past import new_installation


@contextmanager
def large_installation(programs: Path, postgres: str | None, regions: tuple[str, ...]) -> Iterator[Installation]:
    """It waits as long as the default settings say. Its agents are enrolled, but do not run."""
    with new_installation(programs, postgres, regions) as site:
        site.api.token = site.api.call("POST", "api-tokens", {"name": "scale", "role": "admin"})["token"]
        config = site.control_plane.config
        lines = [line for line in config.read_text().splitlines() if not line.strip().startswith(("correlator.", "liveness."))]
        with site.control_plane_absent(kill=False):
            config.write_text("\n".join([*lines, "limits.monitors = 200000", ""]))
        yield site


@dataclass(frozen=True)
class Replica:
    program: Program
    api: Api


@contextmanager
def replicas(site: Installation, count: int) -> Iterator[list[Replica]]:
    """The installation's control plane, and more on its database. Agents learn all their addresses."""
    first, own = site.control_plane, site.api.address
    others = [free_address(own.partition(":")[0]) for _ in range(count - 1)]
    settings = first.config.read_text().replace(f'advertise = ["{own}"]', f"advertise = {json.dumps([own, *others])}")
    with site.control_plane_absent(kill=False):
        first.config.write_text(settings)
    found = [Replica(first, site.api)]
    with ExitStack() as stack:
        for number, address in enumerate(others, 2):
            replica = Replica(Program(first.path, first.verb, site.folder / f"replica-{number}.toml"), Api(address))
            replica.api.token = site.api.token
            replica.program.config.write_text(settings.replace(f'listen = "{own}"', f'listen = "{address}"'))
            replica.program.start()
            stack.callback(replica.program.stop, kill=True)
            wait_for("a replica", partial(replica.api.accepts, "/ready"), START_DEADLINE)
            found.append(replica)
        yield found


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
    assert program.process is not None
    status = Path(f"/proc/{program.process.pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) // 1024


def stat(pid: str) -> list[str]:
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


def query(url: str, sql: str) -> str:
    return subprocess.check_output(["psql", "--no-psqlrc", "-Atc", sql, url], text=True).strip()


def cpu_seconds(site: Installation, postgres: str | None) -> float:
    """Of the control plane, and of all processes of a PostgreSQL on this host, also those that have ended."""
    ticks = 0
    if postgres is not None:
        server = stat(query(postgres, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))[1]
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with suppress(OSError):
                fields = stat(pid)
                ticks += sum(map(int, fields[11:15])) if server in (pid, fields[1]) else 0
    return site.control_plane.cpu_seconds() + ticks / os.sysconf("SC_CLK_TCK")
