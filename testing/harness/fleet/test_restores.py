"""A backup is restored after the installation has gone on."""

from harness.clock import wait_for

from .case import DEADLINE, FleetCase


class Restores(FleetCase):
    def test_backup_between_rotate_and_retire_keeps_the_agents(self):
        self.open()
        self.site.connect_agent("east")
        monitor, backup, passphrase = (
            self.monitor("shop"),
            self.folder / "backup",
            self.folder / "passphrase",
        )
        passphrase.write_text("for this test only")
        self.plane.run("keys", "rotate", "link")
        wait_for(
            "the agent to learn the key",
            lambda: "in east" not in self.plane.run("keys", "list"),
            DEADLINE,
        )
        self.plane.run("backup", backup, "--passphrase-file", passphrase)
        self.assertIn("Make a new backup", self.plane.run("keys", "retire", "link"))
        # A new session tells the agent that the old key is gone.
        with self.site.control_plane_absent(kill=False):
            pass
        self.flows(monitor, 30, "a result with the new key")
        with self.site.control_plane_absent(kill=False):
            self.plane.run("restore", "--replace", backup, "--passphrase-file", passphrase)
        self.api.log_in()
        self.flows(monitor, 30, "a result after the restore")
