"""Tests which package the install and upgrade scripts select, and their advice if there is none."""

import subprocess
from pathlib import Path

import pytest

COMMON_SCRIPT = Path(__file__).parents[3] / "control-plane/api/src/install/common.sh"
# Runs in a mount namespace, where /run and /etc can describe another host.
SELECT_PACKAGE = """
    mount -t tmpfs none /run && mount -t tmpfs none /etc && touch /etc/debian_version || exit
    [ "$INIT" != systemd ] || mkdir -p /run/systemd/system
    uname() { echo "$CPU"; }
    dpkg() { echo "$ARCHITECTURE"; }
    . "$0"
    has_command() { [ "$1" = "$PACKAGE_MANAGER" ]; }
    packages=$(printf 'checksum  hyperverge-agent_1.0.0-1_%s.deb\\n' $SERVED)
    detect_platform
    choose_package ''
    echo "$name"
"""
RASPBERRY_PI = {
    "CPU": "armv7l",
    "ARCHITECTURE": "armhf",
    "INIT": "systemd",
    "PACKAGE_MANAGER": "apt-get",
    "SERVED": "amd64 arm64 armhf",
}


@pytest.mark.parametrize(
    ("host", "status", "output"),
    [
        ({}, 0, "_armhf.deb"),
        # 32-bit Raspberry Pi OS boots a 64-bit kernel on recent boards.
        ({"CPU": "aarch64"}, 0, "_armhf.deb"),
        ({"CPU": "aarch64", "ARCHITECTURE": "arm64"}, 0, "_arm64.deb"),
        ({"CPU": "armv6l"}, 1, "requires ARMv7 or newer"),
        ({"CPU": "armv6l", "INIT": "openrc"}, 1, "requires ARMv7 or newer"),
        ({"SERVED": "amd64"}, 1, "`make deb ARCH=armhf`"),
        ({"CPU": "aarch64", "PACKAGE_MANAGER": "rpm"}, 1, "`make rpm ARCH=arm64`"),
        ({"PACKAGE_MANAGER": "rpm"}, 1, "Use the static agent"),
        ({"PACKAGE_MANAGER": "pacman"}, 1, "Use the static agent"),
        ({"INIT": "openrc", "PACKAGE_MANAGER": "apk"}, 1, "Use the static agent"),
    ],
)
def test_package_selection(host: dict[str, str], status: int, output: str) -> None:
    variables = [f"{name}={value}" for name, value in (RASPBERRY_PI | host).items()]
    shell = ["unshare", "--map-root-user", "--mount", "sh", "-c", SELECT_PACKAGE, COMMON_SCRIPT]

    result = subprocess.run(
        ["env", *variables, *shell], capture_output=True, text=True, check=False
    )

    assert output in result.stdout + result.stderr
    assert result.returncode == status
