"""Defines the interface through which the tests call each generated API client."""

import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

from ..clock import HarnessError

Json = dict[str, Any]


@dataclass(frozen=True)
class OperationCall:
    operation: str
    id: str | None = None
    body: Json | None = None
    merge: bool = False
    # Whether the body is a patch of a few fields, rather than a whole resource.
    is_partial: bool = False
    # If the body is an earlier response, this is the ID of the operation that returned it.
    source_operation: str | None = None


class Client(Protocol):
    def send(self, call: OperationCall) -> tuple[int, Any]:
        """Returns the HTTP status, and the response as the client parsed it."""


def run_command(directory: Path, *command: str, env: dict[str, str] | None = None) -> str:
    result = subprocess.run(
        command, cwd=directory, env=env, capture_output=True, text=True, check=False
    )
    if result.returncode != 0:
        raise HarnessError(
            f"{' '.join(command)} failed:\n{result.stdout[-6000:]}{result.stderr[-6000:]}"
        )
    return result.stdout
