"""Tests the install command that `hyperverge regions enrol` prints, on fresh hosts."""

import subprocess
import tempfile
import time
from pathlib import Path

from harness.api import Api
from harness.clock import sleep_until, wait_for

from .host import TIMEOUT_SECONDS, Host, new_host, require, run

MAX_INSTALL_SECONDS = 30
AGENT_PACKAGES_DIR = "/usr/share/hyperverge/agent-packages"
PROXY_PORT = 18888
# This script makes a Debian host act like an RPM host. rpm can't see the installed Debian packages,
# so the script builds a stub RPM that satisfies the dependencies.
RPM_HOST_SETUP_SCRIPT = """
rm /etc/debian_version
provides=$(for file in *.rpm; do rpm -qpR "$file"; done | grep -v '^rpmlib\\|^hyperverge\\|^config' | sort -u)
printf '%s\\n' 'Name: base' 'Version: 1' 'Release: 1' 'Summary: base' 'License: none' "Provides: ${provides//$'\\n'/ }" %description %files >/tmp/base.spec
rpmbuild --quiet -bb /tmp/base.spec
rpm --install /root/rpmbuild/RPMS/*/base-*.rpm
"""


def imitate_rpm_host(host: Host, packages_dir: str = "target/packages/one-host") -> None:
    host.shell(f"cd {packages_dir}{RPM_HOST_SETUP_SCRIPT}")


def create_install_command(api: Api, region: str, **extra_fields: object) -> str:
    return str(
        api.call("POST", "enrollment-tokens", {"region": region, **extra_fields})["install_line"]
    )


def add_region(api: Api, host: Host, region: str, command: str, user: str = "root") -> None:
    started_at = time.monotonic()
    output = host.shell(command, user=user)
    seconds = time.monotonic() - started_at
    is_online = any(
        agent["region"] == region and agent["last_heartbeat_at"] for agent in api.items("agents")
    )
    require(
        f"one line adds {region} in {seconds:.1f} s",
        is_online and seconds < MAX_INSTALL_SECONDS,
        output,
    )


def assert_install_fails(host: Host, description: str, command: str, expected_error: str) -> None:
    output = host.shell(command, code=1)
    require(
        f"{description} is refused, and leaves nothing: {output}",
        expected_error in output and not host.installed_files(),
        host.installed_files(),
    )


def check_deb(api: Api, control_plane_host: Host) -> None:
    expiring_command = create_install_command(api, "late", expires_in="1m")
    expires_at = time.time() + 61
    command = create_install_command(api, "second")
    with new_host("second") as host:
        host.add_operator()
        add_region(
            api, host, "second", f"{command} --allow 10.7.0.1 192.168.7.0/24", user="operator"
        )

        config = host.shell("cat /etc/hyperverge/agent.toml")
        require(
            "only the argument allows a network",
            '\nallow = ["192.168.7.0/24", "10.7.0.1"]\n' in config,
            config,
        )
        require(
            "no log has the token",
            not any(
                "hvt1_" in machine.shell("journalctl --no-pager")
                for machine in (control_plane_host, host)
            ),
        )

        state_command = "cat /etc/hyperverge/*; systemctl show --property MainPID hyperverge-agent"
        state_before = host.shell(state_command)
        output = host.shell(f"{create_install_command(api, 'other')} --allow 10.0.0.0/8")
        require(
            "a second line changes nothing",
            host.shell(state_command) == state_before and "allow 10.0.0.0/8" in output,
            output,
        )

        for change, expected_error in (
            ("systemctl stop", "is not running"),
            ("apt-get remove --yes", "has been removed"),
        ):
            output = host.shell(f"{change} hyperverge-agent\n{command}", code=1)
            require(f"the line fails after `{change}`", expected_error in output, output)

    with new_host("third") as host:
        assert_install_fails(host, "a used token", command, "has already been used")
        valid_command = create_install_command(api, "third")
        assert_install_fails(
            host, "a name as a network", f"{valid_command} --allow db.internal", "db.internal"
        )
        # Corrupt the packages, as a bad download would. Keep each file's size and modification
        # time, so that the control plane keeps serving the old checksum.
        control_plane_host.shell(
            f"cd {AGENT_PACKAGES_DIR}; cp -a . /tmp/kept; for file in *; do printf x | "
            'dd of="$file" bs=1 seek=999 conv=notrunc; touch -r "/tmp/kept/$file" "$file"; '
            "done"
        )
        assert_install_fails(host, "a changed package", valid_command, "Checksum mismatch")
        control_plane_host.shell(f"rm {AGENT_PACKAGES_DIR}/*.deb")
        assert_install_fails(
            host,
            "a host without a package",
            valid_command,
            "has no deb agent package",
        )
        control_plane_host.shell(f"cp -a /tmp/kept/. {AGENT_PACKAGES_DIR}")
        sleep_until(expires_at)
        assert_install_fails(host, "an expired token", expiring_command, "has expired")
        check_proxy(api, control_plane_host, host, valid_command)


def check_proxy(api: Api, control_plane_host: Host, host: Host, command: str) -> None:
    """Installs the agent through an HTTP proxy. There is no terminal, as under cloud-init."""
    gateway = host.gateway
    run(
        "nsenter",
        "--net",
        "--target",
        run("podman", "inspect", "--format", "{{.State.Pid}}", host.name),
        "ip",
        "route",
        "add",
        "prohibit",
        control_plane_host.address,
    )

    with tempfile.TemporaryDirectory() as directory:
        config = Path(directory, "tinyproxy.conf")
        config.write_text(
            f"Listen {gateway}\nPort {PROXY_PORT}\nBasicAuth agent secret\nLogLevel Error\n"
        )

        proxy = subprocess.Popen(["tinyproxy", "-d", "-c", config])
        try:
            wait_for(
                "tinyproxy",
                lambda: host.try_shell(f"echo >/dev/tcp/{gateway}/{PROXY_PORT}")[0] == 0,
                TIMEOUT_SECONDS,
            )
            host.shell(
                "cat >/tmp/runcmd <<'END'\n"
                f"export http_proxy=http://agent:secret@{gateway}:{PROXY_PORT}\n{command}\nEND"
            )
            add_region(
                api, host, "third", "systemd-run --wait --pipe --quiet sh /tmp/runcmd </dev/null"
            )
            status = host.shell("hyperverge-agent status")
            require("the service uses the proxy", "websocket" in status, status)
        finally:
            proxy.terminate()
            proxy.wait()


def check_rpm(api: Api) -> None:
    command = create_install_command(api, "rpm")
    with new_host("rpm") as host, new_host("rpm-again") as second_host:
        imitate_rpm_host(host)
        add_region(api, host, "rpm", command)
        host.shell("rpm --query hyperverge-agent")
        imitate_rpm_host(second_host)
        assert_install_fails(
            second_host, "with rpm, a used token", command, "has already been used"
        )
        output = second_host.shell("rpm --install target/packages/one-host/*.rpm")
        require(
            "the rpm `hyperverge` prints an address",
            f"https://{second_host.address}:4000/#setup=" in output,
            output,
        )
