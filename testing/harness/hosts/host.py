"""Simulates a fresh Debian host.

The host is a Podman container with systemd and its own network.
"""

import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.clock import HarnessError, wait_for

REPO_ROOT = Path(__file__).resolve().parents[3]
# Increase this when BASE_PACKAGES changes, so that cached images are rebuilt.
IMAGE_VERSION = 2
IMAGE = f"localhost/hyperverge-manual:{IMAGE_VERSION}"
ROOTFS_DIR = REPO_ROOT / f"target/manual-{IMAGE_VERSION}"
PACKAGES_DIR = REPO_ROOT / "target/packages"
# The packages that a Debian cloud image includes, plus rpm.
BASE_PACKAGES = [
    "systemd",
    "systemd-sysv",
    "dbus",
    "procps",
    "python3",
    "ca-certificates",
    "curl",
    "openssh-server",
    "sudo",
    "rpm",
]
TIMEOUT_SECONDS = 300


def run(*command: object) -> str:
    return subprocess.run(
        [str(argument) for argument in command], check=True, stdout=subprocess.PIPE, text=True
    ).stdout.strip()


def read_documented_commands(page: str, heading: str = "") -> list[str]:
    """Returns the shell code blocks of a Markdown page, starting at `heading`."""
    text = (REPO_ROOT / page).read_text()
    return re.findall(
        r"^```sh(?: host)?\n(.*?)^```", text[text.index(heading) :], re.DOTALL | re.MULTILINE
    )


def ensure_image() -> None:
    if subprocess.run(["podman", "image", "exists", IMAGE], check=False).returncode == 0:
        return
    if not (ROOTFS_DIR / "usr/bin/rpm").exists():
        run(
            "debootstrap",
            "--variant=minbase",
            f"--include={','.join(BASE_PACKAGES)}",
            "bookworm",
            ROOTFS_DIR,
        )
    archive = subprocess.Popen(["tar", "-C", str(ROOTFS_DIR), "-c", "."], stdout=subprocess.PIPE)
    subprocess.run(["podman", "import", "--quiet", "-", IMAGE], stdin=archive.stdout, check=True)


class Host:
    def __init__(self, name: str) -> None:
        self.name = name
        self.address = run("podman", "inspect", "--format", "{{.NetworkSettings.IPAddress}}", name)
        self.gateway = run("podman", "inspect", "--format", "{{.NetworkSettings.Gateway}}", name)

    def try_shell(self, commands: str, user: str = "root") -> tuple[int, str]:
        shell = [
            "podman",
            "exec",
            "--interactive",
            "--user",
            user,
            self.name,
            "bash",
            "-e",
            "-o",
            "pipefail",
            "-s",
        ]
        # The shell reads the script from stdin, so a command could accidentally read the rest of
        # the script as input. The braces prevent that: the shell must parse the whole block first.
        script = f"{{\n{commands}\n}}\n"
        result = subprocess.run(
            shell,
            input=script,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=TIMEOUT_SECONDS,
            check=False,
        )
        return result.returncode, result.stdout.strip()

    def shell(self, commands: str, code: int = 0, user: str = "root") -> str:
        exit_code, output = self.try_shell(commands, user)
        if exit_code != code:
            journal = self.try_shell("journalctl --no-pager --lines=30")[1]
            raise HarnessError(
                f"{self.name}: {commands}\nexits with {exit_code}, not {code}:\n{output}\n{journal}"
            )
        return output

    def copy_in(self, source: Path, destination: str) -> None:
        run("podman", "cp", source, f"{self.name}:{destination}")

    def add_operator(self) -> None:
        """Creates the user `operator`, who can use sudo."""
        self.shell(
            "useradd operator --create-home --gid users\n"
            "echo 'operator ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/operator"
        )

    def installed_files(self) -> str:
        """Lists the HyperVerge files on the host."""
        return self.shell(
            "find /etc /usr/bin /usr/lib/systemd /var/lib -name 'hyperverge*' -not "
            "-path '/var/lib/apt/*'"
        )


@contextmanager
def new_host(name: str) -> Iterator[Host]:
    # systemd's sandboxing options need privileges that a container lacks by default.
    options = [
        "--detach",
        "--replace",
        "--privileged",
        "--systemd=always",
        "--http-proxy=false",
        "--workdir",
        "/hyperverge",
    ]
    PACKAGES_DIR.mkdir(parents=True, exist_ok=True)
    volume = f"{PACKAGES_DIR}:/hyperverge/target/packages:ro"
    run(
        "podman",
        "run",
        *options,
        "--name",
        f"hyperverge-{name}",
        "--hostname",
        name,
        "--volume",
        volume,
        IMAGE,
        "/lib/systemd/systemd",
    )

    try:
        host = Host(f"hyperverge-{name}")
        wait_for(
            "systemd",
            lambda: host.try_shell("systemctl is-system-running")[1] in ("running", "degraded"),
            TIMEOUT_SECONDS,
        )
        yield host
    finally:
        run("podman", "rm", "--force", "--time", "0", f"hyperverge-{name}")


def require(description: str, condition: object, details: object = "") -> None:
    if not condition:
        raise HarnessError(f"expectation failed: {description}\n{details}")
    print(f"ok: {description}", flush=True)
