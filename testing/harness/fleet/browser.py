"""Runs a script of testing/scenarios/console in Chromium."""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from subprocess import PIPE, Popen

from harness.api import OWNER

from .case import DEADLINE, FleetCase

ROOT = Path(__file__).resolve().parents[3]


class Browser:
    """The script starts at once, so that it signs in while the case prepares its fault."""

    def __init__(self, case: FleetCase, script: str) -> None:
        environment = os.environ | {
            "BASE": f"http://{case.site.address}",
            "EMAIL": OWNER["email"],
            "PASSWORD": OWNER["password"],
            "MODULES": str(ROOT / "control-plane/console"),
            "PATH": f"{ROOT}/.test/node/bin:{os.environ['PATH']}",
        }
        self.case = case
        command = ["node", str(ROOT / "testing/scenarios/console" / script)]
        self.process = case.enterContext(
            Popen(command, stdin=PIPE, stdout=PIPE, env=environment, text=True)
        )
        case.addCleanup(self.process.terminate)

    def wait_until_ready(self) -> None:
        """Waits for the script to print `ready`."""
        self.case.assertEqual(self.process.stdout and self.process.stdout.readline(), "ready\n")

    def step(self, truth: Mapping[str, object]) -> None:
        """Passes the script one line of what the pages must show, and waits until it has seen that."""
        print(json.dumps(truth), file=self.process.stdin, flush=True)
        self.wait_until_ready()

    def expect(self, truth: Mapping[str, object]) -> None:
        """Passes the script what the pages must show, and waits for its verdict."""
        print(self.process.communicate(json.dumps(truth), 6 * DEADLINE)[0], flush=True)
        self.case.assertEqual(self.process.returncode, 0, "the console does not show it")
