"""Waiting, which ends at once when the run is interrupted, and the times of the API."""

import threading
import time
from collections.abc import Callable
from datetime import UTC, datetime

from .limits import POLL

INTERRUPTED = threading.Event()


class Broken(Exception):
    """The test cannot go on, for example because a program does not start."""


def sleep(seconds: float) -> None:
    if INTERRUPTED.wait(max(0.0, seconds)):
        raise Broken("the run was interrupted")


def sleep_until(at: float) -> None:
    sleep(at - time.time())


def wait_for(what: str, condition: Callable[[], bool], seconds: float) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise Broken(f"waited {seconds:.0f} s for {what}")
        sleep(POLL)


def to_text(at: float) -> str:
    return datetime.fromtimestamp(at, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def from_text(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def duration(seconds: float) -> str:
    return f"{round(seconds * 1000)}ms"
