"""Tests the installation commands from the README and the documentation on fresh Debian hosts.

Usage: `python3 -m harness.hosts [PART…]`
"""

import re
import sys
import time

from harness.api import OWNER_CREDENTIALS, Api
from harness.clock import HarnessError, wait_for

from . import first_alert, install_command
from .host import (
    REPO_ROOT,
    TIMEOUT_SECONDS,
    Host,
    ensure_image,
    new_host,
    read_documented_commands,
    require,
    run,
)

# Reloading an invalid configuration must fail, and leave the service running.
INVALID_RELOAD_SCRIPT = """
echo 'not TOML' >>/etc/hyperverge/control-plane.toml
if systemctl reload hyperverge-control-plane; then exit 1; fi
curl --fail http://127.0.0.1:4000/ready
"""
SETUP_URL_PATTERN = re.compile(r"https://(\S+)/#setup=(\w+)")


def strip_build_commands(commands: str) -> str:
    """Removes the build commands, because the test hosts have no Rust and use prebuilt packages."""
    return re.sub(r"^(make|docker build) .*\n", "", commands, flags=re.MULTILINE)


def install(host: Host) -> re.Match[str]:
    started_at = time.monotonic()
    output = host.shell(
        strip_build_commands(read_documented_commands("README.md", "## Install it")[0])
    )
    setup_url = SETUP_URL_PATTERN.search(output)
    require(
        f"one command prints an address after {time.monotonic() - started_at:.0f} s",
        setup_url,
        output,
    )
    assert setup_url
    return setup_url


def register(setup_url: re.Match[str]) -> Api:
    api = Api(setup_url[1], tls=True)
    api.register(setup_url[2])
    api.log_in()
    wait_for(
        "the own agent",
        lambda: any(agent["last_heartbeat_at"] for agent in api.items("agents")),
        TIMEOUT_SECONDS,
    )
    return api


def check_quick_start() -> None:
    with new_host("first") as host:
        register(install(host))
        host.shell(
            "set -x\n"
            + first_alert.ALLOW_LOOPBACK_SCRIPT
            + first_alert.build_script(OWNER_CREDENTIALS["email"], OWNER_CREDENTIALS["password"])
            + INVALID_RELOAD_SCRIPT
        )
        print("manual: the quick start leads to the first alert and its resolution", flush=True)


def set_up_in_browser(host: Host, setup_url: re.Match[str]) -> Api:
    variables = {
        "ADDRESS": setup_url[0],
        "CONTAINER": host.name,
        "GATEWAY": host.gateway,
        "MODULES": f"{REPO_ROOT}/control-plane/console",
    }
    variables |= {
        "EMAIL": OWNER_CREDENTIALS["email"],
        "PASSWORD": OWNER_CREDENTIALS["password"],
    }
    started_at = time.monotonic()
    run(
        "env",
        *(f"{name}={value}" for name, value in variables.items()),
        "node",
        REPO_ROOT / "testing/scenarios/console/installed.mjs",
    )
    print(
        f"manual: a browser leads to the first alert in {time.monotonic() - started_at:.0f} s",
        flush=True,
    )

    api = Api(setup_url[1], tls=True)
    api.log_in()
    return api


def check_adding_regions() -> None:
    with new_host("first") as host:
        api = set_up_in_browser(host, install(host))
        install_command.check_deb(api, host)
        install_command.check_rpm(api)


def check_individual_packages() -> None:
    """Installs the packages one by one.

    Adding the `hyperverge` package must then change nothing.
    """
    with new_host("parts") as host:
        host.shell(
            strip_build_commands(
                read_documented_commands("docs/operations/install.md", "## Each package by itself")[
                    0
                ]
            )
        )
        output = host.shell(
            "apt-get install --yes ./target/packages/one-host/*.deb; "
            "systemctl restart hyperverge-control-plane"
        )
        wait_for(
            "the restart",
            lambda: host.try_shell("curl --fail http://127.0.0.1:4000/ready")[0] == 0,
            TIMEOUT_SECONDS,
        )

        is_loopback_only = not Api(f"{host.address}:4000").responds_ok("/ready")
        require(
            "an existing installation stays as it is",
            "No changes were made" in output and is_loopback_only,
            output,
        )


def check_port_conflict() -> None:
    """Installs HyperVerge while another program is using its port.

    The output must name the cause. After the port is freed, reinstalling must print the setup URL.
    """
    with new_host("taken") as host:
        host.shell(
            "systemd-run --unit other python3 -m http.server 4000; "
            "curl --retry 9 --retry-connrefused http://127.0.0.1:4000/"
        )
        command = strip_build_commands(read_documented_commands("README.md", "## Install it")[0])
        output = host.shell(command)
        require(
            "a failed start names its cause",
            "Address already in use" in output and "check-config" in output,
            output,
        )
        host.shell("systemctl stop other")
        output = host.shell(command.replace("install", "install --reinstall"))
        require("a reinstallation prints the address", SETUP_URL_PATTERN.search(output), output)


def check_container() -> None:
    # At the end, this test deletes the container and the volume named `hyperverge`. Refuse to run
    # if either already exists, because it could hold real data.
    existing_names = (
        run("podman", "ps", "--all", "--format", "{{.Names}}").split()
        + run("podman", "volume", "ls", "--quiet").split()
    )
    require("this host has no container or volume `hyperverge`", "hyperverge" not in existing_names)
    run("env", "ENGINE=podman", REPO_ROOT / "scripts/images")

    try:
        commands = strip_build_commands(
            read_documented_commands("docs/operations/install.md", "### Without Compose")[0]
        )
        # `logs --follow` would block, so poll the logs instead.
        run("sh", "-ec", commands.replace("docker ", "podman ").replace("logs --follow", "logs"))
        wait_for(
            "the address", lambda: "#setup=" in run("podman", "logs", "hyperverge"), TIMEOUT_SECONDS
        )
        setup_url = SETUP_URL_PATTERN.search(run("podman", "logs", "hyperverge"))
        assert setup_url
        require(
            "one container has an agent and gives a line",
            "sha256sum" in install_command.create_install_command(register(setup_url), "second"),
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


CHECKS_BY_NAME = {
    "quick_start": check_quick_start,
    "regions": check_adding_regions,
    "parts": check_individual_packages,
    "taken_port": check_port_conflict,
    "container": check_container,
}

ensure_image()
try:
    for name in sys.argv[1:] or CHECKS_BY_NAME:
        CHECKS_BY_NAME[name]()
except HarnessError as error:
    sys.exit(f"manual: FAILED: {error}")
