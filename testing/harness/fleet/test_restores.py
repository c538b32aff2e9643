"""Tests for restoring a backup that was taken before a key changed."""

from harness.clock import wait_for

from .case import FleetCase


class Restores(FleetCase):
    def test_backup_between_rotate_and_retire_keeps_the_agents(self):
        self.start_control_plane()
        self.installation.connect_agent("east")
        monitor = self.create_monitor("shop")
        backup_file = self.directory / "backup"
        passphrase_file = self.directory / "passphrase"
        passphrase_file.write_text("for this test only")
        self.control_plane.run("keys", "rotate", "link")
        wait_for(
            "the agent to learn the key",
            lambda: "in east" not in self.control_plane.run("keys", "list"),
        )

        self.control_plane.run("backup", backup_file, "--passphrase-file", passphrase_file)
        self.assertIn("Make a new backup", self.control_plane.run("keys", "retire", "link"))
        # Restart the control plane, so that the agent reconnects and learns that the old key is
        # retired.
        with self.installation.control_plane_stopped(kill=False):
            pass
        self.wait_for_new_result(monitor, 30, "a result with the new key")

        with self.installation.control_plane_stopped(kill=False):
            self.control_plane.run(
                "restore", "--replace", backup_file, "--passphrase-file", passphrase_file
            )
        self.api.log_in()
        self.wait_for_new_result(monitor, 30, "a result after the restore")
