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

    def test_restore_warns_even_if_every_key_was_replaced(self) -> None:
        self.start_control_plane()
        passphrase_file = self.directory / "passphrase"
        passphrase_file.write_text("for this test only")
        arguments = (self.directory / "backup", "--passphrase-file", passphrase_file)
        self.control_plane.run("backup", *arguments)
        for kind in ("link", "assignment", "session", "wrapping"):
            self.control_plane.run("keys", "rotate", kind)
            wait_for(
                "the new key to be in use",
                lambda: "You can retire" in self.control_plane.run("keys", "list"),
            )
            self.control_plane.run("keys", "retire", kind, "--force")

        self.control_plane.shut_down()
        output = self.control_plane.run("restore", "--replace", "--ignore-revocations", *arguments)
        self.assertIn("re-enrol every agent", output)

    def test_keys_list_suggests_the_data_flag_for_an_unknown_database(self) -> None:
        self.start_control_plane()
        setting = f"database.url=sqlite://{self.directory}/absent.db"
        self.assertIn("--data", self.control_plane.call("keys", "list", "--set", setting).stderr)

    def test_revoked_agent_stays_revoked_and_rotated_key_keeps_working(self) -> None:
        self.start_control_plane()
        rotated = self.installation.connect_agent("east")
        revoked = self.installation.connect_agent("east")
        passphrase_file = self.directory / "passphrase"
        passphrase_file.write_text("for this test only")
        arguments = (self.directory / "backup", "--passphrase-file", passphrase_file)
        self.control_plane.run("backup", *arguments)
        self.assertEqual(rotated.call("rotate-key").returncode, 0)
        self.api.call("POST", f"agents/{revoked.id}/revoke")

        with self.installation.control_plane_stopped(kill=False):
            self.control_plane.run("restore", "--replace", *arguments)
        self.api.log_in()
        self.assertEqual(self.api.call("GET", f"agents/{revoked.id}")["state"], "revoked")
        self.wait_for_new_result(self.create_monitor("shop"), 30, "a result with the rotated key")
