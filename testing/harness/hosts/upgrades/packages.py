"""Builds working and faulty agent packages with dpkg-deb and rpmbuild.

The agent's manifest lists the files and install scripts to include. This module is much faster than
`scripts/packages`, and can give any binary any version number.
"""

import shutil
import tempfile
import tomllib
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from harness.hosts.host import REPO_ROOT, run

AGENT_PATH = "usr/bin/hyperverge-agent"
CONFIG_PATH = "etc/hyperverge/agent.toml"
UNIT_PATH = "usr/lib/systemd/system/hyperverge-agent.service"
RPM_SECTIONS = {
    "%pre": "pre_install_script",
    "%post": "post_install_script",
    "%preun": "pre_uninstall_script",
}


@dataclass(frozen=True)
class Package:
    source: Path
    binary: Path
    version: str
    glibc: str = "2.34"
    # Extra lines for the systemd unit's [Service] section, the agent's configuration file and the
    # post-install script, in that order.
    extra_service: str = ""
    extra_config: str = ""
    extra_post_install: str = ""

    @staticmethod
    def from_source(source: Path, bin_dir: Path) -> "Package":
        binary = bin_dir / "hyperverge-agent"
        return Package(source, binary, run(binary, "--version").split()[1])

    def build(self, kind: str, directory: Path) -> None:
        """Writes the `deb` or `rpm` package to `directory`."""
        with tempfile.TemporaryDirectory() as scratch:
            root = Path(scratch, "root")
            self.copy_files(root)
            if kind == "deb":
                self.build_deb(root, directory)
            else:
                self.build_rpm(root, directory)

    def rpm_metadata(self) -> Any:
        manifest = tomllib.loads((self.source / "agent/Cargo.toml").read_text())
        return manifest["package"]["metadata"]["generate-rpm"]

    def assets(self) -> list[Any]:
        """Returns the packaged files, except for the generated manual pages."""
        return [asset for asset in self.rpm_metadata()["assets"] if "*" not in asset["source"]]

    def copy_files(self, root: Path) -> None:
        for asset in self.assets():
            path = root / asset["dest"].lstrip("/")
            path.parent.mkdir(parents=True, exist_ok=True)
            if path == root / AGENT_PATH:
                run("strip", "-o", path, self.binary)
            else:
                shutil.copy(self.source / asset["source"], path)
            path.chmod(int(asset["mode"], 8))
        append(root / UNIT_PATH, self.extra_service and f"[Service]\n{self.extra_service}\n")
        append(root / CONFIG_PATH, self.extra_config)

    def build_deb(self, root: Path, directory: Path) -> None:
        control_dir = root / "DEBIAN"
        shutil.copytree(self.source / "packaging/deb/agent", control_dir)
        for path in (control_dir, *control_dir.iterdir()):
            path.chmod(0o755)
        append(control_dir / "postinst", self.extra_post_install)
        (control_dir / "conffiles").write_text(f"/{CONFIG_PATH}\n")
        (control_dir / "control").write_text(
            "Package: hyperverge-agent\n"
            f"Version: {self.version}-1\n"
            f"Architecture: {run('dpkg', '--print-architecture')}\n"
            f"Depends: libc6 (>= {self.glibc}), libgcc-s1, passwd\n"
            "Maintainer: The HyperVerge maintainers <maintainers@hyperverge.example>\n"
            "Description: HyperVerge agent\n A package for tests.\n"
        )
        run("dpkg-deb", "-Zzstd", "-z1", "--root-owner-group", "--build", root, directory)

    def build_rpm(self, root: Path, directory: Path) -> None:
        lines = [
            f"%global _rpmdir {directory}",
            "%global _rpmfilename %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm",
            "%global _binary_payload w1.zstdio",
            "%global _build_id_links none",
            "Name: hyperverge-agent",
            f"Version: {self.version}",
            "Release: 1",
            "Summary: HyperVerge agent",
            "License: Apache-2.0",
            "AutoReqProv: no",
            f"Requires: /usr/sbin/useradd libc.so.6(GLIBC_{self.glibc})(64bit)",
            "%description",
        ]
        for section, key in RPM_SECTIONS.items():
            lines += [section, (self.source / self.rpm_metadata()[key]).read_text()]
            if section == "%post":
                lines.append(self.extra_post_install)
        lines.append("%files")
        for asset in self.assets():
            flags = "%config(noreplace)" if "config" in asset else ""
            lines.append(f"%attr(-,root,{asset.get('group', 'root')}) {flags} {asset['dest']}")

        spec = root.with_name("agent.spec")
        spec.write_text("\n".join(lines) + "\n")
        top_dir = f"--define=_topdir {root.parent}"
        run("rpmbuild", "--quiet", "-bb", top_dir, "--buildroot", root, spec)


def append(path: Path, text: str) -> None:
    path.write_text(path.read_text() + text)


class Packages:
    """Defines the test packages: the released version, the current version and broken upgrades."""

    def __init__(self, released_source: Path, released_bin_dir: Path, bin_dir: Path) -> None:
        self.old = Package.from_source(released_source, released_bin_dir)
        self.new = Package.from_source(REPO_ROOT, bin_dir)
        # This package crashes, and also installs a configuration file that the old agent rejects. A
        # rollback must therefore restore the old configuration file too.
        self.crashing = replace(
            self.new, version="90.0.0", binary=Path("/bin/false"), extra_config="[unknown]\nkey = 1"
        )
        self.crashing_later = replace(self.new, version="91.0.0", extra_service="RuntimeMaxSec=40")
        self.offline = replace(self.new, version="92.0.0", extra_service="PrivateNetwork=yes")
        self.failing_script = replace(self.crashing, version="93.0.0", extra_post_install="exit 1")
        self.needs_new_glibc = replace(self.crashing, version="94.0.0", glibc="2.100")
