"""Measures how long `hyperverge apply` takes for new monitors, and again when nothing changes."""

import argparse
import subprocess
import time
from pathlib import Path

from harness.installation import new_installation
from harness.programs import clean_environment

TEAM_COUNT = 20


def write_files(directory: Path, count: int) -> None:
    """Writes one file per monitor. The installation has no agents, so no target is contacted."""
    directory.mkdir()
    for number in range(count):
        name = f"service-{number}"
        (directory / f"{name}.yaml").write_text(
            f"kind: Monitor\nname: {name}\ntarget: https://{name}.example.com/\n"
            f"labels: {{ team: t{number % TEAM_COUNT} }}\n"
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the directory of the binaries")
    parser.add_argument("--monitors", type=int, required=True)
    options = parser.parse_args()

    with new_installation(options.programs, settings={}) as installation:
        files = installation.directory / "files"
        write_files(files, options.monitors)
        token = installation.api.call("POST", "api-tokens", {"name": "files", "role": "editor"})
        environment = {
            **clean_environment(),
            "HYPERVERGE_URL": f"http://{installation.address}",
            "HYPERVERGE_TOKEN": token["token"],
        }
        cli = str(installation.bin_dir / "hyperverge")
        command = [cli, "apply", "--file", str(files), "--source", "files", "--yes"]

        for case in ("all are new", "nothing changes"):
            started = time.monotonic()
            subprocess.run(command, env=environment, check=True, stdout=subprocess.DEVNULL)
            print(f"{options.monitors} monitors, {case}: {time.monotonic() - started:.1f} s")


if __name__ == "__main__":
    main()
