"""Compares our checks with real clients. Run it in new user, network and mount namespaces."""

import argparse
import sys
from pathlib import Path

from harness.installation import new_installation

from .challenge import check_alert
from .memory import measure
from .restart import check_restart
from .verdicts import compare
from .world import World, enter_namespace


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m harness.agreement", description=__doc__)
    parser.add_argument(
        "programs", type=Path, help="the directory that contains the control plane and the agent"
    )
    parser.add_argument("part", choices=["quick", "verdicts", "challenge", "restart", "memory"])
    arguments = parser.parse_args()

    enter_namespace()
    with new_installation(arguments.programs) as installation:
        world = World(installation)
        settings = {"tls.ca_file": world.root_file, "egress.allow": []}
        agent = installation.connect_agent("east", settings)
        if arguments.part == "challenge":
            check_alert(world)
            return 0
        if arguments.part == "restart":
            check_restart(world, agent)
            return 0
        if arguments.part == "memory":
            return 0 if measure(world, agent) else 1
        return 0 if compare(world, arguments.part == "quick") else 1


sys.exit(main())
