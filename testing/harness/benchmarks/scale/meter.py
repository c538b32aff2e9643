"""Measures the phases of a storm: CPU time, memory, and how long a person waits for answers."""

import time
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from statistics import median

from harness.clock import sleep
from harness.installation import Installation
from harness.programs import ControlPlane

from .database import number
from .profile import Profile
from .usage import cpu_seconds, peak_megabytes, seconds_of, written_bytes

READS = ("incidents?state=unresolved", "groups?state=open", "monitors?state=down")
# The console asks for changes of the board this often.
ASK_EVERY = 2
LAG_EVERY = 5
COMPLETE_THROUGH = "SELECT coalesce(min(complete_through), 0) FROM agents"


@dataclass(frozen=True)
class Phase:
    seconds: float
    cores: float
    slowest: float
    first_page: float
    bytes_per_second: float
    # The longest, in seconds.
    lag: float


@dataclass
class Meter:
    site: Installation
    postgres: str | None
    replicas: list[ControlPlane]
    notifications: list[bytes]
    profile: Profile | None = None
    board: str = "board"

    def megabytes(self) -> list[int]:
        return [peak_megabytes(one) for one in self.replicas]

    def cpu_seconds(self) -> list[float]:
        """Of each replica, and last of PostgreSQL."""
        own = [one.cpu_seconds() for one in self.replicas]
        return [*own, cpu_seconds(self.site, self.postgres) - own[0]]

    def lag(self) -> float:
        """For how many seconds the results of the slowest agent are incomplete."""
        return time.time() - number(self.site, COMPLETE_THROUGH) / 1000

    def follow_board(self) -> None:
        self.board = f"board?since={self.site.api.call('GET', self.board)['next']}"

    def ask(self) -> dict[str, float]:
        call, edit = self.site.api.call, {"labels": {"at": str(int(time.time()))}}
        requests: dict[str, Callable[[], object]] = {
            "first page": partial(call, "GET", "board/page?limit=200")
        }
        requests["whole board" if self.board == "board" else "board"] = self.follow_board
        requests |= {path.partition("?")[0]: partial(call, "GET", path) for path in READS}
        requests["edit"] = partial(call, "PATCH", "monitors/idle", edit)
        return {name: seconds_of(request) for name, request in requests.items()}

    def phase(
        self,
        name: str,
        seconds: float,
        asks: bool = True,
        until: Callable[[], bool] = bool,
        pause: float = 0.5,
    ) -> Phase:
        """With `asks`, a person opens the console and stays."""
        before, began, self.board = self.cpu_seconds(), time.monotonic(), "board"
        written = written_bytes(self.replicas, self.postgres)
        waits: dict[str, list[float]] = defaultdict(list)
        lags: list[float] = []
        while time.monotonic() - began < seconds and not until():
            if time.monotonic() - began >= LAG_EVERY * len(lags):
                lags.append(self.lag())
            for request, waited in (self.ask() if asks else {}).items():
                waits[request].append(waited)
            sleep(ASK_EVERY if asks else pause)
        self.site.require_alive()
        took = time.monotonic() - began
        cores = [
            (after - one) / max(took, pause)
            for one, after in zip(before, self.cpu_seconds(), strict=True)
        ]
        used = f"{sum(cores):.1%} of a core ({' + '.join(f'{one:.1%}' for one in cores)}), {self.megabytes()} MB"
        rate = (written_bytes(self.replicas, self.postgres) - written) / max(took, pause)
        used += f", writes {rate / 1000:.0f} KB/s"
        lag = max([*lags, self.lag()])
        print(
            f"{name}: {took:.0f} s, {used}, {len(self.notifications)} notifications, up to {lag:.0f} s behind",
            flush=True,
        )
        if waits:
            print(
                "  median/slowest s:",
                ", ".join(f"{it} {median(s):.2f}/{max(s):.2f}" for it, s in waits.items()),
                flush=True,
            )
        if self.profile:
            print(self.profile.report(), flush=True)
        return Phase(
            took,
            sum(cores),
            max(map(max, waits.values()), default=0),
            max(waits["first page"], default=0),
            rate,
            lag,
        )
