"""Named secrets change under 50 monitors each: in a real Vault, in moto, and through the API.

The exit code is 1 if a check fails or is missing, if a change through the API takes more than 10 s, if a sealed Vault
gives other notifications than one warning and one all-clear, or if a path outside `[secrets] allow` is accepted.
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
from harness.limits import SETTLE_DEADLINE

from .secret_target import SecretTarget
from .vault_and_moto import Moto, Vault

REFRESH = 2
CHANGE_DEADLINE = 10
# Long enough for a second notification, which takes five refreshes and the wait for a group.
REPEAT_WAIT = 10 * REFRESH
SETTINGS = {
    "secrets.allow": ["vault:secret/data/monitoring/", "aws:monitoring/"],
    "secrets.refresh": f"{REFRESH}s",
}


def refuse_other_paths(installation: Installation, sources: list[str]) -> None:
    for source in sources:
        secret = {"name": "other", "hosts": ["shop.example"], "source": source}
        status, text = installation.api.exchange("POST", "/api/v1/secrets", secret)
        assert 400 <= status < 500 and b"[secrets] allow" in text, (source, status, text)
        print(f"{source}: refused with {status}")


def rotate_in_manager(installation: Installation, name: str, manager: Vault | Moto) -> None:
    target, path = SecretTarget(installation, name), f"monitoring/{name}"
    target.start_monitors({"source": manager.write(path, target.old_value)})
    delay = target.rotate(lambda value: manager.write(path, value))
    print(
        f"{name}: the last monitor sent the new value after {delay:.1f} s; {target.stop_monitors()}"
    )


def rotate_through_api(installation: Installation, name: str) -> None:
    target = SecretTarget(installation, name)
    target.start_monitors({"value": target.old_value})
    delay = target.rotate(
        lambda value: installation.api.call("PATCH", f"secrets/{name}", {"value": value})
    )
    print(
        f"{name}: the last monitor sent the new value after {delay:.1f} s; {target.stop_monitors()}"
    )
    assert delay <= CHANGE_DEADLINE, "the change took too long"


def time_notification(
    installation: Installation, cause: Callable[[], None], expected: str
) -> float:
    """Returns the time from `cause` to its notification, which must be the only one."""
    start, earlier = time.time(), len(installation.notifications)
    cause()
    wait_for(expected, lambda: len(installation.notifications) > earlier, SETTLE_DEADLINE)
    sleep(REPEAT_WAIT)
    arrived = list(installation.notifications.values())[earlier:]
    [incident] = installation.api.items("incidents", subject="secret")
    assert [(one.type, one.incident) for one in arrived] == [(expected, incident["id"])], arrived
    assert incident["severity"] == "warning", incident
    print(f"{expected}: {arrived[0].summary}")
    return arrived[0].arrived_at - start


def seal_vault(installation: Installation, vault: Vault) -> None:
    target = SecretTarget(installation, "sealed")
    target.start_monitors({"source": vault.write("monitoring/sealed", target.old_value)})
    warning = time_notification(installation, vault.seal, "incident.opened")
    all_clear = time_notification(installation, vault.unseal, "incident.resolved")
    print(
        f"sealed: a warning after {warning:.1f} s, an all-clear after {all_clear:.1f} s; {target.stop_monitors()}"
    )


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.features.secret_rotation", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the folder with the control plane and the agent"
    )
    parser.add_argument(
        "--released", type=Path, help="the folder with a released agent, which is tested too"
    )
    options = parser.parse_args()
    with ExitStack() as stack:
        folder = Path(
            stack.enter_context(tempfile.TemporaryDirectory(prefix="hyperverge-secrets-"))
        )
        vault, moto = (
            stack.enter_context(closing(Vault(folder))),
            stack.enter_context(closing(Moto(folder))),
        )
        vault.wait_until_ready()
        moto.wait_until_ready()

        database = folder / "named-by-vault.db"
        database_source = vault.write("control-plane", f"sqlite://{database}")
        settings = {
            **SHORT_WAITS,
            **SETTINGS,
            **vault.settings(),
            **moto.settings(),
            "database.url": "{{" + database_source + "}}",
        }
        installation = stack.enter_context(
            closing(Installation(options.programs, folder, settings))
        )
        installation.open()
        assert database.exists(), "the control plane uses another database"
        print("the control plane has started with database.url from Vault")

        outside = [
            database_source,
            vault.write("monitoring-other", "made-up"),
            moto.write("billing/key", "made-up"),
        ]
        refuse_other_paths(installation, outside)
        installation.connect_agent("east")
        rotate_in_manager(installation, "vault", vault)
        rotate_in_manager(installation, "moto", moto)
        rotate_through_api(installation, "api")
        seal_vault(installation, vault)
        if options.released:
            installation.revoke(installation.agents["east"])
            installation.agents.pop("east").stop(kill=True)
            installation.programs = options.released.resolve()
            installation.connect_agent("west")
            rotate_through_api(installation, "released-agent")
    return 0


sys.exit(main())
