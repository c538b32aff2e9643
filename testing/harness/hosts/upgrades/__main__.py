"""Tests agent upgrades and rollbacks on fresh hosts, for `make campaign NAME=agent-upgrades`.

Usage: `python3 -m harness.hosts.upgrades RELEASED_SOURCE RELEASED_BIN_DIR [PART…]`
"""

import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

from harness.clock import HarnessError
from harness.hosts.host import ensure_image

from . import playbook, single_host
from .packages import Packages
from .site import BIN_DIR

CHECKS_BY_NAME: dict[str, Callable[[Packages], None]] = {
    "ansible": playbook.check,
    "deb": partial(single_host.check, "deb"),
    "rpm": partial(single_host.check, "rpm"),
}

released_source, released_bin_dir, *part_names = sys.argv[1:]
packages = Packages(Path(released_source), Path(released_bin_dir), BIN_DIR)
ensure_image()
try:
    for name in part_names or CHECKS_BY_NAME:
        CHECKS_BY_NAME[name](packages)
except HarnessError as error:
    sys.exit(f"agent-upgrades: FAILED: {error}")
