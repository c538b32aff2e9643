"""Runs a script of testing/scenarios/console in Chromium."""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from subprocess import PIPE, Popen

from timeline.api import OWNER

from .bed import DEADLINE, Bed

ROOT = Path(__file__).resolve().parents[2]


class Browser:
    """The script starts at once, so that it signs in while the case prepares its fault."""

    def __init__(self, bed: Bed, script: str) -> None:
        environment = os.environ | {
            "BASE": f"http://{bed.address}",
            "EMAIL": OWNER["email"],
            "PASSWORD": OWNER["password"],
            "MODULES": str(ROOT / "control-plane/console"),
            "PATH": f"{ROOT}/.test/node/bin:{os.environ['PATH']}",
        }
        self.bed = bed
        command = ["node", str(ROOT / "testing/scenarios/console" / script)]
        self.process = bed.enterContext(Popen(command, stdin=PIPE, stdout=PIPE, env=environment, text=True))
        bed.addCleanup(self.process.terminate)

    def wait_until_ready(self) -> None:
        """Waits for the script to print `ready`."""
        self.bed.assertEqual(self.process.stdout and self.process.stdout.readline(), "ready\n")

    def expect(self, truth: Mapping[str, object]) -> None:
        """Passes the script what the pages must show, and waits for its verdict."""
        print(self.process.communicate(json.dumps(truth), 6 * DEADLINE)[0], flush=True)
        self.bed.assertEqual(self.process.returncode, 0, "the console does not show it")
