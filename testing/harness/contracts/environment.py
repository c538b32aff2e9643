"""Starts an installation for the import tests, and runs the HyperVerge CLI against it."""

import json
import os
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from harness.addresses import free_address, is_listening, split_address
from harness.clock import HarnessError, wait_for
from harness.installation import Installation, new_installation
from harness.limits import START_TIMEOUT

COMMAND_TIMEOUT_SECONDS = 300.0
TEST_FAILED_EXIT_CODE = 8


@dataclass(frozen=True)
class CheckResult:
    verdict: str
    message: str


@dataclass
class Cli:
    bin_dir: Path
    directory: Path
    variables: dict[str, str] = field(default_factory=dict)

    def run(
        self, *arguments: str | Path, codes: Sequence[int] = (0,)
    ) -> subprocess.CompletedProcess[str]:
        result = subprocess.run(
            [self.bin_dir / "hyperverge", *arguments],
            cwd=self.directory,
            env={"HOME": str(self.directory), "PATH": os.environ["PATH"], **self.variables},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=COMMAND_TIMEOUT_SECONDS,
            check=False,
        )

        if result.returncode not in codes:
            command_line = " ".join(map(str, arguments))
            raise HarnessError(
                f"`hyperverge {command_line}` exits with {result.returncode}:\n"
                f"{result.stdout}{result.stderr}"
            )
        return result

    def test(self, *arguments: str | Path) -> dict[str, CheckResult]:
        """Runs `hyperverge test`, and returns the results by monitor name."""
        results = {}
        output = self.run("test", "--json", *arguments, codes=(0, TEST_FAILED_EXIT_CODE)).stdout
        for item in json.loads(output)["items"]:
            if check := item.get("check"):
                results[item["name"]] = CheckResult(
                    check["verdict"],
                    " ".join(
                        region_result.get("message") or "" for region_result in check["items"]
                    ),
                )
            else:
                results[item["name"]] = CheckResult(
                    "refused" if item.get("errors") else "skipped", json.dumps(item)
                )
        return results


@dataclass
class Environment:
    """An installation with one agent, and a CLI that is logged in to it."""

    installation: Installation
    cli: Cli
    # The directory that contains `venv`, `newman` and `gitea`.
    tools: Path

    def start_python_server(
        self, arguments: Sequence[str], address: str, variables: Mapping[str, str]
    ) -> str:
        """Runs Python from the frameworks' virtualenv, and waits until it listens on `address`."""
        env_assignments = (f"{name}={value}" for name, value in variables.items())
        log = f"server-{split_address(address)[1]}.log"
        process = self.installation.spawn(
            ["env", *env_assignments, self.tools / "venv/bin/python", *arguments], log
        )
        wait_for(
            f"a server at {address}",
            lambda: is_listening(address) or process.poll() is not None,
            START_TIMEOUT,
        )

        if process.poll() is not None:
            raise HarnessError(
                f"a server has ended:\n{(self.installation.directory / log).read_text()}"
            )
        return address

    def free_address(self) -> str:
        return free_address(next(self.installation.target_hosts))

    def start_uvicorn(self, app: str, variables: Mapping[str, str]) -> str:
        host, port = split_address(address := self.free_address())
        arguments = [
            "-m",
            "uvicorn",
            f"harness.contracts.apps.{app}:app",
            "--host",
            host,
            "--port",
            str(port),
        ]
        return self.start_python_server(arguments, address, variables)


@contextmanager
def new_environment(bin_dir: Path, tools: Path) -> Iterator[Environment]:
    with new_installation(bin_dir) as installation:
        installation.connect_agent("east")
        login_variables = {
            "HYPERVERGE_URL": f"http://{installation.address}",
            "HYPERVERGE_TOKEN": installation.api.token,
        }
        yield Environment(
            installation, Cli(installation.bin_dir, installation.directory, login_variables), tools
        )
