"""Runs a control plane that serves agent packages to the test hosts."""

import os
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from harness.hosts.host import Host, run
from harness.installation import Installation

from .packages import Package

BIN_DIR = Path(os.environ["HYPERVERGE_TEST_BIN_DIR"])


class PackageSite:
    def __init__(self, installation: Installation, kind: str) -> None:
        self.installation = installation
        self.api = installation.api
        self.kind = kind
        self.packages_dir = installation.directory / "packages"
        self.packages_dir.mkdir()
        installation.control_plane.configure({"server.agent_packages": str(self.packages_dir)})
        installation.open()

        token = self.api.call("POST", "api-tokens", {"name": "upgrades", "role": "admin"})["token"]
        self.api.token = token
        self.cli_environment = {
            "PATH": f"{BIN_DIR}:{os.environ['PATH']}",
            "HOME": str(installation.directory),
            "LC_ALL": "C.UTF-8",
            "HYPERVERGE_URL": f"http://{installation.address}",
            "HYPERVERGE_TOKEN": token,
        }

    def serve(self, package: Package) -> None:
        """Makes the control plane serve a different agent package, as it would after an upgrade."""
        for path in self.packages_dir.iterdir():
            path.unlink()
        package.build(self.kind, self.packages_dir)

    def corrupt_package(self) -> None:
        """Corrupts the package. The control plane doesn't notice, and keeps its cached checksum."""
        self.api.raw_request("GET", "/install/agent.sh")
        for path in self.packages_dir.iterdir():
            times = path.stat()
            path.write_bytes(path.read_bytes()[::-1])
            os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))

    def upgrade_command(self) -> str:
        variables = (f"{name}={value}" for name, value in self.cli_environment.items())
        return run("env", *variables, "hyperverge", "agents", "upgrade-command")


@contextmanager
def start_package_site(host: Host, kind: str) -> Iterator[PackageSite]:
    """Starts a control plane with default timings. It listens on `host`'s gateway address."""
    settings = {"egress.allow": [host.gateway]}
    with (
        tempfile.TemporaryDirectory(prefix="hyperverge-upgrades-") as directory,
        closing(Installation(BIN_DIR, Path(directory), settings, host.gateway)) as installation,
    ):
        yield PackageSite(installation, kind)


def key_and_config_checksums(host: Host) -> str:
    """Returns the checksums, owners and modes of the files that an upgrade must preserve."""
    files = "/etc/hyperverge/agent.toml /var/lib/hyperverge-agent/agent.key"
    return host.shell(f"sha256sum {files}; stat --format '%U %G %a' {files}")


def running_version(host: Host) -> str:
    """Returns the version of the running agent, which must be healthy."""
    return host.shell("hyperverge-agent status | sed -n 's/^version *//p'")


def agent_pid(host: Host) -> str:
    return host.shell("systemctl show --value --property MainPID hyperverge-agent")
