"""One agent checks 200 monitors behind a real OAuth 2 provider, whose tokens live a minute.

The exit code is 1 if a check fails or is missing, or if the agent asks for more than two tokens in a minute.
"""

import argparse
import sys
from pathlib import Path

from harness.addresses import free_address
from harness.api import Api
from harness.clock import sleep, wait_for
from harness.installation import Installation, new_installation
from harness.limits import START_DEADLINE

MONITORS = 200
INTERVAL = 10
# These characters must be encoded in the header.
SECRET = "made up: 100% + more"


def play(installation: Installation, provider: Api, minutes: int) -> None:
    api, origin = installation.api, f"http://{provider.address}"
    client = {
        "token_url": f"{origin}/token",
        "client_id": "monitor",
        "client_secret": SECRET,
        "scopes": ["orders.read"],
    }
    shared = {"kind": "Monitor", "interval": f"{INTERVAL}s", "http": {"auth": {"oauth2": client}}}
    resources = [
        {**shared, "name": f"order-{n}", "target": f"{origin}/orders/{n}"} for n in range(MONITORS)
    ]
    api.call("POST", "apply", {"source": "orders", "resources": resources})
    sleep(60 * minutes)

    api.log_in()
    results = [
        result
        for one in api.items("monitors")
        for result in api.items(f"monitors/{one['id']}/results")
    ]
    failed = [result["message"] for result in results if result["outcome"] != "ok"]
    log = provider.call("GET", "/log")
    times = log["token_requests"]
    most = max(sum(start <= time < start + 60 for time in times) for start in times)
    print(f"{len(results)} checks, {len(failed)} failed; the API refused {log['refused']} requests")
    print(f"{len(times)} token requests, at most {most} in a minute")
    assert not failed, failed[:5]
    assert len(results) >= MONITORS * (60 * minutes // INTERVAL - 2), "checks are missing"
    assert most <= 2, "too many token requests"


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.features.provider", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the folder with the control plane and the agent"
    )
    parser.add_argument("--minutes", type=int, default=10)
    options = parser.parse_args()
    with new_installation(options.programs) as installation:
        provider = Api(free_address(next(installation.target_hosts)))
        installation.spawn(
            ["node", Path(__file__).with_suffix(".mjs"), provider.address, SECRET], "provider.log"
        )
        wait_for("the provider", lambda: provider.accepts("/log"), START_DEADLINE)
        installation.connect_agent("east")
        play(installation, provider, options.minutes)
    return 0


sys.exit(main())
