"""A Debian root to install packages in, entered with chroot and a /proc of its own that goes with the process."""

import os
import pathlib
import shutil
import subprocess
import sys
from typing import NoReturn

TREE = pathlib.Path(__file__).resolve().parents[2]
TARGET = pathlib.Path(os.environ.get("CARGO_TARGET_DIR", TREE / "target")).resolve()
FOLDER = TARGET / "package-check"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}


def say(text: str) -> None:
    print(f"package-check: {text}", flush=True)


def fail(text: str) -> NoReturn:
    sys.exit(f"package-check: FAILED: {text}")


def run_here(*words: str | pathlib.Path) -> str:
    """Runs a command of this host."""
    done = subprocess.run([str(word) for word in words], text=True, capture_output=True)
    if done.returncode != 0:
        fail(f"{' '.join(map(str, words))} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def bootstrap(path: pathlib.Path, suite: str, *packages: str) -> None:
    """Installs a minimal Debian with the extra packages. `path` appears only when the installation is complete."""
    subprocess.run([TREE / "scripts/set-up", "debootstrap"], check=True)
    partial = path.with_name(f"{path.name}.partial")
    shutil.rmtree(partial, ignore_errors=True)
    partial.mkdir(parents=True)

    include = [f"--include={','.join(packages)}"] if packages else []
    # In its own mount namespace, an interrupted debootstrap can't leave /proc mounted.
    run_here("unshare", "--mount", "debootstrap", "--variant=minbase", *include, suite, partial)
    shutil.rmtree(path, ignore_errors=True)
    partial.rename(path)


class Root:
    def __init__(self, path: pathlib.Path) -> None:
        self.path = path

    @classmethod
    def make(cls, path: pathlib.Path) -> "Root":
        """A fresh copy of a base that debootstrap makes once."""
        base = FOLDER / "base"
        if not (base / "etc/debian_version").exists():
            say(f"making a Debian root in {base}")
            bootstrap(base, "bookworm")
        shutil.rmtree(path, ignore_errors=True)
        run_here("cp", "--archive", base, path)
        return cls(path)

    def command(self, *words: str, user: str | None = None) -> list[str]:
        enter = ["chroot"] + ([f"--userspec={user}:{user}"] if user else []) + [str(self.path), *words]
        mount = 'mount -t proc proc "$0"/proc && exec "$@"'
        return ["unshare", "--mount", "sh", "-c", mount, str(self.path), *enter]

    def run(self, *words: str, user: str | None = None) -> str:
        done = subprocess.run(self.command(*words, user=user), env=ENVIRONMENT, text=True, capture_output=True)
        if done.returncode != 0:
            fail(f"{' '.join(words)} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout.strip()

    def start(self, log: pathlib.Path, *words: str, user: str) -> subprocess.Popen[bytes]:
        with open(log, "ab") as output:
            return subprocess.Popen(self.command(*words, user=user), env=ENVIRONMENT, stdout=output, stderr=output)

    def set(self, config: str, **changes: tuple[str, str]) -> None:
        """Sets commented keys of a configuration file, each of which must be there exactly once."""
        file = self.path / "etc/hyperverge" / config
        text = file.read_text()
        for old, new in changes.values():
            if text.count(f"\n#{old}\n") != 1:
                fail(f"{config} does not hold `#{old}` once")
            text = text.replace(f"\n#{old}\n", f"\n{new}\n")
        file.write_text(text)
