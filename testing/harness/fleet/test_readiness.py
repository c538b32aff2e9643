"""Tests for the production readiness checklist. Each item must detect a problem and its fix.

Unit tests cover certificates and age limits. `test_agent_fleet.py` covers the items about agents.
"""

import os
import signal
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from harness.addresses import free_address
from harness.clock import wait_for
from harness.database import scratch_database
from harness.programs import Config

from .case import FleetCase

# A test case is (fault, expected text). The fault is a context manager that causes a problem. The
# readiness checklist must then show the expected text.
FaultCase = tuple[AbstractContextManager[None], str]

PASSPHRASE = "a passphrase that is long enough"


class Readiness(FleetCase):
    def setUp(self) -> None:
        super().setUp()
        self.receiver_status = 200
        self.url = f"http://{self.installation.servers.listen(self.host, self.handle_webhook)}/"
        self.backup_dir = self.directory / "backups"

    async def handle_webhook(self, _headers: Mapping[str, str], _body: bytes) -> int:
        return self.receiver_status

    def get_readiness_item(self, item_id: str) -> Any:
        items = self.api.call("GET", "readiness")["items"]
        return next(item for item in items if item["id"] == item_id)

    def expect_ready(self, item_id: str) -> None:
        wait_for(f"{item_id} to be ready", lambda: self.get_readiness_item(item_id)["ready"])

    def expect_problem(self, item_id: str, text: str) -> None:
        def is_reported() -> bool:
            item = self.get_readiness_item(item_id)
            return not item["ready"] and text in item["summary"]

        wait_for(f"{item_id} to report {text!r}", is_reported)

    def assert_faults_are_reported(
        self,
        item_id: str,
        cases: Mapping[str, FaultCase],
        repair: Callable[[], None] = lambda: None,
    ) -> None:
        for name, (fault, text) in cases.items():
            print(f"{item_id}: {name}")
            if not self.get_readiness_item(item_id)["ready"]:
                repair()
            self.expect_ready(item_id)
            with fault:
                self.expect_problem(item_id, text)

    def reload_config(self, settings: Config | None = None) -> None:
        self.control_plane.configure(settings or {})
        os.kill(self.control_plane.pid, signal.SIGHUP)

    def add_webhook(self, name: str, **fields: object) -> None:
        channel = {"name": name, "kind": "webhook", "default": False, "config": {"url": self.url}}
        self.api.create("channels", channel | fields)

    def send_test_notifications(self, *channels: str) -> None:
        for channel in channels:
            self.api.call("POST", f"channels/{channel}/test")

    @contextmanager
    def after_calling(self, action: Callable[..., object], *arguments: object) -> Iterator[None]:
        action(*arguments)
        yield

    @contextmanager
    def with_created_resource(self, collection: str, **fields: object) -> Iterator[None]:
        resource_id = self.api.create(collection, {"name": "extra", **fields})
        yield
        self.api.call("DELETE", f"{collection}/{resource_id}")

    @contextmanager
    def with_edited_resource(self, path: str, **fields: object) -> Iterator[None]:
        original = self.api.call("GET", path)
        self.api.call("PATCH", path, fields)
        yield
        self.api.call("PATCH", path, {key: original.get(key) for key in fields})

    @contextmanager
    def with_rejected_test_notification(self, channel: str) -> Iterator[None]:
        self.receiver_status = 403
        self.send_test_notifications(channel)
        yield
        self.receiver_status = 200

    def add_pager(self, **fields: object) -> dict[str, AbstractContextManager[None]]:
        """Creates the channel `pager`, and returns several ways to edit it.

        After each edit, the readiness checklist must ask for a new test notification.
        """
        call = self.api.call
        call("POST", "secrets", {"name": "URL", "value": self.url, "hosts": [self.host]})
        self.add_webhook("pager", config={"url": "{{secret.URL}}"}, **fields)
        path = "channels/pager"
        return {
            "new named secret": self.after_calling(
                call, "PATCH", "secrets/URL", {"value": f"{self.url}a"}
            ),
            "new URL": self.after_calling(call, "PATCH", path, {"config": {"url": f"{self.url}b"}}),
            "new signing secret": self.after_calling(call, "POST", f"{path}/rotate-secret"),
        }

    def test_channel(self) -> None:
        self.start_control_plane()
        changes = self.add_pager()
        self.add_webhook("spare")
        self.add_webhook("paused", enabled=False)
        self.add_webhook("mail", kind="email", config={"to": ["ops@example.com"]})
        ntfy = {"url": f"{self.url}alerts", "token": "tk_first"}
        self.add_webhook("phone", kind="ntfy", config=ntfy)
        self.create_monitor("shop", notify=["pager", "mail", "phone", "paused"])
        self.create_monitor("blog")
        # The channel `spare` is untested, but the checklist must not complain about it. Only a
        # paused monitor and a route without matches use it, so it never receives an alert.
        self.create_monitor("retired", notify=["spare"], enabled=False)
        unused = {"name": "unused", "match": {"labels": {"app": "none"}}, "channels": ["spare"]}
        self.api.create("routes", unused)

        def with_route(**fields: object) -> AbstractContextManager[None]:
            return self.with_created_resource("routes", **{"channels": ["spare"], **fields})

        night = [{"from": "03:00", "until": "03:01", "time_zone": "UTC"}]
        escalation = [{"after": "5m", "channels": ["spare"]}]
        job = self.with_created_resource(
            "monitors", kind="heartbeat", target="job", notify=["spare"]
        )
        slo = self.with_created_resource(
            "objectives", monitors=["shop"], target=99.9, notify=["spare"]
        )
        second_default = self.with_edited_resource("channels/spare", default=True)
        new_token = self.with_edited_resource(
            "channels/phone", config=ntfy | {"token": "tk_second"}
        )
        cases: dict[str, FaultCase] = {
            **{name: (change, "for: shop.") for name, change in changes.items()},
            "new token": (new_token, "phone is untested"),
            "rejected test": (self.with_rejected_test_notification("pager"), "for: shop."),
            "no default": (
                self.with_edited_resource("channels/hook", default=False),
                "itself, blog.",
            ),
            "disabled default": (
                self.with_edited_resource("channels/hook", enabled=False),
                "hook is disabled",
            ),
            "untested second default": (second_default, "itself, blog."),
            "untested channel": (
                self.with_edited_resource("monitors/shop", notify=["spare"]),
                "for: shop.",
            ),
            "disabled channel": (
                self.with_edited_resource("monitors/shop", notify=["paused"]),
                "for: shop.",
            ),
            "resumed monitor": (
                self.with_edited_resource("monitors/retired", enabled=True),
                "for: retired.",
            ),
            "heartbeat": (job, "for: extra."),
            "SLO": (slo, "SLO extra"),
            "route": (with_route(), "for: blog, shop."),
            "route to a disabled channel": (with_route(channels=["paused"]), "paused is disabled"),
            "night route": (with_route(hours=night), "blog"),
            "warning route": (with_route(match={"severity": ["warning"]}), "blog"),
            "agent route": (with_route(match={"subject": ["agent"]}), "for: route extra."),
            "escalation": (with_route(channels=["hook"], escalate=escalation), "blog"),
            "new sender": (
                self.after_calling(self.reload_config, {"mail.from": "b@example.com"}),
                "Channel mail",
            ),
            "stricter egress": (
                self.after_calling(self.reload_config, {"egress.allow": []}),
                "hook is untested",
            ),
        }
        self.assert_faults_are_reported(
            "channel", cases, lambda: self.send_test_notifications("hook", "pager", "mail", "phone")
        )

    def test_muted_monitors(self) -> None:
        self.start_control_plane()
        self.create_monitor("shop")
        self.create_monitor("blog")

        def with_maintenance_window(
            monitor: str, hours: int, starts_in_hours: int = 0, **fields: Any
        ) -> AbstractContextManager[None]:
            now = datetime.now(UTC) + timedelta(hours=starts_in_hours)
            return self.with_created_resource(
                "maintenance-windows",
                matchers={"monitors": [monitor]},
                starts_at=now.isoformat(),
                ends_at=(now + timedelta(hours=hours)).isoformat(),
                **fields,
            )

        with with_maintenance_window("shop", 1):
            self.assertNotIn("muted_monitors", str(self.api.call("GET", "readiness")))
        with with_maintenance_window("shop", 48):
            self.expect_problem("muted_monitors", "for: shop.")
        with with_maintenance_window("shop", 24, repeats={"time_zone": "UTC"}):
            self.expect_problem("muted_monitors", "for: shop.")
        with with_maintenance_window("shop", 20, starts_in_hours=10):
            self.assertNotIn("muted_monitors", str(self.api.call("GET", "readiness")))
        with with_maintenance_window("shop", 48, starts_in_hours=10):
            self.expect_problem("muted_monitors", "for: shop.")
        with with_maintenance_window("*", 1):
            self.expect_problem("muted_monitors", "for: blog, shop.")
        for name in ("shop", "blog"):
            self.api.call("PATCH", f"monitors/{name}", {"enabled": False})
        self.expect_problem("muted_monitors", "paused")

    def test_fallback_channel(self) -> None:
        self.start_control_plane()
        self.installation.enrol_agent("strict", {"egress.allow": []}).start()
        self.installation.connect_agents(["eu"])
        changes = self.add_pager(fallback={"regions": ["eu"]})
        untested = "No remote agent has reached pager"
        self.expect_problem("fallback", untested)

        path = "channels/pager"
        cases: dict[str, FaultCase] = {
            **{name: (change, untested) for name, change in changes.items()},
            "blocked by policy": (
                self.with_edited_resource(path, fallback={"regions": ["strict"]}),
                untested,
            ),
            "rejected test": (self.with_rejected_test_notification("pager"), "No online agent"),
            "disabled": (self.with_edited_resource(path, enabled=False), "No online agent"),
            "turned off": (self.with_edited_resource(path, fallback=None), "Nobody is alerted"),
            "offline": (
                self.after_calling(self.installation.agents["eu"].shut_down),
                "No online agent",
            ),
        }
        self.assert_faults_are_reported(
            "fallback", cases, lambda: self.send_test_notifications("pager")
        )

    def test_watchdog(self) -> None:
        self.start_control_plane({"watchdog.url": self.url})

        def with_watchdog_url(url: str) -> AbstractContextManager[None]:
            return self.after_calling(self.reload_config, {"watchdog.url": url})

        cases: dict[str, FaultCase] = {
            "new URL": (
                with_watchdog_url(f"http://{free_address(self.host)}/"),
                "not accepted a ping",
            ),
            "own URL": (with_watchdog_url(f"http://{self.api.address}/ready"), "its own outage"),
            "removed": (with_watchdog_url(""), "Nobody is alerted"),
        }
        self.assert_faults_are_reported(
            "fallback", cases, lambda: self.reload_config({"watchdog.url": self.url})
        )

    def test_regions(self) -> None:
        self.start_control_plane()
        # A WebSocket over loopback has no known address, so each region counts separately.
        websocket = {"link.transport": "websocket"}
        self.installation.enrol_agent("strict", {"egress.allow": [], **websocket}).start()
        self.installation.connect_agents(["eu", "us", "office"], websocket)
        self.api.call("PATCH", "regions/office", {"private": True})
        self.create_monitor("shop", regions=["eu", "us", "office"])
        # These monitors don't need three regions. `wiki` runs only in a private region, `retired`
        # is paused, and `job` is a heartbeat monitor.
        self.create_monitor("wiki", regions=["office"])
        self.create_monitor("retired", regions=["eu"], enabled=False)
        self.api.create("monitors", {"name": "job", "kind": "heartbeat", "target": "job"})

        def with_monitor(*regions: str, **fields: object) -> AbstractContextManager[None]:
            target = f"http://{self.target}/"
            return self.with_created_resource(
                "monitors", target=target, interval="1s", regions=regions, **fields
            )

        high_quorum = with_monitor("eu", "us", "office", "strict", policy={"quorum": 4})
        cases: dict[str, FaultCase] = {
            "one region": (with_monitor("eu"), "extra (has 1, needs 3)"),
            "blocked by policy": (with_monitor("*"), "extra (has 2, needs 3)"),
            "unreachable quorum": (high_quorum, "extra (has 3, needs 4)"),
            "no longer private": (
                self.with_edited_resource("regions/office", private=False),
                "wiki (has 1",
            ),
            "offline": (
                self.after_calling(self.installation.agents["us"].shut_down),
                "shop (has 2",
            ),
        }
        self.assert_faults_are_reported("regions", cases)

    def test_regions_on_one_host_count_as_one(self) -> None:
        self.start_control_plane()
        self.installation.connect_agents(["eu", "us"], {"link.transport": "quic"})
        self.installation.connect_agents(["ap"], {"link.transport": "websocket"})
        self.expect_problem("regions", "connect from the control plane's host: eu, us.")
        self.installation.connect_agents(["sa"], {"link.transport": "websocket"})
        self.expect_ready("regions")
        self.create_monitor("shop", regions=["eu", "us", "ap"])
        self.expect_problem("regions", "shop (has 2, needs 3)")
        self.create_monitor("blog", regions=["eu", "us", "ap", "sa"], policy={"quorum": 4})
        self.expect_problem("regions", "for: shop (has 2, needs 3).")

    def test_backup(self) -> None:
        self.start_control_plane(
            {"backup.passphrase": PASSPHRASE, "backup.dir": str(self.backup_dir)}
        )

        def latest_backup() -> Path:
            return max(self.backup_dir.glob("*.backup"))

        unwritable = {"backup.dir": str(self.control_plane.config)}
        cases: dict[str, FaultCase] = {
            "deleted": (self.after_calling(lambda: latest_backup().unlink()), "deleted"),
            "truncated": (
                self.after_calling(lambda: os.truncate(latest_backup(), 4096)),
                "changed",
            ),
            "unmounted": (
                self.after_calling(self.backup_dir.rename, self.directory / "gone"),
                "deleted",
            ),
            "failing": (self.after_calling(self.reload_config, unwritable), "failed"),
        }
        self.expect_ready("backup")
        self.assert_faults_are_reported("backup", cases, self.reload_config)

    def test_backup_on_postgres_replicas(self) -> None:
        database = self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]))
        self.start_control_plane({"database.url": database})
        passphrase_file = self.directory / "passphrase"
        passphrase_file.write_text(PASSPHRASE)
        manual = self.directory / "manual"
        self.control_plane.run("backup", manual, "--passphrase-file", passphrase_file)
        self.assert_faults_are_reported(
            "backup", {"deleted manual backup": (self.after_calling(manual.unlink), "deleted")}
        )

        # This replica writes its backups to a private mount. The other replica can't see those
        # backups.
        self.backup_dir.mkdir()
        replica = self.installation.new_control_plane(
            free_address(self.host),
            {
                "database.url": database,
                "backup.passphrase": PASSPHRASE,
                "backup.dir": str(self.backup_dir),
            },
        )
        mount = 'mount -t tmpfs none "$0" && exec "$@"'
        replica.prefix = ["unshare", "-rm", "sh", "-c", mount, str(self.backup_dir)]
        replica.start_and_wait()
        self.assert_faults_are_reported(
            "backup", {"lost replica": (self.after_calling(replica.shut_down), "cannot see")}
        )
