"""Runs a PostgreSQL primary and a synchronous standby. They swap roles at each failover.

The Rust scenarios run this module as a child process: see `main`.
"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from .addresses import free_address
from .clock import HarnessError, wait_for
from .database import query
from .limits import START_TIMEOUT, STOP_TIMEOUT

WITH_POSTGRES_SCRIPT = Path(__file__).parents[2] / "scripts" / "with-postgres"
# Both servers use synchronous replication, so every commit reaches two servers, even after a
# failover. fsync is off, because the tests crash only processes and never the host.
POSTGRES_SETTINGS = (
    "synchronous_standby_names=*",
    "wal_keep_size=256MB",
    "fsync=off",
    "max_connections=300",
)


def connection_url(*addresses: str) -> str:
    return f"postgres://postgres@{','.join(addresses)}/postgres"


class PostgresPair:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.bin_dir = Path(
            subprocess.check_output([WITH_POSTGRES_SCRIPT, "--find"], text=True).strip()
        )
        # PostgreSQL refuses to run as root.
        self.user = "postgres" if os.getuid() == 0 else None
        self.primary = free_address("127.0.0.1")
        self.standby = free_address("127.0.0.2")
        self.url = f"{connection_url(self.primary, self.standby)}?target_session_attrs=read-write"
        self.servers: dict[str, subprocess.Popen[bytes]] = {}

    def open(self) -> None:
        if self.user:
            shutil.chown(self.directory, self.user)
        self.create_server(
            self.primary,
            "initdb",
            "--username=postgres",
            "--auth=trust",
            "--encoding=UTF8",
            "--locale=C",
        )
        self.add_standby()

    def close(self) -> None:
        for address in list(self.servers):
            self.crash(address)

    def fail_over(self, standby: str | None = None) -> None:
        """Crashes the primary, promotes the standby, and starts a new standby.

        The new standby listens on `standby`, which defaults to the old primary's address.
        """
        self.crash(self.primary)
        self.primary, self.standby = self.standby, self.primary
        if query(connection_url(self.primary), "SELECT pg_promote()") != "t":
            raise HarnessError("the standby was not promoted")
        shutil.rmtree(self.directory / self.standby)
        self.standby = standby or self.standby
        self.add_standby()

    def crash(self, address: str) -> None:
        """Stops the server and its children immediately, without a checkpoint."""
        server = self.servers.pop(address)
        server.send_signal(signal.SIGQUIT)
        server.wait(STOP_TIMEOUT)

    def add_standby(self) -> None:
        primary_url = connection_url(self.primary)
        sync_state_query = "SELECT sync_state FROM pg_stat_replication"
        self.create_server(
            self.standby,
            "pg_basebackup",
            "--write-recovery-conf",
            "--checkpoint=fast",
            "--dbname",
            primary_url,
        )
        wait_for(
            "a synchronous standby",
            lambda: query(primary_url, sync_state_query) == "sync",
            START_TIMEOUT,
        )

    def create_server(self, address: str, program: str, *options: str) -> None:
        """Creates a data directory with `program`, such as initdb.

        Then starts PostgreSQL at `address`.
        """
        if self.spawn(program, *options, "--no-sync", "-D", address).wait(START_TIMEOUT) != 0:
            raise HarnessError(f"{program} failed: {(self.directory / 'log').read_text()[-1_000:]}")
        self.start(address)

    def start(self, address: str) -> None:
        host, _, port = address.partition(":")
        address_options = ("-h", host, "-p", port)
        self.servers[address] = self.spawn(
            "postgres",
            "-D",
            address,
            *address_options,
            "-k",
            "",
            *(f"--{setting}" for setting in POSTGRES_SETTINGS),
        )
        wait_for(
            "PostgreSQL",
            lambda: self.spawn("pg_isready", *address_options).wait() == 0,
            START_TIMEOUT,
        )

    def spawn(self, program: str, *arguments: str) -> "subprocess.Popen[bytes]":
        with (self.directory / "log").open("ab") as log:
            command = [str(self.bin_dir / program), *arguments]
            return subprocess.Popen(
                command, stdout=log, stderr=log, cwd=self.directory, user=self.user, env={}
            )


@contextmanager
def postgres_pair() -> Iterator[PostgresPair]:
    with (
        tempfile.TemporaryDirectory(prefix="hyperverge-pair-") as directory,
        closing(PostgresPair(Path(directory))) as pair,
    ):
        pair.open()
        yield pair


def main() -> None:
    """Starts both servers, and then reads one command per line from standard input.

    Prints the primary and standby URLs at startup, and again after each command. Stops the servers
    when the input ends.
    """
    with postgres_pair() as pair:
        while True:
            print(f"{connection_url(pair.primary)},{connection_url(pair.standby)}", flush=True)
            match sys.stdin.readline().strip():
                case "":
                    return
                case "crash":
                    pair.crash(pair.primary)
                case "restart":
                    pair.start(pair.primary)
                case "fail-over":
                    pair.fail_over(standby=free_address("127.0.0.3"))
                case command:
                    raise HarnessError(f"unknown command: {command}")


if __name__ == "__main__":
    main()
