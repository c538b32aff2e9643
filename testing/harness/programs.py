"""The control plane and the agent as processes."""

import json
import os
import subprocess
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from .api import Api
from .clock import Broken, wait_for
from .limits import START_DEADLINE, STOP_DEADLINE

# Keys of a configuration file, such as `server.listen`, with their values.
Config = Mapping[str, object]


def environment() -> dict[str, str]:
    """Without the variables that would override a configuration file."""
    return {name: value for name, value in os.environ.items() if not name.startswith("HYPERVERGE_")}


class Program:
    """A program with its configuration file and its log. `prefix` is a command that wraps it, such as `nsenter`."""

    verb: str

    def __init__(
        self, path: Path, config: Path, settings: Config, prefix: Sequence[str] = ()
    ) -> None:
        self.path, self.config, self.prefix = path, config, prefix
        self.log = config.with_suffix(".log")
        self.process: subprocess.Popen[bytes] | None = None
        self.settings: dict[str, object] = {}
        self.configure(settings)

    def configure(self, settings: Config) -> None:
        """Adds or replaces settings. A running program reads them at its next start."""
        self.settings.update(settings)
        self.config.write_text(
            "".join(f"{key} = {json.dumps(value)}\n" for key, value in self.settings.items())
        )

    def command(self, *arguments: str | Path) -> list[str]:
        return [*self.prefix, str(self.path), *map(str, arguments), "--config", str(self.config)]

    def call(
        self, *arguments: str | Path, seconds: float = START_DEADLINE
    ) -> subprocess.CompletedProcess[str]:
        """Runs a command to its end, whatever its exit code."""
        command, stdin = self.command(*arguments), subprocess.DEVNULL
        return subprocess.run(
            command,
            stdin=stdin,
            capture_output=True,
            text=True,
            env=environment(),
            check=False,
            timeout=seconds,
        )

    def run(self, *arguments: str | Path, code: int = 0, seconds: float = START_DEADLINE) -> str:
        """Runs a command that must exit with `code`, and returns all its output."""
        done = self.call(*arguments, seconds=seconds)
        if done.returncode != code:
            raise Broken(
                f"{self.path.name} {arguments[0]} exits with {done.returncode}, not {code}: {done.stdout}{done.stderr}"
            )
        return done.stdout + done.stderr

    def start(self, *options: str) -> None:
        with self.log.open("ab") as log:
            command = self.command(self.verb, *options)
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment()
            )

    def stop(self, kill: bool) -> int | None:
        """Returns the exit code, if the program was started."""
        if self.process is None:
            return None
        self.process.kill() if kill else self.process.terminate()
        code, self.process = self.process.wait(STOP_DEADLINE), None
        return code

    def shut_down(self) -> None:
        """Stops the program, which must exit with 0."""
        if (code := self.stop(kill=False)) != 0:
            raise Broken(f"{self.path.name} exits with {code}: see {self.log}")

    @property
    def pid(self) -> int:
        assert self.process is not None
        return self.process.pid

    def cpu_seconds(self) -> float:
        """The time of all threads, from Linux's CPU clock of the process. The ticks of /proc are too coarse."""
        return time.clock_gettime(~self.pid << 3 | 2)

    def require_alive(self) -> None:
        if self.process is not None and self.process.poll() is not None:
            raise Broken(f"{self.path.name} ended by itself: see {self.log}")


class ControlPlane(Program):
    verb = "serve"

    def is_ready(self) -> bool:
        self.require_alive()
        return Api(str(self.settings["server.listen"])).accepts("/ready")

    def start_and_wait(self, *options: str) -> None:
        self.start(*options)
        wait_for("the control plane to be ready", self.is_ready, START_DEADLINE)


class Agent(Program):
    verb = "run"

    @property
    def state(self) -> Path:
        return Path(str(self.settings["state_dir"]))

    def enrol(self, token: str) -> None:
        self.run("enroll", token)
        self.id: str = json.loads((self.state / "enrollment.json").read_text())["agent_id"]

    def status(self) -> Any:
        """What the running agent says about itself. It is empty while the agent does not answer."""
        answer = self.call("status", "--json").stdout
        return json.loads(answer) if answer.startswith("{") else {}
