"""Tests for scheduled backups. Each test mounts a small disk, so it runs in its own namespaces."""

import os
import shutil
import signal
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from harness.clock import wait_for
from harness.installation import Installation

from .case import BIN_DIR, FleetCase

PASSPHRASE_SETTING = {"backup.passphrase": "a passphrase that is long enough"}
LAST_SUCCESS_METRIC = "hyperverge_backup_last_success_timestamp_seconds"
MIB = 1 << 20


@pytest.mark.namespace
class Backups(FleetCase):
    def setUp(self) -> None:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        super().setUp()
        self.disk = self.directory / "disk"
        self.disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=100m", "none", self.disk], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.disk], check=True)
        self.schedule_settings = {
            **PASSPHRASE_SETTING,
            "backup.dir": str(self.disk),
            "backup.interval": "3s",
            "backup.keep": 2,
        }

    def list_backups(self) -> list[Path]:
        return sorted(self.disk.glob("*.backup"))

    def reload_config(self) -> None:
        os.kill(self.control_plane.pid, signal.SIGHUP)

    def fill_disk(self, free_bytes: int) -> Path:
        filler_file = self.disk / "filler"
        filler_file.write_bytes(bytes(shutil.disk_usage(self.disk).free - free_bytes))
        return filler_file

    def test_backup_under_load_restores_elsewhere(self) -> None:
        self.start_control_plane(self.schedule_settings)
        self.installation.connect_agent("here")
        monitor_id = self.create_monitor(
            "shop", http={"headers": {"authorization": "Bearer stored-credential"}}
        )
        self.wait_for_new_result(monitor_id, 10, "a result")

        earlier_backups = set(self.list_backups())
        heartbeat_ids: list[str] = []

        def write_and_check_backups_replaced() -> bool:
            heartbeat_ids.append(
                self.api.create(
                    "monitors",
                    {"name": f"job-{len(heartbeat_ids)}", "kind": "heartbeat", "target": "job"},
                )
            )
            current_backups = self.list_backups()
            return len(current_backups) == 2 and earlier_backups.isdisjoint(current_backups)

        wait_for("two newer backups", write_and_check_backups_replaced)
        # The restore must fail, because the control plane still holds SQLite's file locks. A faulty
        # backup could release those locks by opening the database as a plain file.
        output = self.control_plane.run("restore", "--replace", self.take_manual_backup(), code=1)
        self.assertIn("is using the database", output)

        self.control_plane.shut_down()

        (self.directory / "other").mkdir()
        other_installation = self.enterContext(
            closing(Installation(BIN_DIR, self.directory / "other", PASSPHRASE_SETTING))
        )
        other_installation.control_plane.run("restore", self.list_backups()[-1])
        other_installation.control_plane.start_and_wait()
        other_installation.api.log_in()
        restored_ids = {monitor["id"] for monitor in other_installation.api.items("monitors")}
        self.assertEqual(restored_ids, {monitor_id, *heartbeat_ids[: len(restored_ids) - 1]})
        self.assertTrue(other_installation.api.items(f"monitors/{monitor_id}/results"))

    def test_shared_directory_keeps_the_backups_of_both_installations(self) -> None:
        (self.directory / "other").mkdir()
        settings = {"backup.dir": str(self.disk)}
        with closing(Installation(BIN_DIR, self.directory / "other", settings)) as other:
            other.open()
            wait_for("the other installation's backup", self.list_backups)
        (other_backup,) = self.list_backups()

        self.start_control_plane({**self.schedule_settings, "backup.keep": 1})
        seen = {other_backup}
        wait_for("three backups", lambda: seen.update(self.list_backups()) or len(seen) > 3)
        self.assertTrue(other_backup.exists())
        items = {item["id"]: item["ready"] for item in self.api.call("GET", "readiness")["items"]}
        self.assertNotIn("backup_passphrase", items)
        self.assertIn("backup_copy", items)

    def take_manual_backup(self) -> Path:
        self.control_plane.run("backup", self.directory / "manual")
        return self.directory / "manual"

    def test_backup_does_not_overwrite_a_key_or_the_database(self) -> None:
        self.start_control_plane(PASSPHRASE_SETTING)
        for name in ("keys/wrapping.key", "keys/../control-plane.db", "control-plane.db-wal"):
            output = self.control_plane.run("backup", "--overwrite", self.directory / name, code=1)
            self.assertIn("choose another path for the backup", output)
        self.control_plane.run("backup", "--overwrite", self.take_manual_backup())

    def test_full_disk_alerts_and_keeps_older_backups(self) -> None:
        self.start_control_plane(self.schedule_settings)
        wait_for("two backups", lambda: len(self.list_backups()) == 2)
        with self.installation.control_plane_stopped(kill=False):
            for leftover in [*self.disk.glob("*.incomplete*"), *self.list_backups()[:-2]]:
                leftover.unlink()
            older_backups = {path: path.read_bytes() for path in self.list_backups()}
            filler_file = self.fill_disk(free_bytes=0)

        self.wait_for_notification("not enough disk space")
        self.assertEqual({path: path.read_bytes() for path in self.list_backups()}, older_backups)
        self.assertGreater(self.api.metric("hyperverge_backup_failures_total"), 0)

        filler_file.unlink()
        self.wait_for_notification("succeeded")
        self.assertEqual(len({str(notification) for notification in self.notifications}), 2)

    def test_scheduled_backup_leaves_room_for_database_and_manual_backup_counts(self) -> None:
        database = f"sqlite://{self.disk}/control-plane.db"
        self.start_control_plane({"database.url": database, "backup.enabled": False})
        self.fill_disk(free_bytes=19 * MIB)
        self.control_plane.configure({**self.schedule_settings, "backup.enabled": True})
        self.reload_config()
        self.wait_for_notification("must leave 20 MiB for the database")
        self.assertEqual((self.list_backups(), self.api.metric(LAST_SUCCESS_METRIC)), ([], 0))

        self.take_manual_backup()
        self.control_plane.configure({"backup.enabled": False})
        self.reload_config()
        self.wait_for_notification("no longer configured")
        self.assertGreater(self.api.metric(LAST_SUCCESS_METRIC), 0)

    def test_recovery_needs_a_new_backup(self) -> None:
        self.start_control_plane({**PASSPHRASE_SETTING, "backup.dir": str(self.disk)})
        wait_for("a backup", lambda: self.api.metric(LAST_SUCCESS_METRIC) > 0)
        self.control_plane.configure({"backup.dir": str(self.control_plane.config)})
        self.reload_config()
        self.wait_for_notification("check that backup.dir is a directory")

        backup_before_failure = self.list_backups()[-1].read_bytes()
        self.control_plane.configure({"backup.dir": str(self.disk)})
        self.reload_config()
        self.wait_for_notification("succeeded")
        self.assertTrue(
            self.list_backups()[-1].read_bytes() != backup_before_failure,
            "resolved without a new backup",
        )

    def test_new_passphrase_triggers_a_backup(self) -> None:
        self.start_control_plane({**PASSPHRASE_SETTING, "backup.dir": str(self.disk)})
        wait_for("a backup", lambda: self.api.metric(LAST_SUCCESS_METRIC) > 0)
        old_backup = self.list_backups()[-1].read_bytes()

        self.control_plane.configure({"backup.passphrase": "another long passphrase"})
        self.reload_config()
        wait_for("a new backup", lambda: self.list_backups()[-1].read_bytes() != old_backup)
        self.control_plane.shut_down()
        self.control_plane.run("restore", "--replace", self.list_backups()[-1])

    def test_key_rotation_triggers_a_backup(self) -> None:
        self.start_control_plane({**PASSPHRASE_SETTING, "backup.dir": str(self.disk)})
        wait_for("a backup", lambda: self.api.metric(LAST_SUCCESS_METRIC) > 0)
        backup_before_rotation = shutil.copy(
            self.list_backups()[-1], self.directory / "before-rotation"
        )
        self.control_plane.run("keys", "rotate", "link")

        def is_backed_up() -> bool:
            return any(
                item["id"] == "backup" and item["ready"]
                for item in self.api.call("GET", "readiness")["items"]
            )

        wait_for("a backup with the new key", is_backed_up)

        backup_before_retirement = self.list_backups()[-1].read_bytes()
        self.control_plane.run("keys", "retire", "link")
        # After a reload, the control plane immediately checks whether a backup is due. The reload
        # itself doesn't force a backup.
        self.reload_config()
        wait_for("a backup without the old key", is_backed_up)
        self.assertTrue(
            self.list_backups()[-1].read_bytes() != backup_before_retirement, "no new backup"
        )

        self.control_plane.shut_down()
        output = self.control_plane.run("restore", "--replace", self.list_backups()[-1])
        self.assertNotIn("re-enrol", output)
        output = self.control_plane.run("restore", "--replace", backup_before_rotation)
        self.assertIn("re-enrol every agent", output)

    def test_backup_and_restore_work_on_network_shares(self) -> None:
        library = self.directory / "network_share.so"
        source = Path(__file__).with_name("network_share.c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
        # Some network shares always report zero free space. A tmpfs without a size limit does the
        # same.
        share = self.directory / "share"
        share.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=0", "none", share], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", share], check=True)
        backup_dir = share / "50% #1?"
        self.start_control_plane({**PASSPHRASE_SETTING, "backup.dir": str(backup_dir)})
        wait_for("a scheduled backup", lambda: self.api.metric(LAST_SUCCESS_METRIC) > 0)
        self.control_plane.shut_down()

        for name in ("byte-range-flock", "no-directory-sync", "no-rename-while-open", "no-locks"):
            self.control_plane.prefix = ["env", f"LD_PRELOAD={library}", f"SHARE_LIMITATION={name}"]
            self.control_plane.run("backup", backup_dir / name)
            self.assertEqual([file.name for file in backup_dir.glob(f"{name}*")], [name])
        self.control_plane.run("restore", "--replace", backup_dir / "no-locks")
