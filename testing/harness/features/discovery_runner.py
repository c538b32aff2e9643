"""Runs `hyperverge discover` for tests, and records when each target is first checked."""

import argparse
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from harness.clock import wait_for
from harness.http_servers import PATH_HEADER
from harness.installation import Installation, new_installation
from harness.limits import SETTLE_TIMEOUT, STOP_TIMEOUT


class DiscoveryRunner:
    def __init__(self, installation: Installation) -> None:
        self.installation = installation
        self.first_check_times: dict[str, float] = {}
        self.address = installation.servers.listen("127.0.0.1", self.handle_check)
        self.log = installation.directory / "discover.log"
        response = installation.api.call(
            "POST", "api-tokens", {"name": "discovery", "role": "editor"}
        )
        token = response["token"]
        self.environment = {
            "HYPERVERGE_URL": f"http://{installation.api.address}",
            "HYPERVERGE_TOKEN": token,
        }
        self.command = [str(installation.bin_dir / "hyperverge"), "discover"]

    async def handle_check(self, headers: Mapping[str, str], _body: bytes) -> int:
        self.first_check_times.setdefault(headers[PATH_HEADER], time.time())
        return 200

    def url(self, path: str) -> str:
        return f"http://{self.address}{path}"

    def run(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        command = [*self.command, *arguments]
        result = subprocess.run(
            command, env=self.environment, capture_output=True, text=True, check=False
        )
        print(result.stderr, end="")
        return result

    @contextmanager
    def watch_in_background(self, *arguments: str) -> Iterator[None]:
        with self.log.open("wb") as log:
            process = subprocess.Popen(
                [*self.command, *arguments, "--watch"], env=self.environment, stdout=log, stderr=log
            )
        try:
            yield
        finally:
            process.terminate()
            process.wait(STOP_TIMEOUT)
            print(self.log.read_text(), end="")
        assert process.returncode == 0, f"discover ended with {process.returncode}"

    def monitors(self, source: str) -> list[Any]:
        return [
            monitor
            for monitor in self.installation.api.items("monitors")
            if monitor.get("source") == f"discovery:{source}"
        ]

    def enabled_by_target(self, source: str) -> dict[str, bool]:
        """Maps each discovered target to whether its monitor is enabled."""
        return {monitor["target"]: monitor["enabled"] for monitor in self.monitors(source)}

    def wait_for_enabled_states(self, source: str, states: Mapping[str, bool]) -> None:
        wait_for(
            f"the monitors {states}",
            lambda: self.enabled_by_target(source) == states,
            SETTLE_TIMEOUT,
        )

    def wait_for_output(self, text: str, count: int = 1) -> None:
        wait_for(
            f"`{text}` in the output",
            lambda: self.log.read_text().count(text) >= count,
            SETTLE_TIMEOUT,
        )

    def wait_for_check(self, path: str) -> float:
        wait_for(f"a check of {path}", lambda: path in self.first_check_times, SETTLE_TIMEOUT)
        return self.first_check_times[path]


def run_with_installation(
    run_scenario: Callable[[DiscoveryRunner], None], description: str | None
) -> None:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("programs", type=Path, help="the directory that contains the binaries")
    bin_dir: Path = parser.parse_args().programs
    with new_installation(bin_dir) as installation:
        installation.connect_agent("east")
        run_scenario(DiscoveryRunner(installation))
