"""Helpers for waiting, and for converting the API's time formats. Waits can be interrupted."""

import threading
import time
from collections.abc import Callable
from datetime import UTC, datetime

from .limits import POLL_INTERVAL, WAIT_TIMEOUT

INTERRUPTED = threading.Event()


class HarnessError(Exception):
    """Raised when a test cannot continue, for example because a process failed to start."""


def sleep(seconds: float) -> None:
    if INTERRUPTED.wait(max(0.0, seconds)):
        raise HarnessError("the run was interrupted")


def sleep_until(at: float) -> None:
    sleep(at - time.time())


def wait_for(
    description: str,
    condition: Callable[[], object],
    seconds: float = WAIT_TIMEOUT,
    interval: float = POLL_INTERVAL,
) -> None:
    """Polls until `condition` returns a truthy value, and raises an error on timeout."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise HarnessError(f"timed out after {seconds:.0f} s waiting for {description}")
        sleep(interval)


def format_timestamp(at: float) -> str:
    return datetime.fromtimestamp(at, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def parse_timestamp(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def format_duration(seconds: float) -> str:
    return f"{round(seconds * 1000)}ms"
