"""Installs the signed packages of `make release` in Debian roots of their own, once with apt and once with rpm.

    scripts/package-check [RELEASED]      as root, after `make release KEY=…`

The packages' users run the packages' programs with the packages' configuration, changed as an operator would. RELEASED is a
folder with packages of the latest release: then these are installed first, and upgraded while the agent has no control plane.
"""

import contextlib
import os
import pathlib
import shutil
import sys

from apt_and_rpm import RELEASE, Apt, Manager, Rpm
from emulated import check_arm64
from goals import check_exposure, check_sizes, check_starts
from product import CONFIG, OWNER, USERS, Product
from provider import check_provider
from root import FOLDER, Root, fail, say
from small_hosts import check_small_hosts

STATE = {"control-plane": "var/lib/hyperverge", "agent": "var/lib/hyperverge-agent"}
BACKUPS = "var/lib/hyperverge/backups/*.backup"
PROGRAM = "/usr/bin/hyperverge-control-plane"
SPOOLED_BATCHES = 5
SPOOLED_SECONDS = 60
IS_OPTIMISED = os.environ.get("HYPERVERGE_PACKAGE_PROFILE") != "dev"


def check_owners(root: Root) -> None:
    for name, user in USERS.items():
        owner = root.run("stat", "--format", "%U:%G %a", f"/{STATE[name]}")
        if owner != f"{user}:{user} 700":
            fail(f"/{STATE[name]} is {owner}")


def upgrade(product: Product, manager: Manager) -> None:
    product.stop("control-plane")
    product.wait("the agent keeps results", SPOOLED_SECONDS, lambda: product.spooled() >= SPOOLED_BATCHES)
    manager.install()
    product.start_control_plane()
    before = max(product.slots())
    product.wait("new results come", SPOOLED_SECONDS, lambda: product.spooled() == 0 and max(product.slots()) > before)
    slots = sorted(set(product.slots()))
    missing = set(range(slots[0], slots[-1])) - set(slots)
    if missing:
        fail(f"of {len(slots)} checks {len(missing)} are missing after the upgrade")
    say(f"upgraded from the latest release: all of {len(slots)} checks are stored")
    # The service would restart it.
    product.stop("agent")
    product.start("agent", "run")
    after = max(product.slots())
    product.wait("the new agent reports", SPOOLED_SECONDS, lambda: max(product.slots()) > after)


def is_backed_up(product: Product) -> bool:
    return any(product.target_url.encode() in file.read_bytes() for file in product.root.path.glob(BACKUPS))


def restore_elsewhere(product: Product) -> None:
    """Restores the latest backup in another root, with only the passphrase that the owner is shown."""
    passphrase = product.call("POST", "/api/v1/backups/passphrase")["passphrase"]
    other = Root.make(FOLDER / "other-host")
    Apt(other).install()
    shutil.copy(max(product.root.path.glob(BACKUPS)), other.path / "root/backup")
    (other.path / "root/passphrase").write_text(passphrase)
    other.run(PROGRAM, "restore", *CONFIG["control-plane"], "--passphrase-file", "/root/passphrase", "/root/backup")

    logs = FOLDER / "other-host-logs"
    logs.mkdir(exist_ok=True)
    with contextlib.closing(Product(other, logs)) as restored:
        restored.configure()
        restored.start_control_plane()
        restored.token = restored.call("POST", "/auth/login", OWNER)["access_token"]
        restored.call("GET", f"/api/v1/monitors/{product.monitor}")
    say("the backup restores the owner and the monitor on another host")


def remove(root: Root, manager: Manager) -> None:
    manager.remove()
    for folder in STATE.values():
        if not any((root.path / folder).iterdir()):
            fail(f"a removal took the state in /{folder}")
    if left := list((root.path / "usr/bin").glob("hyperverge*")):
        fail(f"a removal left {left}")
    backups = set(root.path.glob(BACKUPS))
    if not manager.purge():
        return
    folders = [root.path / path for path in [*STATE.values(), "etc/hyperverge"]]
    left = {path for folder in folders for path in folder.rglob("*") if not path.is_dir()}
    if left != backups:
        fail(f"a purge must leave exactly {backups}, but left {left}")


def check(kind: type[Apt] | type[Rpm], released: pathlib.Path | None) -> None:
    name = kind.__name__.lower()
    say(f"==== {name}")
    root = Root.make(FOLDER / name)
    logs = FOLDER / f"{name}-logs"
    logs.mkdir(exist_ok=True)
    manager = kind(root)
    if released:
        manager.install_released(released)
    else:
        manager.install()
    check_owners(root)
    with contextlib.closing(Product(root, logs)) as product:
        product.configure()
        product.start_control_plane()
        product.watch()
        if released:
            upgrade(product, manager)
            check_owners(root)
        product.wait("the monitor is backed up", SPOOLED_SECONDS, lambda: is_backed_up(product))
        if kind is Apt:
            restore_elsewhere(product)
            check_provider(product)
        check_exposure(root)
        if IS_OPTIMISED:
            check_starts(product)
        product.stop("agent")
        product.stop("control-plane")
    remove(root, manager)
    say(f"{name}: installed, {'upgraded, ' if released else ''}removed; the state stays until it is purged, and the backups even then")


def main() -> None:
    if os.geteuid() != 0:
        fail("needs root, for chroot")
    if not RELEASE.exists():
        fail(f"there is no {RELEASE}: run `make release KEY=…` first")
    released = pathlib.Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else None
    for kind in (Apt, Rpm):
        check(kind, released)
    if IS_OPTIMISED:
        check_sizes()
        check_arm64()
    check_small_hosts()


main()
