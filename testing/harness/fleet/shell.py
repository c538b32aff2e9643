"""A base class for tests that run the CLI from a shell, as a CI pipeline would."""

import os
import subprocess

from .case import BIN_DIR, TIMEOUT, FleetCase


class ShellCase(FleetCase):
    def start_with_cli(self, regions: tuple[str, ...] = ()) -> None:
        self.start_control_plane()
        self.installation.connect_agents(regions)
        self.environment = {
            "PATH": f"{BIN_DIR}:{os.environ['PATH']}:/usr/sbin",
            "HOME": str(self.directory),
            "NGINX_DIR": str(self.directory),
            "HYPERVERGE_URL": f"http://{self.installation.address}",
            # A token that was read from a file often has a trailing newline.
            "HYPERVERGE_TOKEN": self.api.call(
                "POST", "api-tokens", {"name": "ci", "role": "admin"}
            )["token"]
            + "\n",
        }

    def shell(self, command: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        process = subprocess.run(
            ["bash", "-o", "pipefail", "-c", command],
            cwd=self.directory,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
            timeout=TIMEOUT,
        )
        self.assertEqual(process.returncode, code, f"{command}\n{process.stdout}{process.stderr}")
        return process
