"""Runs 200 monitors against a real OAuth 2 provider whose tokens expire after a minute.

Exits with 1 if a check fails or is missing, or if the agent requests over two tokens per minute.
"""

import argparse
import sys
from pathlib import Path

from harness.addresses import free_address
from harness.api import Api
from harness.clock import sleep, wait_for
from harness.installation import Installation, new_installation
from harness.limits import START_TIMEOUT

MONITOR_COUNT = 200
CHECK_INTERVAL_SECONDS = 10
# Contains characters that must be URL-encoded in the Authorization header.
CLIENT_SECRET = "made up: 100% + more"


def run_scenario(installation: Installation, provider: Api, minutes: int) -> None:
    api = installation.api
    origin = f"http://{provider.address}"
    oauth_client = {
        "token_url": f"{origin}/token",
        "client_id": "monitor",
        "client_secret": CLIENT_SECRET,
        "scopes": ["orders.read"],
    }
    common_fields = {
        "kind": "Monitor",
        "interval": f"{CHECK_INTERVAL_SECONDS}s",
        "http": {"auth": {"oauth2": oauth_client}},
    }
    resources = [
        {**common_fields, "name": f"order-{index}", "target": f"{origin}/orders/{index}"}
        for index in range(MONITOR_COUNT)
    ]
    api.call("POST", "apply", {"source": "orders", "resources": resources})
    sleep(60 * minutes)

    api.log_in()
    results = [
        result
        for monitor in api.items("monitors")
        for result in api.items(f"monitors/{monitor['id']}/results")
    ]
    failure_messages = [result["message"] for result in results if result["outcome"] != "ok"]
    log = provider.call("GET", "/log")
    request_times = log["token_requests"]
    peak_per_minute = max(
        sum(start <= time < start + 60 for time in request_times) for start in request_times
    )
    print(
        f"{len(results)} checks, {len(failure_messages)} failed; the API refused {log['refused']} requests"
    )
    print(f"{len(request_times)} token requests, at most {peak_per_minute} in a minute")
    assert not failure_messages, failure_messages[:5]
    assert len(results) >= MONITOR_COUNT * (60 * minutes // CHECK_INTERVAL_SECONDS - 2), (
        "checks are missing"
    )
    assert peak_per_minute <= 2, "too many token requests"


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.features.provider", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the directory that contains the control plane and the agent"
    )
    parser.add_argument("--minutes", type=int, default=10)

    options = parser.parse_args()
    with new_installation(options.programs) as installation:
        provider = Api(free_address(next(installation.target_hosts)))
        installation.spawn(
            ["node", Path(__file__).with_suffix(".mjs"), provider.address, CLIENT_SECRET],
            "provider.log",
        )
        wait_for("the provider", lambda: provider.responds_ok("/log"), START_TIMEOUT)
        installation.connect_agent("east")
        run_scenario(installation, provider, options.minutes)
    return 0


sys.exit(main())
