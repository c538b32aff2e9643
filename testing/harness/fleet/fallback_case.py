"""The base class for fallback alert tests.

An agent sends a fallback alert when it can't reach the control plane. The base class receives these
alerts with a signed webhook, and with mocks of Slack, ntfy and PagerDuty.
"""

import json
import time
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from standardwebhooks.webhooks import Webhook

from harness.clock import sleep, wait_for

from .case import IS_CAMPAIGN, TIMEOUT
from .shell import ShellCase

CHANNEL_KINDS = ("webhook", "slack", "ntfy", "pagerduty")
CHANNEL_SECRET = "planted7f3a9c1e"
# An agent sends a fallback alert after the control plane has been unreachable for this long.
FALLBACK_DELAY_SECONDS = 30
# Once a fallback alert is due, it must arrive within this time.
DELIVERY_MARGIN_SECONDS = 30
ALERT_TEXT = "[FALLBACK] remote has been unable to reach HyperVerge since"
RECOVERY_TEXT = "[FALLBACK] remote can reach HyperVerge again"


@dataclass
class Request:
    at: float
    headers: Mapping[str, str]
    body: str


class FallbackCase(ShellCase):
    """The base class for fallback alert tests.

    `received` holds the requests for each channel kind.
    """

    def add_channels(self) -> None:
        self.received: dict[str, list[Request]] = defaultdict(list)
        for kind in CHANNEL_KINDS:
            url = "http://" + self.installation.servers.listen(
                self.host, partial(self.record_request, kind), b'{"ok": true}'
            )
            config = {
                "webhook": {"url": f"{url}/?token={CHANNEL_SECRET}"},
                "slack": {"url": url, "token": CHANNEL_SECRET, "channel": "#ops"},
                "ntfy": {"url": f"{url}/topic", "token": CHANNEL_SECRET},
                "pagerduty": {"url": url, "routing_key": CHANNEL_SECRET},
            }[kind]
            fallback = {
                "regions": ["remote"],
                "after": f"{FALLBACK_DELAY_SECONDS}s",
                "all_monitors": True,
            }
            body = {
                "name": kind,
                "kind": kind,
                "config": config,
                "default": False,
                "fallback": fallback,
            }
            if secret := self.api.call("POST", "channels", body)["secret"]:
                self.verifier = Webhook(secret)

    async def record_request(self, kind: str, headers: Mapping[str, str], body: bytes) -> int:
        self.received[kind].append(Request(time.time(), headers, body.decode()))
        return 200

    def fallback_channels(self) -> Any:
        return self.api.call("GET", "fallback")["channels"]

    def wait_for_fallback_coverage(self, monitors: int, agents: int = 1) -> None:
        def is_covered(channel: Any) -> bool:
            counts = [agent["monitors"] for agent in channel["agents"] if agent["state"] == "ready"]
            return (len(counts), sum(counts)) == (agents, monitors)

        wait_for(
            "the agents to hold their plans", lambda: all(map(is_covered, self.fallback_channels()))
        )

    def wait_for_requests(self, count: int) -> None:
        wait_for(
            f"{count} requests per channel",
            lambda: all(len(self.received[kind]) >= count for kind in CHANNEL_KINDS),
        )
        self.assertEqual({len(self.received[kind]) for kind in CHANNEL_KINDS}, {count})

    def expect_alert(self, down_at: float, text: str) -> None:
        self.wait_for_requests(1)
        for kind in CHANNEL_KINDS:
            request = self.received[kind][0]
            print(
                f"{kind}: {len(request.body)} bytes, "
                f"{request.at - down_at - FALLBACK_DELAY_SECONDS:.1f} s after the delay",
                flush=True,
            )
            self.assertIn(ALERT_TEXT, request.body)
            self.assertIn(text, request.body)
            self.assertIn(CHANNEL_SECRET, f"{request.headers}{request.body}")
            self.assertGreater(request.at - down_at, FALLBACK_DELAY_SECONDS)
            self.assertLess(
                request.at - down_at,
                FALLBACK_DELAY_SECONDS + (DELIVERY_MARGIN_SECONDS if IS_CAMPAIGN else TIMEOUT),
            )

    def expect_recovery_message(self) -> None:
        self.wait_for_requests(2)
        events = [
            self.verifier.verify(request.body, dict(request.headers))
            for request in self.received["webhook"]
        ]
        self.assertEqual(
            [event["type"] for event in events], ["fallback.opened", "fallback.resolved"]
        )

        trigger, resolve = (json.loads(request.body) for request in self.received["pagerduty"])
        self.assertEqual(
            (resolve["event_action"], resolve["dedup_key"]), ("resolve", trigger["dedup_key"])
        )
        for kind in ("slack", "ntfy"):
            self.assertIn(RECOVERY_TEXT, self.received[kind][1].body)

    def expect_no_messages(self) -> None:
        sleep(FALLBACK_DELAY_SECONDS + DELIVERY_MARGIN_SECONDS)
        self.assertEqual([request for kind in CHANNEL_KINDS for request in self.received[kind]], [])
