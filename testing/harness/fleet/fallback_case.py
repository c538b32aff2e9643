"""A case with fallback channels: a signed webhook, and stand-ins for Slack, ntfy and PagerDuty."""

import json
import time
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from standardwebhooks.webhooks import Webhook

from harness.clock import sleep, wait_for

from .case import DEADLINE, IS_CAMPAIGN
from .shell import ShellCase

KINDS = ("webhook", "slack", "ntfy", "pagerduty")
PLANTED = "planted7f3a9c1e"
# The channels' delay, and how much later an alert may arrive, in seconds.
DELAY, MARGIN = 30, 30
DOWN, BACK = (
    "[FALLBACK] remote has been unable to reach HyperVerge since",
    "[FALLBACK] remote can reach HyperVerge again",
)


@dataclass
class Request:
    at: float
    headers: Mapping[str, str]
    body: str


class FallbackCase(ShellCase):
    """`received` holds the requests to each kind of channel."""

    def add_channels(self) -> None:
        self.received: dict[str, list[Request]] = defaultdict(list)
        for kind in KINDS:
            url = "http://" + self.site.servers.listen(
                self.host, partial(self.record, kind), b'{"ok": true}'
            )
            config = {
                "webhook": {"url": f"{url}/?token={PLANTED}"},
                "slack": {"url": url, "token": PLANTED, "channel": "#ops"},
                "ntfy": {"url": f"{url}/topic", "token": PLANTED},
                "pagerduty": {"url": url, "routing_key": PLANTED},
            }[kind]
            fallback = {"regions": ["remote"], "after": f"{DELAY}s", "all_monitors": True}
            body = {
                "name": kind,
                "kind": kind,
                "config": config,
                "default": False,
                "fallback": fallback,
            }
            if secret := self.api.call("POST", "channels", body)["secret"]:
                self.verifier = Webhook(secret)

    async def record(self, kind: str, headers: Mapping[str, str], body: bytes) -> int:
        self.received[kind].append(Request(time.time(), headers, body.decode()))
        return 200

    def status(self) -> Any:
        return self.api.call("GET", "fallback")["channels"]

    def wait_until_covered(self, monitors: int, agents: int = 1) -> None:
        def is_covered(channel: Any) -> bool:
            counts = [agent["monitors"] for agent in channel["agents"] if agent["state"] == "ready"]
            return (len(counts), sum(counts)) == (agents, monitors)

        wait_for(
            "the agents to hold their plans", lambda: all(map(is_covered, self.status())), DEADLINE
        )

    def wait_for_requests(self, count: int) -> None:
        wait_for(
            f"{count} requests per channel",
            lambda: all(len(self.received[kind]) >= count for kind in KINDS),
            DEADLINE,
        )
        self.assertEqual({len(self.received[kind]) for kind in KINDS}, {count})

    def expect_alert(self, down_at: float, text: str) -> None:
        self.wait_for_requests(1)
        for kind in KINDS:
            request = self.received[kind][0]
            print(
                f"{kind}: {len(request.body)} bytes, {request.at - down_at - DELAY:.1f} s after the delay",
                flush=True,
            )
            self.assertIn(DOWN, request.body)
            self.assertIn(text, request.body)
            self.assertIn(PLANTED, f"{request.headers}{request.body}")
            self.assertGreater(request.at - down_at, DELAY)
            self.assertLess(request.at - down_at, DELAY + (MARGIN if IS_CAMPAIGN else DEADLINE))

    def expect_closing_message(self) -> None:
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
            self.assertIn(BACK, self.received[kind][1].body)

    def expect_silence(self) -> None:
        sleep(DELAY + MARGIN)
        self.assertEqual([request for kind in KINDS for request in self.received[kind]], [])
