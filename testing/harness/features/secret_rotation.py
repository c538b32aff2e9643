"""Tests secret rotation in Vault, moto (an AWS mock) and the API, with 50 monitors per secret.

Exits with 1 if:

- a check fails or is missing
- a change through the API takes more than 10 s to reach the monitors
- sealing Vault doesn't cause exactly one warning and one recovery notification
- a path outside `[secrets] allow` is accepted
"""

import argparse
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path

from harness.clock import sleep, wait_for
from harness.installation import SHORT_WAITS, Installation
from harness.limits import SETTLE_TIMEOUT

from .secret_target import SecretProtectedTarget
from .vault_and_moto import Moto, Vault

SECRET_REFRESH_SECONDS = 2
MAX_ROTATION_SECONDS = 10
# Wait this long for a duplicate notification. A duplicate would arrive after five secret refreshes
# plus the alert grouping delay.
DUPLICATE_WAIT_SECONDS = 10 * SECRET_REFRESH_SECONDS
CONTROL_PLANE_SETTINGS = {
    "secrets.allow": ["vault:secret/data/monitoring/", "aws:monitoring/"],
    "secrets.refresh": f"{SECRET_REFRESH_SECONDS}s",
}


def check_sources_rejected(installation: Installation, sources: list[str]) -> None:
    for source in sources:
        secret = {"name": "other", "hosts": ["shop.example"], "source": source}
        status, text = installation.api.raw_request("POST", "/api/v1/secrets", secret)
        assert 400 <= status < 500 and b"[secrets] allow" in text, (source, status, text)
        print(f"{source}: refused with {status}")


def rotate_in_secret_manager(installation: Installation, name: str, manager: Vault | Moto) -> None:
    target = SecretProtectedTarget(installation, name)
    path = f"monitoring/{name}"
    target.start_monitors({"source": manager.write(path, target.old_value)})
    delay = target.rotate(lambda value: manager.write(path, value))
    print(
        f"{name}: the last monitor sent the new value after {delay:.1f} s; {target.stop_monitors()}"
    )


def rotate_through_api(installation: Installation, name: str) -> None:
    target = SecretProtectedTarget(installation, name)
    target.start_monitors({"value": target.old_value})
    delay = target.rotate(
        lambda value: installation.api.call("PATCH", f"secrets/{name}", {"value": value})
    )
    print(
        f"{name}: the last monitor sent the new value after {delay:.1f} s; {target.stop_monitors()}"
    )
    assert delay <= MAX_ROTATION_SECONDS, "the change took too long"


def measure_notification_delay(
    installation: Installation, trigger: Callable[[], None], expected: str
) -> float:
    """Calls `trigger`, which must cause exactly one notification. Returns its delay in seconds."""
    start = time.time()
    count_before = len(installation.notifications)
    trigger()
    wait_for(expected, lambda: len(installation.notifications) > count_before, SETTLE_TIMEOUT)
    sleep(DUPLICATE_WAIT_SECONDS)

    new_notifications = list(installation.notifications.values())[count_before:]
    [incident] = installation.api.items("incidents", subject="secret")
    assert [(notification.type, notification.incident) for notification in new_notifications] == [
        (expected, incident["id"])
    ], new_notifications
    assert incident["severity"] == "warning", incident
    print(f"{expected}: {new_notifications[0].summary}")
    return new_notifications[0].arrived_at - start


def check_sealed_vault(installation: Installation, vault: Vault) -> None:
    target = SecretProtectedTarget(installation, "sealed")
    target.start_monitors({"source": vault.write("monitoring/sealed", target.old_value)})
    warning_delay = measure_notification_delay(installation, vault.seal, "incident.opened")
    recovery_delay = measure_notification_delay(installation, vault.unseal, "incident.resolved")
    print(
        f"sealed: a warning after {warning_delay:.1f} s, "
        f"a recovery after {recovery_delay:.1f} s; {target.stop_monitors()}"
    )


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.features.secret_rotation", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the directory that contains the control plane and the agent"
    )
    parser.add_argument(
        "--released",
        type=Path,
        help="the directory that contains a released agent, which is tested too",
    )

    options = parser.parse_args()
    with ExitStack() as stack:
        directory = Path(
            stack.enter_context(tempfile.TemporaryDirectory(prefix="hyperverge-secrets-"))
        )
        vault = stack.enter_context(closing(Vault(directory)))
        moto = stack.enter_context(closing(Moto(directory)))
        vault.wait_until_ready()
        moto.wait_until_ready()

        database = directory / "named-by-vault.db"
        database_source = vault.write("control-plane", f"sqlite://{database}")
        settings = {
            **SHORT_WAITS,
            **CONTROL_PLANE_SETTINGS,
            **vault.settings(),
            **moto.settings(),
            "database.url": "{{" + database_source + "}}",
        }
        installation = stack.enter_context(
            closing(Installation(options.programs, directory, settings))
        )
        installation.open()
        assert database.exists(), "the control plane uses another database"
        print("the control plane has started with database.url from Vault")

        disallowed_sources = [
            database_source,
            vault.write("monitoring-other", "made-up"),
            moto.write("billing/key", "made-up"),
        ]
        check_sources_rejected(installation, disallowed_sources)
        installation.connect_agent("east")
        rotate_in_secret_manager(installation, "vault", vault)
        rotate_in_secret_manager(installation, "moto", moto)
        rotate_through_api(installation, "api")
        check_sealed_vault(installation, vault)

        if options.released:
            installation.revoke(installation.agents["east"])
            installation.agents.pop("east").stop(kill=True)
            installation.bin_dir = options.released.resolve()
            installation.connect_agent("west")
            rotate_through_api(installation, "released-agent")
    return 0


sys.exit(main())
