"""A fresh Debian host with systemd: a podman container with a network namespace of its own."""

import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.clock import Broken, wait_for

TREE = Path(__file__).resolve().parents[3]
IMAGE = "localhost/hyperverge-manual"
ROOT = TREE / "target/manual"
PACKAGES = TREE / "target/packages"
# What a cloud's image of Debian has, and rpm.
SOFTWARE = [
    "systemd",
    "systemd-sysv",
    "dbus",
    "procps",
    "python3",
    "ca-certificates",
    "curl",
    "sudo",
    "rpm",
]
DEADLINE = 300


def run(*words: object) -> str:
    return subprocess.run(
        [str(word) for word in words], check=True, stdout=subprocess.PIPE, text=True
    ).stdout.strip()


def blocks(page: str, heading: str = "") -> list[str]:
    """The commands that a page has its reader type, from a heading on."""
    text = (TREE / page).read_text()
    return re.findall(
        r"^```sh(?: host)?\n(.*?)^```", text[text.index(heading) :], re.DOTALL | re.MULTILINE
    )


def make_image() -> None:
    if subprocess.run(["podman", "image", "exists", IMAGE], check=False).returncode == 0:
        return
    if not (ROOT / "usr/bin/rpm").exists():
        run("debootstrap", "--variant=minbase", f"--include={','.join(SOFTWARE)}", "bookworm", ROOT)
    archive = subprocess.Popen(["tar", "-C", str(ROOT), "-c", "."], stdout=subprocess.PIPE)
    subprocess.run(["podman", "import", "--quiet", "-", IMAGE], stdin=archive.stdout, check=True)


class Host:
    def __init__(self, name: str) -> None:
        self.name = name
        self.address = run("podman", "inspect", "--format", "{{.NetworkSettings.IPAddress}}", name)
        self.gateway = run("podman", "inspect", "--format", "{{.NetworkSettings.Gateway}}", name)

    def call(self, commands: str, user: str = "root") -> tuple[int, str]:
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
        # In braces, the shell reads all commands before one of them can take the rest as its input.
        typed = f"{{\n{commands}\n}}\n"
        done = subprocess.run(
            shell,
            input=typed,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=DEADLINE,
            check=False,
        )
        return done.returncode, done.stdout.strip()

    def shell(self, commands: str, code: int = 0, user: str = "root") -> str:
        found, output = self.call(commands, user)
        if found != code:
            journal = self.call("journalctl --no-pager --lines=30")[1]
            raise Broken(
                f"{self.name}: {commands}\nexits with {found}, not {code}:\n{output}\n{journal}"
            )
        return output

    def traces(self) -> str:
        """What an installation of the agent has left."""
        return self.shell(
            "find /etc /usr/bin /usr/lib/systemd /var/lib -name 'hyperverge*' -not -path '/var/lib/apt/*'"
        )


@contextmanager
def new_host(name: str) -> Iterator[Host]:
    # Units restrict themselves, which takes rights that a container has not.
    options = [
        "--detach",
        "--replace",
        "--privileged",
        "--systemd=always",
        "--http-proxy=false",
        "--workdir",
        "/hyperverge",
    ]
    volume = f"{PACKAGES}:/hyperverge/target/packages:ro"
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
            lambda: host.call("systemctl is-system-running")[1] in ("running", "degraded"),
            DEADLINE,
        )
        yield host
    finally:
        run("podman", "rm", "--force", "--time", "1", f"hyperverge-{name}")


def require(what: str, is_so: object, seen: object = "") -> None:
    if not is_so:
        raise Broken(f"not so: {what}\n{seen}")
    print(f"manual: {what}", flush=True)
