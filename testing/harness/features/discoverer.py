"""Runs `hyperverge discover` against an installation with one agent, and a target that notes its checks."""

import argparse
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from harness.clock import wait_for
from harness.http_servers import PATH
from harness.installation import Installation, new_installation
from harness.limits import SETTLE_DEADLINE, STOP_DEADLINE


class Discoverer:
    def __init__(self, installation: Installation) -> None:
        self.installation = installation
        self.first_checks: dict[str, float] = {}
        self.address = installation.servers.listen("127.0.0.1", self.answer)
        self.log = installation.folder / "discover.log"
        token = installation.api.call(
            "POST", "api-tokens", {"name": "discovery", "role": "editor"}
        )["token"]
        self.environment = {
            "HYPERVERGE_URL": f"http://{installation.api.address}",
            "HYPERVERGE_TOKEN": token,
        }
        self.command = [str(installation.programs / "hyperverge"), "discover"]

    async def answer(self, headers: Mapping[str, str], _body: bytes) -> int:
        self.first_checks.setdefault(headers[PATH], time.time())
        return 200

    def url(self, path: str) -> str:
        return f"http://{self.address}{path}"

    def run(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        command = [*self.command, *arguments]
        done = subprocess.run(
            command, env=self.environment, capture_output=True, text=True, check=False
        )
        print(done.stderr, end="")
        return done

    @contextmanager
    def watching(self, *arguments: str) -> Iterator[None]:
        with self.log.open("wb") as log:
            process = subprocess.Popen(
                [*self.command, *arguments, "--watch"], env=self.environment, stdout=log, stderr=log
            )
        try:
            yield
        finally:
            process.terminate()
            process.wait(STOP_DEADLINE)
            print(self.log.read_text(), end="")
        assert process.returncode == 0, f"discover ended with {process.returncode}"

    def monitors(self, source: str) -> list[Any]:
        return [
            one
            for one in self.installation.api.items("monitors")
            if one.get("source") == f"discovery:{source}"
        ]

    def states(self, source: str) -> dict[str, bool]:
        """Whether the monitor of each target is enabled."""
        return {monitor["target"]: monitor["enabled"] for monitor in self.monitors(source)}

    def wait_for_states(self, source: str, states: Mapping[str, bool]) -> None:
        wait_for(f"the monitors {states}", lambda: self.states(source) == states, SETTLE_DEADLINE)

    def wait_for_line(self, text: str, count: int = 1) -> None:
        wait_for(
            f"`{text}` in the output",
            lambda: self.log.read_text().count(text) >= count,
            SETTLE_DEADLINE,
        )

    def wait_for_check(self, path: str) -> float:
        wait_for(f"a check of {path}", lambda: path in self.first_checks, SETTLE_DEADLINE)
        return self.first_checks[path]


def run_with_installation(play: Callable[[Discoverer], None], description: str | None) -> None:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("programs", type=Path, help="the folder with the three programs")
    programs: Path = parser.parse_args().programs
    with new_installation(programs) as installation:
        installation.connect_agent("east")
        play(Discoverer(installation))
