"""Interruptible waits, and conversions for the API's time formats."""

import threading
import time
from collections.abc import Callable
from datetime import UTC, datetime

from .limits import POLL, WAIT_TIMEOUT

INTERRUPTED = threading.Event()


class Broken(Exception):
    """The test cannot continue, for example because a process failed to start."""


def sleep(seconds: float) -> None:
    if INTERRUPTED.wait(max(0.0, seconds)):
        raise Broken("the run was interrupted")


def sleep_until(at: float) -> None:
    sleep(at - time.time())


def wait_for(
    description: str, condition: Callable[[], object], seconds: float = WAIT_TIMEOUT
) -> None:
    """Polls until `condition` returns a truthy value, and raises an error on timeout."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise Broken(f"timed out after {seconds:.0f} s waiting for {description}")
        sleep(POLL)


def to_text(at: float) -> str:
    return datetime.fromtimestamp(at, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def from_text(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def duration(seconds: float) -> str:
    return f"{round(seconds * 1000)}ms"
