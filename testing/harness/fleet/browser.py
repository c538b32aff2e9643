"""Runs a browser script from testing/scenarios/console in Chromium."""

import json
import os
from collections.abc import Mapping
from subprocess import PIPE, Popen

from harness.api import OWNER_CREDENTIALS

from .case import REPO_ROOT, TIMEOUT, FleetCase


class Browser:
    """Runs a browser script.

    The script starts at once, and signs in while the test is setting up.
    """

    def __init__(self, case: FleetCase, script: str) -> None:
        environment = os.environ | {
            "BASE": f"http://{case.installation.address}",
            "EMAIL": OWNER_CREDENTIALS["email"],
            "PASSWORD": OWNER_CREDENTIALS["password"],
            "MODULES": str(REPO_ROOT / "control-plane/console"),
        }
        self.case = case
        command = ["node", str(REPO_ROOT / "testing/scenarios/console" / script)]
        self.process = case.enterContext(
            Popen(command, stdin=PIPE, stdout=PIPE, env=environment, text=True)
        )
        case.addCleanup(self.process.terminate)

    def wait_until_ready(self) -> None:
        """Waits for the script to print `ready`."""
        self.case.assertEqual(self.process.stdout and self.process.stdout.readline(), "ready\n")

    def step(self, expected: Mapping[str, object]) -> None:
        """Sends expected values to the browser script. Waits until it has verified them."""
        print(json.dumps(expected), file=self.process.stdin, flush=True)
        self.wait_until_ready()

    def expect(self, expected: Mapping[str, object]) -> None:
        """Sends the last expected values to the browser script.

        The script must then exit with 0.
        """
        print(self.process.communicate(json.dumps(expected), 6 * TIMEOUT)[0], flush=True)
        self.case.assertEqual(self.process.returncode, 0, "the browser script failed")
