"""Two installations check side by side: one without tracing, and one with `trace: true` and sampled export.

A second pair starts in the other order, because two equal processes already differ in CPU time.
The exit code is 1 if control plane and agent together take more than the goal.
"""

import argparse
import os
import sys
import tempfile
import time
from collections.abc import Mapping
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from statistics import geometric_mean

from harness.api import STORED
from harness.clock import sleep, wait_for
from harness.collector import Collector
from harness.http_servers import PATH
from harness.installation import Installation, new_installation
from harness.limits import START_DEADLINE

GOAL = 1.03
INTERVAL = 5
# New monitors cause work of their own, which must be over on both sides.
WARM_UP = 45
REQUESTS_A_SECOND = 5


@dataclass(frozen=True)
class Usage:
    """CPU seconds, and the checks that they were for."""

    control_plane: float
    agent: float
    checks: float

    def since(self, before: "Usage") -> "Usage":
        return Usage(
            self.control_plane - before.control_plane,
            self.agent - before.agent,
            self.checks - before.checks,
        )


class Side:
    """An installation with one agent and a target. `variables` configure its export."""

    def __init__(self, stack: ExitStack, programs: Path, variables: Mapping[str, str]) -> None:
        self.paths: set[str] = set()
        self.headers = 0
        for name in [name for name in os.environ if name.startswith("OTEL_")]:
            del os.environ[name]
        os.environ.update(variables)
        installation = stack.enter_context(new_installation(programs, settings={}))
        self.api, self.control_plane = installation.api, installation.control_plane
        self.target = installation.servers.listen(installation.host, self.answer)
        self.agent = installation.connect_agent("eu")

    def apply(self, monitors: int, trace: bool) -> None:
        shared = {"kind": "Monitor", "interval": f"{INTERVAL}s", "trace": trace}
        resources = [
            shared | {"name": f"m-{n}", "target": f"http://{self.target}/{n}"}
            for n in range(monitors)
        ]
        assert self.api.call("POST", "apply", {"source": "cost", "resources": resources})["applied"]

    async def answer(self, headers: Mapping[str, str], _body: bytes) -> int:
        self.paths.add(headers[PATH])
        self.headers += "traceparent" in headers
        return 200

    def usage(self) -> Usage:
        return Usage(
            self.control_plane.cpu_seconds(), self.agent.cpu_seconds(), self.api.metric(STORED)
        )


def measure(
    programs: Path, monitors: int, seconds: int, ratio: float, is_traced_first: bool
) -> tuple[Usage, Usage]:
    """The usage without tracing, and with it."""
    with ExitStack() as stack:
        folder = Path(
            stack.enter_context(tempfile.TemporaryDirectory(prefix="hyperverge-collector-"))
        )
        collector = Collector(stack.enter_context(closing(Installation(programs, folder, {}))))
        sampler = {
            "OTEL_TRACES_SAMPLER": "parentbased_traceidratio",
            "OTEL_TRACES_SAMPLER_ARG": str(ratio),
        }
        export = sampler | {"OTEL_EXPORTER_OTLP_ENDPOINT": collector.url}
        order = [
            Side(stack, programs, export if exports else {})
            for exports in (is_traced_first, not is_traced_first)
        ]
        plain, traced = order[::-1] if is_traced_first else order
        for side in order:
            side.apply(monitors, trace=side is traced)
        wait_for(
            "a check of every monitor",
            lambda: len(plain.paths) == len(traced.paths) == monitors,
            START_DEADLINE,
        )
        sleep(WARM_UP)
        before, end = (plain.usage(), traced.usage()), time.time() + seconds
        while time.time() < end:
            for side in order:
                side.api.call("GET", "monitors/m-0")
            order = order[::-1]
            sleep(1 / REQUESTS_A_SECOND)
        used = plain.usage().since(before[0]), traced.usage().since(before[1])
        exported = sum(span.name == "check" for span in collector.spans)
        print(f"{exported} of {traced.headers} checks were exported")
        assert not plain.headers and exported > ratio * used[1].checks / 2, (
            "the sides do not differ as they should"
        )
        assert min(one.checks for one in used) >= 0.9 * monitors * seconds / INTERVAL, (
            f"checks are missing: {used}"
        )
        return used


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.tracing_cost", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the folder with the control plane and the agent"
    )
    parser.add_argument(
        "--monitors", type=int, default=1_000, help=f"of each installation, every {INTERVAL} s"
    )
    parser.add_argument("--seconds", type=int, default=75, help="of each half")
    parser.add_argument(
        "--ratio", type=float, default=0.01, help="the share of traces that are exported"
    )
    options = parser.parse_args()
    halves = [
        measure(options.programs, options.monitors, options.seconds, options.ratio, first)
        for first in (False, True)
    ]

    def report(*programs: str) -> float:
        # Both sides have the same schedule. Their counts differ only by a batch that is under way.
        times = [
            [sum(getattr(side, program) for program in programs) for side in half]
            for half in halves
        ]
        factor = geometric_mean(traced / plain for plain, traced in times)
        each = "; ".join(f"{plain:.3f} s without, {traced:.3f} s with" for plain, traced in times)
        print(f"{' + '.join(programs)}: {factor - 1:+.1%} ({each})")
        return factor

    print(
        f"Stored checks: {[int(side.checks) for half in halves for side in half]}. Goal: at most {GOAL - 1:+.0%}"
    )
    report("control_plane")
    report("agent")
    return 0 if report("control_plane", "agent") <= GOAL else 1


sys.exit(main())
