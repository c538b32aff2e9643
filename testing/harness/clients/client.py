"""The interface through which the round trips use a generated client."""

import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

from ..clock import Broken

Json = dict[str, Any]


@dataclass(frozen=True)
class Call:
    operation: str
    id: str | None = None
    body: Json | None = None
    merge: bool = False
    # Whether the body is a patch of a few fields, rather than a whole resource.
    is_partial: bool = False
    # The operation that returned the body, if the call writes a response back.
    read_by: str | None = None


class Client(Protocol):
    def send(self, call: Call) -> tuple[int, Any]:
        """Returns the HTTP status, and the response as the client parsed it."""


def run(directory: Path, *command: str, env: dict[str, str] | None = None) -> str:
    result = subprocess.run(
        command, cwd=directory, env=env, capture_output=True, text=True, check=False
    )
    if result.returncode != 0:
        raise Broken(f"{' '.join(command)} failed:\n{result.stdout[-6000:]}{result.stderr[-6000:]}")
    return result.stdout
