"""Tests for the automatic backup that precedes a schema migration.

The tests start from a database that version 0.6.0 saved. They mount a disk, so they need a mount
namespace. They also need a network namespace, so that the saved notification channels can't be
contacted.
"""

import fcntl
import os
import shutil
import sqlite3
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from .case import REPO_ROOT, FleetCase

RELEASED_DATABASE_ARCHIVE = REPO_ROOT / "testing/scenarios/released/format-6/sqlite.tar.gz"


def schema_version(database: Path) -> int:
    with closing(sqlite3.connect(database)) as connection:
        return int(connection.execute("SELECT MAX(version) FROM _sqlx_migrations").fetchone()[0])


@pytest.mark.namespace
class UpgradeBackups(FleetCase):
    def setUp(self) -> None:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        super().setUp()
        extract = [
            "tar",
            "-xf",
            RELEASED_DATABASE_ARCHIVE,
            "--strip-components=2",
            "./control-plane",
        ]
        subprocess.run(extract, cwd=self.directory, check=True)
        self.database = self.directory / "control-plane.db"
        self.released_schema = schema_version(self.database)
        self.backup_dir = self.directory / "backups"
        self.backup_dir.mkdir()

    def assert_single_backup(self) -> Path:
        (backup,) = self.backup_dir.iterdir()
        self.assertEqual(schema_version(backup), self.released_schema)
        self.assertGreater(schema_version(self.database), self.released_schema)
        return backup

    def test_first_start_takes_a_backup_that_restores(self) -> None:
        """Set RELEASED_BIN to the 0.6.0 binaries to restore the backup with that version."""
        shutil.copy(self.database, self.backup_dir / "before-upgrade-to-0.6.0.backup")
        for command in (["keys", "list"], ["keys", "reset"], ["check-config"]):
            self.control_plane.run(*command)
        self.assertEqual(schema_version(self.database), self.released_schema)

        self.control_plane.configure({"backup.enabled": False})
        for _ in range(2):
            self.control_plane.start_and_wait()
            self.control_plane.shut_down()
        backup = self.assert_single_backup()

        if released_dir := os.environ.get("RELEASED_BIN"):
            self.control_plane.path = Path(released_dir) / self.control_plane.path.name
            del self.control_plane.settings["backup.enabled"]
            self.control_plane.configure({})
        key_file = self.directory / "keys/wrapping.key"
        self.control_plane.run("restore", "--replace", "--passphrase-file", key_file, backup)
        self.control_plane.start_and_wait()

    def test_concurrent_commands_take_one_backup_with_the_configured_passphrase(self) -> None:
        self.control_plane.configure({"backup.passphrase": "a passphrase that is long enough"})
        with ThreadPoolExecutor() as pool:
            outputs = pool.map(
                lambda kind: self.control_plane.run("keys", "rotate", kind), ["link", "session"]
            )
        self.assertEqual(sum("backed up" in output for output in outputs), 1)
        self.control_plane.run("restore", "--replace", self.assert_single_backup())

    def test_upgrade_stops_without_room_for_a_backup(self) -> None:
        mount = ["mount", "-t", "tmpfs", "-o", "size=1m", "none", self.backup_dir]
        subprocess.run(mount, check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.backup_dir], check=True)

        output = self.control_plane.run("serve", code=1)
        self.assertRegex(output, r"backup\.before_upgrade = false.*not enough disk space")
        self.assertEqual(schema_version(self.database), self.released_schema)
        self.assertEqual(list(self.backup_dir.iterdir()), [])

        self.control_plane.configure({"backup.before_upgrade": False})
        self.control_plane.start_and_wait()

    def test_upgrade_keeps_the_backup_of_another_installation(self) -> None:
        version = self.control_plane.run("--version").split()[-1]
        other_backup = self.backup_dir / f"before-upgrade-to-{version}.backup"
        shutil.copy(self.database, other_backup)
        with closing(sqlite3.connect(other_backup)) as connection, connection:
            connection.execute("UPDATE installation SET organisation_id = zeroblob(16)")
        contents = other_backup.read_bytes()

        self.control_plane.run("keys", "rotate", "link")
        self.assertTrue(other_backup.read_bytes() == contents)
        self.assertEqual(len(list(self.backup_dir.iterdir())), 2)

    def test_backups_exclude_each_other_with_a_separate_lock_file(self) -> None:
        self.control_plane.configure({"backup.passphrase": "a passphrase that is long enough"})
        backup = self.backup_dir / "manual"
        with backup.with_suffix(".write-lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertIn("already writing", self.control_plane.run("backup", backup, code=1))

        self.control_plane.run("backup", backup)
        self.assertEqual(list(self.backup_dir.iterdir()), [backup])
