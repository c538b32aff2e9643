"""The command line of HyperVerge, and what the parts of the campaign share."""

import json
import os
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from harness.addresses import free_address, listens, split
from harness.clock import Broken, wait_for
from harness.installation import Installation, new_installation
from harness.limits import START_DEADLINE

COMMAND_DEADLINE = 300.0
GATE_FAILED = 8


@dataclass(frozen=True)
class Result:
    verdict: str
    message: str


@dataclass
class Command:
    programs: Path
    folder: Path
    variables: dict[str, str] = field(default_factory=dict)

    def run(
        self, *arguments: str | Path, codes: Sequence[int] = (0,)
    ) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(
            [self.programs / "hyperverge", *arguments],
            cwd=self.folder,
            env={"HOME": str(self.folder), "PATH": os.environ["PATH"], **self.variables},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=COMMAND_DEADLINE,
            check=False,
        )
        if done.returncode not in codes:
            words = " ".join(map(str, arguments))
            raise Broken(
                f"`hyperverge {words}` exits with {done.returncode}:\n{done.stdout}{done.stderr}"
            )
        return done

    def test(self, *arguments: str | Path) -> dict[str, Result]:
        """The results of the gate, by the name of the monitor."""
        results = {}
        for item in json.loads(
            self.run("test", "--json", *arguments, codes=(0, GATE_FAILED)).stdout
        )["items"]:
            if check := item.get("check"):
                results[item["name"]] = Result(
                    check["verdict"], " ".join(it.get("message") or "" for it in check["items"])
                )
            else:
                results[item["name"]] = Result(
                    "refused" if item.get("errors") else "skipped", json.dumps(item)
                )
        return results


@dataclass
class Site:
    """An installation with one agent, and a command line that is signed in to it."""

    installation: Installation
    command: Command
    # The folder with `venv`, `newman` and `gitea`.
    tools: Path

    def start(self, arguments: Sequence[str], address: str, variables: Mapping[str, str]) -> str:
        """Starts the Python of the frameworks, and waits until it listens at `address`."""
        settings = (f"{name}={value}" for name, value in variables.items())
        log = f"server-{split(address)[1]}.log"
        process = self.installation.spawn(
            ["env", *settings, self.tools / "venv/bin/python", *arguments], log
        )
        wait_for(
            f"a server at {address}",
            lambda: listens(address) or process.poll() is not None,
            START_DEADLINE,
        )
        if process.poll() is not None:
            raise Broken(f"a server has ended:\n{(self.installation.folder / log).read_text()}")
        return address

    def free_address(self) -> str:
        return free_address(next(self.installation.target_hosts))

    def uvicorn(self, app: str, variables: Mapping[str, str]) -> str:
        host, port = split(address := self.free_address())
        arguments = [
            "-m",
            "uvicorn",
            f"harness.contracts.apps.{app}:app",
            "--host",
            host,
            "--port",
            str(port),
        ]
        return self.start(arguments, address, variables)


@contextmanager
def new_site(programs: Path, tools: Path) -> Iterator[Site]:
    with new_installation(programs) as installation:
        installation.connect_agent("east")
        session = {
            "HYPERVERGE_URL": f"http://{installation.address}",
            "HYPERVERGE_TOKEN": installation.api.token,
        }
        yield Site(
            installation, Command(installation.programs, installation.folder, session), tools
        )
