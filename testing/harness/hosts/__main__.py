"""Follows the README and the manual on fresh hosts, with their very commands: `python3 -m harness.hosts [PART…]`."""

import os
import re
import sys
import time

from harness.api import OWNER, Api
from harness.clock import Broken, wait_for

from . import first_alert, line
from .host import DEADLINE, TREE, Host, blocks, make_image, new_host, require, run

# What docs/operations/configure.md promises about an error in the configuration.
REFUSED_RELOAD = """
echo 'not TOML' >>/etc/hyperverge/control-plane.toml
if systemctl reload hyperverge-control-plane; then exit 1; fi
curl --fail http://127.0.0.1:4000/ready
"""
PRINTED = re.compile(r"http://(\S+)/#setup=(\w+)")


def without_build(commands: str) -> str:
    """The packages are built already, because a reader's host has Rust and these have not."""
    return re.sub(r"^(make|docker build) .*\n", "", commands, flags=re.MULTILINE)


def install(host: Host) -> re.Match[str]:
    began = time.monotonic()
    output = host.shell(without_build(blocks("README.md", "## Install it")[0]))
    printed = PRINTED.search(output)
    require(
        f"one command prints an address after {time.monotonic() - began:.0f} s", printed, output
    )
    assert printed
    return printed


def register(printed: re.Match[str]) -> Api:
    api = Api(printed[1])
    api.call("POST", "auth/register", OWNER | {"setup_code": printed[2]})
    api.log_in()
    wait_for(
        "the own agent",
        lambda: any(agent["last_heartbeat_at"] for agent in api.items("agents")),
        DEADLINE,
    )
    return api


def quick_start() -> None:
    with new_host("first") as host:
        register(install(host))
        host.shell(
            "set -x\n"
            + first_alert.ALLOW_LOOPBACK
            + first_alert.script(OWNER["email"], OWNER["password"])
            + REFUSED_RELOAD
        )
        print("manual: the quick start leads to the first alert and its resolution", flush=True)


def browse(host: Host, printed: re.Match[str]) -> Api:
    variables = {
        "ADDRESS": printed[0],
        "CONTAINER": host.name,
        "GATEWAY": host.gateway,
        "MODULES": f"{TREE}/control-plane/console",
    }
    variables |= {
        "EMAIL": OWNER["email"],
        "PASSWORD": OWNER["password"],
        "PATH": f"{TREE}/.test/node/bin:{os.environ['PATH']}",
    }
    began = time.monotonic()
    run(
        "env",
        *(f"{name}={value}" for name, value in variables.items()),
        "node",
        TREE / "testing/scenarios/console/installed.mjs",
    )
    print(
        f"manual: a browser leads to the first alert in {time.monotonic() - began:.0f} s",
        flush=True,
    )
    api = Api(printed[1])
    api.log_in()
    return api


def regions() -> None:
    with new_host("first") as host:
        api = browse(host, install(host))
        line.check_deb(api, host)
        line.check_rpm(api)


def parts() -> None:
    """The three packages start nothing and need no code. The package `hyperverge` leaves such a host alone."""
    with new_host("parts") as host:
        host.shell(
            without_build(blocks("docs/operations/install.md", "## Each package by itself")[0])
        )
        output = host.shell(
            "apt-get install --yes ./target/packages/one-host/*.deb; systemctl restart hyperverge-control-plane"
        )
        wait_for(
            "the restart",
            lambda: host.call("curl --fail http://127.0.0.1:4000/ready")[0] == 0,
            DEADLINE,
        )
        is_closed = not Api(f"{host.address}:4000").accepts("/ready")
        require(
            "an existing installation stays as it is",
            "No changes were made" in output and is_closed,
            output,
        )


def taken_port() -> None:
    """A failed start says why, and a second installation prints the address."""
    with new_host("taken") as host:
        host.shell(
            "systemd-run --unit other python3 -m http.server 4000; curl --retry 9 --retry-connrefused http://127.0.0.1:4000/"
        )
        command = without_build(blocks("README.md", "## Install it")[0])
        output = host.shell(command)
        require(
            "a failed start names its cause",
            "Address already in use" in output and "check-config" in output,
            output,
        )
        host.shell("systemctl stop other")
        output = host.shell(command.replace("install", "install --reinstall"))
        require("a reinstallation prints the address", PRINTED.search(output), output)


def container() -> None:
    # The guide's names are also those of a real installation, which this would delete.
    taken = (
        run("podman", "ps", "--all", "--format", "{{.Names}}").split()
        + run("podman", "volume", "ls", "--quiet").split()
    )
    require("this host has no container or volume `hyperverge`", "hyperverge" not in taken)
    run("env", "ENGINE=podman", TREE / "scripts/images")
    try:
        typed = without_build(blocks("docs/operations/install.md", "### Without Compose")[0])
        # The reader watches the log, and this test asks for it below.
        run("sh", "-ec", typed.replace("docker ", "podman ").replace("logs --follow", "logs"))
        wait_for("the address", lambda: "#setup=" in run("podman", "logs", "hyperverge"), DEADLINE)
        printed = PRINTED.search(run("podman", "logs", "hyperverge"))
        assert printed
        require(
            "one container has an agent and gives a line",
            "sha256sum" in line.new_line(register(printed), "second"),
        )
        run("podman", "exec", "hyperverge", "hyperverge-agent", "status")
        run("podman", "stop", "hyperverge")
        require(
            "it stops cleanly",
            run("podman", "inspect", "--format", "{{.State.ExitCode}}", "hyperverge") == "0",
        )
    finally:
        run("podman", "rm", "--force", "--ignore", "hyperverge")
        run("podman", "volume", "rm", "--force", "hyperverge")


PARTS = {part.__name__: part for part in (quick_start, regions, parts, taken_port, container)}

make_image()
try:
    for name in sys.argv[1:] or PARTS:
        PARTS[name]()
except Broken as error:
    sys.exit(f"manual: FAILED: {error}")
