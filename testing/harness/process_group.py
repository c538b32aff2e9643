"""Runs a test in a child process, and then kills any servers that the test left running."""

import os
import shlex
import signal
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path


def run_in_process_group(command: Sequence[str], cwd: Path) -> None:
    """Runs a command, and fails if the command fails.

    Afterwards, this function always kills the command's process group, even after a timeout.
    """
    with subprocess.Popen(command, cwd=cwd, stdin=subprocess.DEVNULL, process_group=0) as process:
        try:
            exit_code = process.wait()
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)

    assert exit_code == 0, f"`{shlex.join(command)}` exited with code {exit_code}"
