"""Checks that a firewall's challenge causes one prompt alert, and neither uptime nor downtime."""

import threading

from harness.clock import wait_for
from harness.limits import SETTLE_TIMEOUT

from .world import World, response

# The monitors become `unknown` at different times.
CHECK_INTERVALS = ("1s", "2s", "5s")


def check_alert(world: World) -> None:
    api, notifications = world.installation.api, world.installation.notifications
    is_challenging = threading.Event()
    challenge = response(202, "x-amzn-waf-action: challenge")
    url = world.site(lambda _: challenge if is_challenging.is_set() else response())
    for interval in CHECK_INTERVALS:
        monitor = {"name": f"api-{interval}", "target": url + interval, "interval": interval}
        api.create("monitors", {**monitor, "notify": ["hook"]})

    def verdicts() -> set[str]:
        return {monitor["state"]["verdict"] for monitor in api.items("monitors")}

    def is_reported() -> bool:
        groups = [incident.get("group") for incident in api.items("incidents")]
        return bool(notifications) and len(groups) == len(CHECK_INTERVALS) and all(groups)

    wait_for("the first checks", lambda: verdicts() == {"up"}, SETTLE_TIMEOUT)
    is_challenging.set()
    wait_for("the alert", is_reported, SETTLE_TIMEOUT)
    assert verdicts() == {"unknown"}, verdicts()
    is_challenging.clear()

    def summaries(kind: str) -> list[str]:
        return [one.summary for one in list(notifications.values()) if one.type == kind]

    wait_for("the recovery", lambda: summaries("incident.resolved"), SETTLE_TIMEOUT)
    print(*(f"{one.type}: {one.summary}" for one in list(notifications.values())), sep="\n")
    opened = summaries("incident.opened")
    assert len(opened) == 1 and "cannot be checked (AWS WAF" in opened[0], opened

    # Confirmation checks spare a monitor the wait for its next scheduled ones.
    url = world.site(response(403, "cf-mitigated: challenge")).replace("http://www.shop", "ws://ws")
    monitor = {"name": "hourly", "kind": "websocket", "target": url, "interval": "1h"}
    api.create("monitors", {**monitor, "notify": ["hook"]})
    wait_for("the next alert", lambda: "Cloudflare" in summaries("incident.opened")[-1])
