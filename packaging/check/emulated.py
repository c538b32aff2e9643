"""Runs the programs of the arm64 packages in an emulator, from enrolment to the notification of an outage."""

import pathlib
import platform
import shlex
import tempfile

from apt_and_rpm import RELEASE
from root import TREE, run_here, say


def check_arm64() -> None:
    packages = list(RELEASE.glob("apt/pool/*_arm64.deb"))
    if not packages or platform.machine() == "aarch64":
        return
    run_here(TREE / "scripts/set-up", "cross_arm64", "qemu")
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        for package in packages:
            run_here("dpkg-deb", "--extract", package, folder)
        for program in (folder / "usr/bin").iterdir():
            wrapper = folder / program.name
            wrapper.write_text(f'#!/bin/sh\nexec qemu-aarch64 {shlex.quote(str(program))} "$@"\n')
            wrapper.chmod(0o755)
        run_here(folder / "hyperverge", "demo", "--script", "--programs", folder)
    say("arm64: the demo passes in an emulator")
