"""Tests the fallback alerts that an agent sends when it can't reach the control plane."""

import json
import time
from contextlib import ExitStack

import pytest

from harness.clock import format_timestamp, sleep, wait_for
from harness.programs import Agent

from .fallback_case import CHANNEL_SECRET, FallbackCase
from .routers import HOST, RouterChain, add_host_addresses, ip


def has_channel_secret_on_disk(agent: Agent) -> bool:
    try:
        return any(
            CHANNEL_SECRET.encode() in path.read_bytes()
            for path in agent.state_dir.rglob("*")
            if path.is_file()
        )
    except FileNotFoundError:
        # The agent replaced or deleted a file during the search.
        return has_channel_secret_on_disk(agent)


@pytest.mark.namespace
class Fallback(FallbackCase):
    host = HOST

    def setUp(self) -> None:
        add_host_addresses()
        self.network = RouterChain(self.enterContext(ExitStack()), 1, length=0).agent
        super().setUp()
        self.start_with_cli()
        self.agent = self.installation.connect_agent("remote", prefix=self.network.prefix)
        self.add_channels()

    @pytest.mark.slow
    def test_site_failure_is_reported_across_agent_restarts(self) -> None:
        self.api.create(
            "silences",
            {
                "matchers": {"monitors": ["silenced"]},
                "comment": "Deploy",
                "ends_at": format_timestamp(time.time() + 900),
            },
        )
        monitor_id = self.create_monitor("shop", timeout="5s", interval="5s")
        self.create_monitor("silenced")
        self.wait_for_fallback_coverage(2)

        with self.installation.control_plane_stopped(kill=True):
            down_at = time.time()
            self.failing |= {"shop", "silenced"}
            sleep(15)
            self.agent.stop(kill=True)
            self.agent.start()
            self.expect_alert(down_at, "1 of 1 monitor is failing from remote: shop (HTTP 500).")
            self.agent.shut_down()
        self.agent.start()
        self.expect_recovery_message()

        def incident_timelines_text() -> str:
            return str(
                [
                    self.api.timeline(incident["id"])
                    for incident in self.api.items("incidents", monitor=monitor_id)
                ]
            )

        wait_for(
            "the timeline",
            lambda: "remote sent a fallback message to pagerduty" in incident_timelines_text(),
        )
        self.wait_for_notification("shop")

    def test_credentials_only_reach_the_chosen_regions(self) -> None:
        other_agent = self.installation.connect_agent("other", {"egress.allow": []})
        self.wait_for_fallback_coverage(0)
        self.assertEqual(
            [has_channel_secret_on_disk(self.agent), has_channel_secret_on_disk(other_agent)],
            [True, False],
        )
        stdout = self.shell("hyperverge channels test pagerduty").stdout
        self.assertRegex(stdout, r"from remote \(.*\): received")

        actions = sorted(
            json.loads(request.body)["event_action"] for request in self.received["pagerduty"]
        )
        self.assertEqual(actions, ["resolve", "resolve", "trigger", "trigger"])

        self.shell("hyperverge export >all.yaml && hyperverge channels edit ntfy --no-fallback")
        self.shell(
            "hyperverge validate -f all.yaml && hyperverge apply -f all.yaml --source test --yes --adopt"
        )
        self.assertEqual(self.api.call("GET", "channels/ntfy")["fallback"]["regions"], ["remote"])

        self.shell("hyperverge channels edit webhook --fallback-region other")
        stdout = self.shell("hyperverge channels test webhook", code=8).stdout
        self.assertRegex(stdout, "from other .*egress policy")
        stdout = self.shell("hyperverge channels fallback").stdout
        self.assertRegex(stdout, "webhook +other .* failing")

        responses = [
            json.dumps(self.api.call("GET", path))
            for path in ("fallback", "channels", "audit-log", "agents")
        ]
        self.shell("hyperverge channels edit webhook --no-fallback")
        wait_for(
            "the credentials to be withdrawn", lambda: not has_channel_secret_on_disk(other_agent)
        )

        stderr = self.shell(f"hyperverge agents revoke {self.agent.id}").stderr
        self.assertIn("held this channel's credentials", stderr)
        wait_for(
            "the credentials to be deleted", lambda: not has_channel_secret_on_disk(self.agent)
        )
        self.assertNotIn(CHANNEL_SECRET, "".join(responses))
        for path in [*self.directory.glob("*.log"), *self.directory.glob("control-plane.db*")]:
            self.assertFalse(CHANNEL_SECRET.encode() in path.read_bytes(), path)

    @pytest.mark.campaign
    def test_restarts_and_blocked_udp_send_nothing(self) -> None:
        self.create_monitor("shop")
        self.wait_for_fallback_coverage(1)
        for kill in (False, True):
            with self.installation.control_plane_stopped(kill):
                sleep(15)
            self.expect_no_messages()
        ip("rule add ipproto udp blackhole", prefix=self.network.prefix)
        self.expect_no_messages()
        self.assertEqual(self.agent.status()["transport"], "websocket")

    @pytest.mark.campaign
    def test_ten_thousand_failures_are_one_message(self) -> None:
        targets = [f"http://127.1.{number % 200}.1:9/" for number in range(10_000)]
        monitors = [
            {"kind": "Monitor", "name": f"api-{number}", "target": url}
            for number, url in enumerate(targets)
        ]
        for start in range(0, len(monitors), 1_000):
            self.api.call(
                "POST", "apply", {"source": "test", "resources": monitors[start : start + 1_000]}
            )
        self.wait_for_fallback_coverage(len(monitors))

        # Wait for each monitor to fail twice at the default interval of 60 s.
        sleep(120)
        with self.installation.control_plane_stopped(kill=True):
            self.expect_alert(time.time(), "10000 of 10000 monitors are failing")
            sleep(30)
        self.expect_recovery_message()
