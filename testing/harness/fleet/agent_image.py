"""Tests the agent's container image with Podman.

This file has no `test_` prefix, so pytest skips it by default. The tests need the image, and only
scripts/campaigns/containers builds it.
"""

import os
import subprocess

from harness.clock import wait_for

from .case import FleetCase

IMAGE = os.environ.get("AGENT_IMAGE", "localhost/hyperverge-agent:latest")


def run_podman(*arguments: str) -> str:
    result = subprocess.run(["podman", *arguments], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    return result.stdout + result.stderr


class AgentImage(FleetCase):
    def run_until_result(self, *options: str) -> None:
        self.start_control_plane()
        monitor_id = self.create_monitor("shop")
        token = self.installation.create_enrolment_token("here")
        name = self.directory.name
        self.addCleanup(run_podman, "rm", "--force", "--volumes", name)
        with self.installation.control_plane_stopped(kill=False):
            run_podman(
                "run",
                "--detach",
                f"--name={name}",
                "--pull=never",
                "--network=host",
                "--read-only",
                "--cap-drop=all",
                f"--env=HYPERVERGE_ENROLLMENT__TOKEN={token}",
                "--env=HYPERVERGE_EGRESS__ALLOW=127.0.0.1",
                "--env=HYPERVERGE_SERVER__LISTEN=127.0.0.1:0",
                "--env=LOG_LEVEL=trace",
                *options,
                IMAGE,
            )
            wait_for("a retry", lambda: "will retry" in run_podman("logs", name))
            run_podman("healthcheck", "run", name)
        self.wait_for_new_result(monitor_id, 30, "the first result")

        run_podman("restart", name)
        self.wait_for_new_result(monitor_id, 30, "a result after a restart")
        self.assertEqual(len(self.api.items("agents")), 1)
        self.assertNotIn(
            token[-60:-20], run_podman("logs", name) + self.control_plane.log.read_text()
        )

    def test_one_command_delivers_results(self) -> None:
        self.run_until_result()

    def test_volume_of_another_owner(self) -> None:
        volume = self.directory / "volume"
        volume.mkdir()
        volume.chmod(0o777)
        self.run_until_result(f"--volume={volume}:/var/lib/hyperverge-agent")
        self.assertEqual((volume / "agent.key").stat().st_mode & 0o077, 0)
