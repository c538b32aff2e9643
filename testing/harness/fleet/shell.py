"""A case that runs the command line as a pipeline does."""

import os
import subprocess

from .case import DEADLINE, PROGRAMS, FleetCase


class ShellCase(FleetCase):
    def prepare(self, regions: tuple[str, ...] = ()) -> None:
        self.open()
        self.site.connect_agents(regions)
        self.environment = {
            "PATH": f"{PROGRAMS}:{os.environ['PATH']}:/usr/sbin",
            "HOME": str(self.folder),
            "NGINX_DIR": str(self.folder),
            "HYPERVERGE_URL": f"http://{self.site.address}",
            # A token from a file often has a line end.
            "HYPERVERGE_TOKEN": self.api.call(
                "POST", "api-tokens", {"name": "ci", "role": "admin"}
            )["token"]
            + "\n",
        }

    def shell(self, command: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(
            ["bash", "-o", "pipefail", "-c", command],
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
            timeout=DEADLINE,
        )
        self.assertEqual(done.returncode, code, f"{command}\n{done.stdout}{done.stderr}")
        return done
