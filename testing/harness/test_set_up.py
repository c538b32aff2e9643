"""Tests the build scripts on simulated hosts, without compiling Rust or installing system packages.

Each test runs in a copy of the working tree. A custom PATH hides or replaces some of this host's
programs. Only the console test downloads anything. The `hosts` campaign repeats the complete build
on real Debian systems.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

REPO_ROOT = Path(__file__).resolve().parents[2]
HIDDEN_PROGRAM_PREFIXES = (
    "node",
    "npm",
    "npx",
    "corepack",
    "python3",
    "apt-",
    "dnf",
    "zypper",
    "pacman",
    "conda",
    "micromamba",
    "rust",
    "cargo",
)
TIMEOUT_SECONDS = 600


class SetUpTest(unittest.TestCase):
    def setUp(self) -> None:
        """Simulates an unprivileged user on Debian, with only the README's prerequisites."""
        self.scratch = Path(tempfile.mkdtemp(prefix="hyperverge-set-up-"))
        self.addCleanup(shutil.rmtree, self.scratch)
        self.checkout = self.scratch / "my checkout"
        self.bin = self.scratch / "bin"
        self.bin.mkdir()

        for directory in os.defpath.split(os.pathsep):
            for name in set(os.listdir(directory)) - set(os.listdir(self.bin)):
                if not name.startswith(HIDDEN_PROGRAM_PREFIXES):
                    (self.bin / name).symlink_to(Path(directory, name))

        (self.bin / "python3").symlink_to(os.path.realpath(sys.executable))
        for program in ("node", "npm"):
            (self.bin / program).symlink_to(shutil.which(program) or program)
        self.install_fake_program("id", "echo 1000")
        self.install_fake_program("apt-get", "exit 1")
        self.install_fake_program("rustc", "echo rustc 1.100.0-nightly")
        self.install_fake_program("cargo", "exit 1")
        self.copy_to_checkout("scripts", "Makefile", "Cargo.toml")

    def copy_to_checkout(self, *paths: str) -> None:
        command = [
            "git",
            "ls-files",
            "-z",
            "--cached",
            "--others",
            "--exclude-standard",
            "--",
            *paths,
        ]

        for name in subprocess.check_output(command, cwd=REPO_ROOT, text=True).split("\0"):
            if (REPO_ROOT / name).is_file():
                (self.checkout / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(REPO_ROOT / name, self.checkout / name)

    def hide_programs(self, *programs: str) -> None:
        for program in programs:
            (self.bin / program).unlink(missing_ok=True)

    def install_fake_program(self, program: str, script: str) -> None:
        self.hide_programs(program)
        (self.bin / program).write_text(f"#!/bin/sh\n{script}\n")
        (self.bin / program).chmod(0o755)

    def shell(self, script: str, status: int = 0) -> str:
        """Runs a script in the checkout, checks its exit status, and returns its output."""
        inherited_variables = {
            name: value
            for name, value in os.environ.items()
            if name not in ("RUSTC", "MAKEFLAGS", "MAKELEVEL")
        }
        environment = inherited_variables | {
            "PATH": str(self.bin),
            "CARGO_HOME": str(self.scratch / "cargo"),
        }
        result = subprocess.run(
            ["bash", "-ec", script],
            cwd=self.checkout,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=TIMEOUT_SECONDS,
            check=False,
        )
        self.assertEqual(result.returncode, status, f"{script}\n{result.stdout}")
        return result.stdout

    def test_console_builds_with_only_the_prerequisites(self) -> None:
        self.copy_to_checkout("control-plane/console", "docs")
        self.shell("make console")
        self.assertTrue((self.checkout / "control-plane/console/dist/index.html").is_file())
        self.assertFalse(
            (self.checkout / ".test/venv").exists(), "the console needs no test dependencies"
        )
        self.assertEqual(self.shell("scripts/console"), "", "a second run has nothing to do")

    def test_missing_prerequisites_are_reported_together(self) -> None:
        self.hide_programs("make", "cc", "python3", "rustc", "cargo", "curl", "node")

        output = self.shell("scripts/set-up rust node receivers", status=1)
        self.assertEqual(output.count("set-up:"), 1, output)
        for expected in ("- make", "- a C compiler", "- Rust", "- Node.js", "- Python"):
            self.assertIn(expected, output)
        self.assertRegex(
            output,
            "sudo scripts/install-packages make gcc libc6-dev curl ca-certificates python3 && "
            "curl .*rustup",
        )
        self.assertFalse((self.checkout / ".test").exists())

    def test_macos_is_supported(self) -> None:
        self.install_fake_program("uname", "echo Darwin")
        self.assertEqual(self.shell("scripts/set-up --check node receivers"), "")

    def test_unsupported_versions_are_reported_together(self) -> None:
        self.install_fake_program("uname", "echo FreeBSD")
        self.install_fake_program("rustc", "echo rustc 1.63.0")
        self.install_fake_program("rustup", "exit 1")
        self.install_fake_program("python3", '[ "$1" = --version ] && echo Python 3.9.2')

        output = self.shell("scripts/set-up rust node receivers", status=1)
        for expected in ("found FreeBSD", "found 1.63.0", "found 3.9.2", "rustup update"):
            self.assertIn(expected, output)
        self.assertFalse((self.checkout / ".test").exists())

    def test_full_python_set_rejects_python_3_10(self) -> None:
        self.install_fake_program(
            "python3",
            'case "$*" in --version) echo Python 3.10.12 ;; *"(3, 10)"*) ;; *) exit 1 ;; esac',
        )

        self.shell("scripts/set-up --check receivers")
        self.assertIn(
            "Python 3.11 or newer", self.shell("scripts/set-up receivers python", status=1)
        )

    def test_check_downloads_nothing(self) -> None:
        self.assertEqual(
            self.shell("scripts/set-up --check rust console_packages receivers nextest"), ""
        )
        self.assertFalse((self.checkout / ".test").exists())

    def test_node_must_be_as_new_as_the_console_requires(self) -> None:
        package = json.loads((REPO_ROOT / "control-plane/console/package.json").read_text())
        oldest = int(package["engines"]["node"].removeprefix(">="))
        exit_code_by_version = {f"{oldest - 1}.9.0": 1, f"{oldest}.0.0": 0, "100.0.0": 0}

        for version, status in exit_code_by_version.items():
            with self.subTest(version):
                self.install_fake_program("node", f"echo v{version}")
                self.shell("scripts/set-up --check node", status)

        self.hide_programs("npm")
        self.shell("scripts/set-up --check node", status=1)

    def test_root_installs_all_packages_in_one_call(self) -> None:
        self.install_fake_program("id", "echo 0")
        self.hide_programs("shellcheck", "wrk")
        installer = (
            f"#!/bin/sh\necho \"$*\" >>calls\ncd '{self.bin}' && "
            "ln -s true shellcheck && ln -s true wrk\n"
        )
        (self.checkout / "scripts/install-packages").write_text(installer)

        self.shell("scripts/set-up shellcheck rust wrk")
        self.assertEqual((self.checkout / "calls").read_text(), "shellcheck wrk --optional\n")

    def test_images_prefer_a_running_docker(self) -> None:
        self.hide_programs("rustc", "cargo", "cc", "python3")
        self.install_fake_program("podman", 'echo "podman $*"')
        self.install_fake_program("docker", 'echo "docker $*"')
        self.assertEqual(self.shell("make images").count("docker build"), 3)
        self.assertEqual(self.shell("make images ENGINE=podman").count("podman build"), 3)

        self.install_fake_program("docker", "exit 1")
        self.assertEqual(self.shell("make images").count("podman build"), 3)

    def test_docker_context_includes_every_workspace_member(self) -> None:
        manifests = subprocess.check_output(
            ["git", "ls-files", "*Cargo.toml"], cwd=REPO_ROOT, text=True
        ).split()
        patterns = (REPO_ROOT / ".dockerignore").read_text().splitlines()
        for manifest in manifests:
            self.assertIn(f"!{Path(manifest).parts[0]}", patterns)

    def test_each_package_format_builds_only_its_own_tool(self) -> None:
        self.install_fake_program("dpkg-shlibdeps", "true")
        self.install_fake_program("cargo", 'echo "cargo $*"; [ "$1" = install ]')
        for target, required_tool, unused_tool in (
            ("deb", "cargo-deb", "cargo-generate-rpm"),
            ("rpm", "cargo-generate-rpm", "cargo-deb"),
        ):
            output = self.shell(f"make {target} PREBUILT_CONSOLE=1", status=2)
            self.assertIn(f"{required_tool}@", output)
            self.assertNotIn(unused_tool, output)
            self.assertIn("cargo build", output)

    def test_deb_reports_missing_dpkg_dev_before_compiling(self) -> None:
        self.hide_programs("dpkg-shlibdeps")
        self.assertIn("install-packages dpkg-dev", self.shell("make deb", status=2))
