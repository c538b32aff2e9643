"""The processes of an installation, their ports and their database."""

import os
import secrets
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.parse import urlsplit

from .clock import Broken
from .limits import START_DEADLINE, STOP_DEADLINE

# Below the ports that the kernel hands out, so that nobody takes one while its program is stopped.
FIXED_PORTS = range(20_000, 30_000)
PORT_ATTEMPTS = 100


class Program:
    """A program with its configuration. Its log is beside that file."""

    def __init__(self, path: Path, verb: str, config: Path) -> None:
        self.path, self.verb, self.config = path, verb, config
        self.process: subprocess.Popen[bytes] | None = None

    def spawn(self, *arguments: str) -> "subprocess.Popen[bytes]":
        environment = {name: value for name, value in os.environ.items() if not name.startswith("HYPERVERGE_")}
        with self.config.with_suffix(".log").open("ab") as log:
            command = [str(self.path), *arguments, "--config", str(self.config)]
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)

    def run(self, *arguments: str) -> None:
        if self.spawn(*arguments).wait(START_DEADLINE) != 0:
            raise Broken(f"{self.path.name} {arguments[0]} failed: see {self.config.with_suffix('.log')}")

    def start(self) -> None:
        self.process = self.spawn(self.verb)

    def stop(self, kill: bool) -> None:
        if self.process is not None:
            self.process.kill() if kill else self.process.terminate()
            self.process.wait(STOP_DEADLINE)
            self.process = None

    def cpu_seconds(self) -> float:
        """The time of all threads, in user space and in the kernel."""
        assert self.process is not None
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def require_alive(self) -> None:
        if self.process is not None and self.process.poll() is not None:
            raise Broken(f"{self.path.name} ended by itself: see {self.config.with_suffix('.log')}")


def free_address(host: str) -> str:
    """A `host:port` that is free for TCP and UDP."""
    for _ in range(PORT_ATTEMPTS):
        port = secrets.choice(FIXED_PORTS)
        with suppress(OSError), socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
            tcp.bind((host, port))
            udp.bind((host, port))
            return f"{host}:{port}"
    raise Broken(f"{host} has no free port")


@contextmanager
def scratch_database(postgres: str | None, folder: Path) -> Iterator[str]:
    """The URL of an empty database: on the PostgreSQL server, or else SQLite in the folder."""
    if postgres is None:
        yield f"sqlite://{folder}/control-plane.db"
        return

    def execute(statement: str) -> None:
        command = ["psql", "--no-psqlrc", "--command", statement, postgres]
        done = subprocess.run(command, check=False, capture_output=True, text=True)
        if done.returncode != 0:
            raise Broken(f"{statement}: {done.stderr}")

    name = f"timeline_{secrets.token_hex(6)}"
    execute(f"CREATE DATABASE {name}")
    try:
        yield urlsplit(postgres)._replace(path=f"/{name}").geturl()
    finally:
        execute(f"DROP DATABASE {name} WITH (FORCE)")
