"""Breaks each readiness item, and checks that it stops being ready until it is repaired.

Certificates and ages are covered by unit tests, and the agent items by `test_agent_fleet.py`.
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

# A fault, which lasts for its `with` block, and the text that the item's summary must then contain.
Case = tuple[AbstractContextManager[None], str]

PASSPHRASE = "a passphrase that is long enough"


class Readiness(FleetCase):
    def setUp(self) -> None:
        super().setUp()
        self.receiver_status = 200
        self.url = f"http://{self.installation.servers.listen(self.host, self.receive)}/"
        self.backup_dir = self.directory / "backups"

    async def receive(self, _headers: Mapping[str, str], _body: bytes) -> int:
        return self.receiver_status

    def item(self, item_id: str) -> Any:
        items = self.api.call("GET", "readiness")["items"]
        return next(item for item in items if item["id"] == item_id)

    def expect_ready(self, item_id: str) -> None:
        wait_for(f"{item_id} to be ready", lambda: self.item(item_id)["ready"])

    def expect_problem(self, item_id: str, text: str) -> None:
        def is_reported() -> bool:
            item = self.item(item_id)
            return not item["ready"] and text in item["summary"]

        wait_for(f"{item_id} to report {text!r}", is_reported)

    def check(
        self, item_id: str, cases: Mapping[str, Case], repair: Callable[[], None] = lambda: None
    ) -> None:
        for name, (fault, text) in cases.items():
            print(f"{item_id}: {name}")
            if not self.item(item_id)["ready"]:
                repair()
            self.expect_ready(item_id)
            with fault:
                self.expect_problem(item_id, text)

    def reload(self, settings: Config | None = None) -> None:
        self.control_plane.configure(settings or {})
        os.kill(self.control_plane.pid, signal.SIGHUP)

    def add_webhook(self, name: str, **fields: object) -> None:
        channel = {"name": name, "kind": "webhook", "default": False, "config": {"url": self.url}}
        self.api.create("channels", channel | fields)

    def send_tests(self, *channels: str) -> None:
        for channel in channels:
            self.api.call("POST", f"channels/{channel}/test")

    @contextmanager
    def after(self, action: Callable[..., object], *arguments: object) -> Iterator[None]:
        action(*arguments)
        yield

    @contextmanager
    def created(self, collection: str, **fields: object) -> Iterator[None]:
        resource_id = self.api.create(collection, {"name": "extra", **fields})
        yield
        self.api.call("DELETE", f"{collection}/{resource_id}")

    @contextmanager
    def edited(self, path: str, **fields: object) -> Iterator[None]:
        original = self.api.call("GET", path)
        self.api.call("PATCH", path, fields)
        yield
        self.api.call("PATCH", path, {key: original.get(key) for key in fields})

    @contextmanager
    def rejected_test(self, channel: str) -> Iterator[None]:
        self.receiver_status = 403
        self.send_tests(channel)
        yield
        self.receiver_status = 200

    def add_pager(self, **fields: object) -> dict[str, AbstractContextManager[None]]:
        """Creates the channel `pager`, and returns the changes after which it needs a new test."""
        call = self.api.call
        call("POST", "secrets", {"name": "URL", "value": self.url, "hosts": [self.host]})
        self.add_webhook("pager", config={"url": "{{secret.URL}}"}, **fields)
        path = "channels/pager"
        return {
            "new named secret": self.after(call, "PATCH", "secrets/URL", {"value": f"{self.url}a"}),
            "new URL": self.after(call, "PATCH", path, {"config": {"url": f"{self.url}b"}}),
            "new signing secret": self.after(call, "POST", f"{path}/rotate-secret"),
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
        # No alert reaches the untested channel through these.
        self.create_monitor("retired", notify=["spare"], enabled=False)
        unused = {"name": "unused", "match": {"labels": {"app": "none"}}, "channels": ["spare"]}
        self.api.create("routes", unused)

        def route(**fields: object) -> AbstractContextManager[None]:
            return self.created("routes", **{"channels": ["spare"], **fields})

        night = [{"from": "03:00", "until": "03:01", "time_zone": "UTC"}]
        escalation = [{"after": "5m", "channels": ["spare"]}]
        job = self.created("monitors", kind="heartbeat", target="job", notify=["spare"])
        slo = self.created("objectives", monitors=["shop"], target=99.9, notify=["spare"])
        second_default = self.edited("channels/spare", default=True)
        new_token = self.edited("channels/phone", config=ntfy | {"token": "tk_second"})
        cases: dict[str, Case] = {
            **{name: (change, "for: shop.") for name, change in changes.items()},
            "new token": (new_token, "phone is untested"),
            "rejected test": (self.rejected_test("pager"), "for: shop."),
            "no default": (self.edited("channels/hook", default=False), "itself, blog."),
            "disabled default": (self.edited("channels/hook", enabled=False), "hook is disabled"),
            "untested second default": (second_default, "itself, blog."),
            "untested channel": (self.edited("monitors/shop", notify=["spare"]), "for: shop."),
            "disabled channel": (self.edited("monitors/shop", notify=["paused"]), "for: shop."),
            "resumed monitor": (self.edited("monitors/retired", enabled=True), "for: retired."),
            "heartbeat": (job, "for: extra."),
            "SLO": (slo, "SLO extra"),
            "route": (route(), "for: blog, shop."),
            "route to a disabled channel": (route(channels=["paused"]), "paused is disabled"),
            "night route": (route(hours=night), "blog"),
            "warning route": (route(match={"severity": ["warning"]}), "blog"),
            "agent route": (route(match={"subject": ["agent"]}), "for: route extra."),
            "escalation": (route(channels=["hook"], escalate=escalation), "blog"),
            "new sender": (self.after(self.reload, {"mail.from": "b@example.com"}), "Channel mail"),
            "stricter egress": (self.after(self.reload, {"egress.allow": []}), "hook is untested"),
        }
        self.check("channel", cases, lambda: self.send_tests("hook", "pager", "mail", "phone"))

    def test_muted_monitors(self) -> None:
        self.start_control_plane()
        self.create_monitor("shop")
        self.create_monitor("blog")

        def window(monitor: str, hours: int) -> AbstractContextManager[None]:
            now = datetime.now(UTC)
            return self.created(
                "maintenance-windows",
                matchers={"monitors": [monitor]},
                starts_at=now.isoformat(),
                ends_at=(now + timedelta(hours=hours)).isoformat(),
            )

        with window("shop", 1):
            self.assertNotIn("muted_monitors", str(self.api.call("GET", "readiness")))
        with window("shop", 48):
            self.expect_problem("muted_monitors", "for: shop.")
        with window("*", 1):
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
        cases: dict[str, Case] = {
            **{name: (change, untested) for name, change in changes.items()},
            "blocked by policy": (self.edited(path, fallback={"regions": ["strict"]}), untested),
            "rejected test": (self.rejected_test("pager"), "No online agent"),
            "disabled": (self.edited(path, enabled=False), "No online agent"),
            "turned off": (self.edited(path, fallback=None), "Nobody is alerted"),
            "offline": (self.after(self.installation.agents["eu"].shut_down), "No online agent"),
        }
        self.check("fallback", cases, lambda: self.send_tests("pager"))

    def test_watchdog(self) -> None:
        self.start_control_plane({"watchdog.url": self.url})

        def moved_to(url: str) -> AbstractContextManager[None]:
            return self.after(self.reload, {"watchdog.url": url})

        cases: dict[str, Case] = {
            "new URL": (moved_to(f"http://{free_address(self.host)}/"), "not accepted a ping"),
            "own URL": (moved_to(f"http://{self.api.address}/ready"), "its own outage"),
            "removed": (moved_to(""), "Nobody is alerted"),
        }
        self.check("fallback", cases, lambda: self.reload({"watchdog.url": self.url}))

    def test_regions(self) -> None:
        self.start_control_plane()
        self.installation.enrol_agent("strict", {"egress.allow": []}).start()
        self.installation.connect_agents(["eu", "us", "office"])
        self.api.call("PATCH", "regions/office", {"private": True})
        self.create_monitor("shop", regions=["eu", "us", "office"])
        # These monitors don't need three regions.
        self.create_monitor("wiki", regions=["office"])
        self.create_monitor("retired", regions=["eu"], enabled=False)
        self.api.create("monitors", {"name": "job", "kind": "heartbeat", "target": "job"})

        def monitor(*regions: str, **fields: object) -> AbstractContextManager[None]:
            target = f"http://{self.target}/"
            return self.created("monitors", target=target, interval="1s", regions=regions, **fields)

        high_quorum = monitor("eu", "us", "office", "strict", policy={"quorum": 4})
        cases: dict[str, Case] = {
            "one region": (monitor("eu"), "extra (has 1, needs 3)"),
            "blocked by policy": (monitor("*"), "extra (has 2, needs 3)"),
            "unreachable quorum": (high_quorum, "extra (has 3, needs 4)"),
            "no longer private": (self.edited("regions/office", private=False), "wiki (has 1"),
            "offline": (self.after(self.installation.agents["us"].shut_down), "shop (has 2"),
        }
        self.check("regions", cases)

    def test_backup(self) -> None:
        self.start_control_plane(
            {"backup.passphrase": PASSPHRASE, "backup.dir": str(self.backup_dir)}
        )

        def latest() -> Path:
            return max(self.backup_dir.glob("*.backup"))

        unwritable = {"backup.dir": str(self.control_plane.config)}
        cases: dict[str, Case] = {
            "deleted": (self.after(lambda: latest().unlink()), "deleted"),
            "truncated": (self.after(lambda: os.truncate(latest(), 4096)), "changed"),
            "unmounted": (self.after(self.backup_dir.rename, self.directory / "gone"), "deleted"),
            "failing": (self.after(self.reload, unwritable), "failed"),
        }
        self.expect_ready("backup")
        self.check("backup", cases, self.reload)

    def test_backup_on_postgres_replicas(self) -> None:
        database = self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]))
        self.start_control_plane({"database.url": database})
        passphrase_file = self.directory / "passphrase"
        passphrase_file.write_text(PASSPHRASE)
        manual = self.directory / "manual"
        self.control_plane.run("backup", manual, "--passphrase-file", passphrase_file)
        self.check("backup", {"deleted manual backup": (self.after(manual.unlink), "deleted")})

        # Only the replica can see its own mount.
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
        self.check("backup", {"lost replica": (self.after(replica.shut_down), "cannot see")})
