"""How operators install packages: apt from the signed repository, or rpm."""

import pathlib
import shutil
from typing import Protocol

from root import TARGET, Root, fail, run_here

RELEASE = TARGET / "release-tree"
PACKAGES = ["hyperverge-control-plane", "hyperverge-agent", "hyperverge-cli"]
# The packages whose state must survive an upgrade.
RELEASED = PACKAGES[:2]
APT_ONLY_OURS = ["-o", "Dir::Etc::sourcelist=/etc/apt/sources.list.d/hyperverge.list", "-o", "Dir::Etc::sourceparts=-"]


class Manager(Protocol):
    def install_released(self, folder: pathlib.Path) -> None: ...

    def install(self) -> None: ...

    def remove(self) -> None: ...

    def purge(self) -> bool:
        """False where there is no such thing."""
        ...


class Apt:
    def __init__(self, root: Root) -> None:
        self.root = root
        served = root.path / "srv/hyperverge"
        shutil.copytree(RELEASE / "apt", served)
        shutil.copy(RELEASE / "hyperverge.asc", root.path / "etc/apt/keyrings/hyperverge.asc")
        source = "deb [signed-by=/etc/apt/keyrings/hyperverge.asc] file:/srv/hyperverge stable main\n"
        (root.path / "etc/apt/sources.list.d/hyperverge.list").write_text(source)

    def install_released(self, folder: pathlib.Path) -> None:
        for package in RELEASED:
            file = next(folder.glob(f"{package}_*.deb"))
            shutil.copy(file, self.root.path / "tmp")
            self.root.run("dpkg", "--install", f"/tmp/{file.name}")

    def install(self) -> None:
        self.root.run("apt-get", "update", *APT_ONLY_OURS)
        keep = "Dpkg::Options::=--force-confold"
        self.root.run("apt-get", "install", "--yes", *APT_ONLY_OURS, "-o", keep, *PACKAGES)

    def remove(self) -> None:
        self.root.run("apt-get", "remove", "--yes", *PACKAGES)

    def purge(self) -> bool:
        self.root.run("apt-get", "purge", "--yes", *PACKAGES)
        return True


class Rpm:
    """The root is Debian's, whose packages rpm does not know: so it looks at signatures, but not at dependencies."""

    def __init__(self, root: Root) -> None:
        self.root = root
        self.rpm("--initdb")
        self.rpm("--import", str(RELEASE / "hyperverge.asc"))

    def rpm(self, *words: str) -> str:
        return run_here("rpm", "--root", self.root.path, "--dbpath", "/var/lib/rpm", *words)

    def install_released(self, folder: pathlib.Path) -> None:
        self.rpm("--upgrade", "--nodeps", *(str(next(folder.glob(f"{package}-*.rpm"))) for package in RELEASED))

    def install(self) -> None:
        machine = run_here("uname", "-m")
        files = [str(next((RELEASE / "yum").glob(f"{package}-*.{machine}.rpm"))) for package in PACKAGES]
        for file in files:
            signed = self.rpm("--checksig", file)
            if "digests signatures OK" not in signed:
                fail(signed)
        self.rpm("--upgrade", "--nodeps", *files)

    def remove(self) -> None:
        self.rpm("--erase", *PACKAGES)

    def purge(self) -> bool:
        return False
