"""Runs the control plane and the agent as child processes."""

import json
import os
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from .api import Api
from .clock import HarnessError, wait_for
from .limits import START_TIMEOUT, STOP_TIMEOUT

# Configuration values by dotted key, such as `server.listen`.
Config = Mapping[str, object]


def clean_environment() -> dict[str, str]:
    """Returns the environment without `HYPERVERGE_*` variables.

    They would override the config file.
    """
    return {name: value for name, value in os.environ.items() if not name.startswith("HYPERVERGE_")}


def child_pids(pid: int) -> list[int]:
    """Returns the IDs of a process's children, including those that it has yet to reap."""
    children: list[int] = []
    for thread in Path(f"/proc/{pid}/task").iterdir():
        # Idle threads can exit at any time.
        with suppress(FileNotFoundError, ProcessLookupError):
            children += map(int, (thread / "children").read_text().split())
    return children


class Program:
    """A binary with its configuration file and log.

    `prefix` is a wrapper command, such as `nsenter`.
    """

    subcommand: str

    def __init__(
        self, path: Path, config: Path, settings: Config, prefix: Sequence[str] = ()
    ) -> None:
        self.path = path
        self.config = config
        self.prefix = prefix
        self.log = config.with_suffix(".log")
        self.process: subprocess.Popen[bytes] | None = None
        self.settings: dict[str, object] = {}
        self.configure(settings)

    def configure(self, settings: Config) -> None:
        """Adds or replaces settings in the configuration file. A running process isn't reloaded."""
        self.settings.update(settings)
        self.config.write_text(
            "".join(f"{key} = {json.dumps(value)}\n" for key, value in self.settings.items())
        )

    def command(self, *arguments: str | Path) -> list[str]:
        return [*self.prefix, str(self.path), *map(str, arguments), "--config", str(self.config)]

    def call(
        self, *arguments: str | Path, seconds: float = START_TIMEOUT
    ) -> subprocess.CompletedProcess[str]:
        """Runs a subcommand to completion, without checking its exit code."""
        command = self.command(*arguments)
        stdin = subprocess.DEVNULL
        return subprocess.run(
            command,
            stdin=stdin,
            capture_output=True,
            text=True,
            env=clean_environment(),
            check=False,
            timeout=seconds,
        )

    def run(self, *arguments: str | Path, code: int = 0, seconds: float = START_TIMEOUT) -> str:
        """Runs a command that must exit with `code`, and returns all its output."""
        result = self.call(*arguments, seconds=seconds)
        if result.returncode != code:
            raise HarnessError(
                f"{self.path.name} {arguments[0]} exited with {result.returncode}, "
                f"not {code}: {result.stdout}{result.stderr}"
            )
        return result.stdout + result.stderr

    def start(self, *options: str) -> None:
        with self.log.open("ab") as log:
            command = self.command(self.subcommand, *options)
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=clean_environment()
            )

    def stop(self, kill: bool) -> int | None:
        """Stops the process and returns its exit code, or `None` if it isn't running."""
        if self.process is None:
            return None

        if kill:
            self.process.kill()
        else:
            self.process.terminate()
        code = self.process.wait(STOP_TIMEOUT)
        self.process = None
        return code

    def shut_down(self) -> None:
        """Stops the program, which must exit with 0."""
        if (code := self.stop(kill=False)) != 0:
            raise HarnessError(f"{self.path.name} exited with {code}: see {self.log}")

    @property
    def pid(self) -> int:
        assert self.process is not None
        return self.process.pid

    def cpu_seconds(self) -> float:
        """Returns the CPU time used by all threads.

        This reads the process's CPU clock, because the tick counts in /proc are too coarse.
        """
        # `~pid << 3 | 2` is the Linux clock ID for a process's CPU time. See
        # clock_getcpuclockid(3).
        return time.clock_gettime(~self.pid << 3 | 2)

    def require_alive(self) -> None:
        if self.process is not None and self.process.poll() is not None:
            raise HarnessError(f"{self.path.name} exited unexpectedly: see {self.log}")


class ControlPlane(Program):
    subcommand = "serve"

    def is_ready(self) -> bool:
        self.require_alive()
        return Api(str(self.settings["server.listen"])).responds_ok("/ready")

    def start_and_wait(self, *options: str) -> None:
        self.start(*options)
        wait_for("the control plane to be ready", self.is_ready, START_TIMEOUT)


class Agent(Program):
    subcommand = "run"

    @property
    def state_dir(self) -> Path:
        return Path(str(self.settings["state_dir"]))

    def enrol(self, token: str) -> None:
        self.run("enroll", token)
        self.id: str = json.loads((self.state_dir / "enrollment.json").read_text())["agent_id"]

    def status(self) -> Any:
        """Returns the output of `status --json`, or an empty dict if the agent doesn't respond."""
        output = self.call("status", "--json").stdout
        return json.loads(output) if output.startswith("{") else {}
