"""Measures the CPU overhead of sampled tracing, using a traced and an untraced installation.

The measurement is repeated with the start order reversed, because even identical processes differ
in CPU time. Exits with 1 if the combined overhead of control plane and agent exceeds the goal.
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

from harness.api import STORED_RESULTS_METRIC
from harness.clock import sleep, wait_for
from harness.collector import Collector
from harness.http_servers import PATH_HEADER
from harness.installation import Installation, new_installation
from harness.limits import START_TIMEOUT

MAX_TRACED_CPU_RATIO = 1.03
CHECK_INTERVAL_SECONDS = 5
# New monitors trigger background jobs in the control plane. Wait for those jobs before measuring.
WARM_UP_SECONDS = 45
API_REQUESTS_PER_SECOND = 5


@dataclass(frozen=True)
class CpuUsage:
    """The CPU seconds used by each process, and the number of checks stored."""

    control_plane: float
    agent: float
    checks: float

    def since(self, usage_before: "CpuUsage") -> "CpuUsage":
        return CpuUsage(
            self.control_plane - usage_before.control_plane,
            self.agent - usage_before.agent,
            self.checks - usage_before.checks,
        )


class MeasuredInstallation:
    """An installation with one agent and one target.

    `variables` holds the environment variables that configure OpenTelemetry export.
    """

    def __init__(self, stack: ExitStack, bin_dir: Path, variables: Mapping[str, str]) -> None:
        self.requested_paths: set[str] = set()
        self.traced_requests = 0
        for name in [name for name in os.environ if name.startswith("OTEL_")]:
            del os.environ[name]
        os.environ.update(variables)
        installation = stack.enter_context(new_installation(bin_dir, settings={}))
        self.api = installation.api
        self.control_plane = installation.control_plane
        self.target = installation.servers.listen(installation.host, self.handle_check)
        self.agent = installation.connect_agent("eu")

    def apply_monitors(self, monitors: int, trace: bool) -> None:
        common_fields = {
            "kind": "Monitor",
            "interval": f"{CHECK_INTERVAL_SECONDS}s",
            "trace": trace,
        }
        resources = [
            common_fields | {"name": f"m-{index}", "target": f"http://{self.target}/{index}"}
            for index in range(monitors)
        ]
        assert self.api.call("POST", "apply", {"source": "cost", "resources": resources})["applied"]

    async def handle_check(self, headers: Mapping[str, str], _body: bytes) -> int:
        self.requested_paths.add(headers[PATH_HEADER])
        self.traced_requests += "traceparent" in headers
        return 200

    def usage(self) -> CpuUsage:
        return CpuUsage(
            self.control_plane.cpu_seconds(),
            self.agent.cpu_seconds(),
            self.api.metric(STORED_RESULTS_METRIC),
        )


def measure_cpu_usage(
    bin_dir: Path, monitors: int, seconds: int, sample_ratio: float, is_traced_first: bool
) -> tuple[CpuUsage, CpuUsage]:
    """Returns the CPU usage of the untraced and the traced installation, in that order."""
    with ExitStack() as stack:
        directory = Path(
            stack.enter_context(tempfile.TemporaryDirectory(prefix="hyperverge-collector-"))
        )
        collector = Collector(stack.enter_context(closing(Installation(bin_dir, directory, {}))))
        sampler_variables = {
            "OTEL_TRACES_SAMPLER": "parentbased_traceidratio",
            "OTEL_TRACES_SAMPLER_ARG": str(sample_ratio),
        }
        export_variables = sampler_variables | {"OTEL_EXPORTER_OTLP_ENDPOINT": collector.url}
        start_order = [
            MeasuredInstallation(stack, bin_dir, export_variables if is_traced else {})
            for is_traced in (is_traced_first, not is_traced_first)
        ]
        untraced, traced = start_order[::-1] if is_traced_first else start_order

        for measured_installation in start_order:
            measured_installation.apply_monitors(monitors, trace=measured_installation is traced)
        wait_for(
            "a check of every monitor",
            lambda: len(untraced.requested_paths) == len(traced.requested_paths) == monitors,
            START_TIMEOUT,
        )
        sleep(WARM_UP_SECONDS)

        usage_before = (untraced.usage(), traced.usage())
        end = time.time() + seconds
        while time.time() < end:
            for measured_installation in start_order:
                measured_installation.api.call("GET", "monitors/m-0")
            start_order = start_order[::-1]
            sleep(1 / API_REQUESTS_PER_SECOND)

        usages = untraced.usage().since(usage_before[0]), traced.usage().since(usage_before[1])
        exported_span_count = sum(span.name == "check" for span in collector.spans)
        print(f"{exported_span_count} of {traced.traced_requests} checks were exported")
        assert (
            not untraced.traced_requests
            and exported_span_count > sample_ratio * usages[1].checks / 2
        ), "the sides do not differ as they should"
        min_checks = 0.9 * monitors * seconds / CHECK_INTERVAL_SECONDS
        assert min(usage.checks for usage in usages) >= min_checks, f"checks are missing: {usages}"
        return usages


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.tracing_cost", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the directory that contains the control plane and the agent"
    )
    parser.add_argument(
        "--monitors",
        type=int,
        default=1_000,
        help=f"per installation, checked every {CHECK_INTERVAL_SECONDS} s",
    )
    parser.add_argument("--seconds", type=int, default=75, help="duration of each run")
    parser.add_argument("--ratio", type=float, default=0.01, help="the trace sampling ratio")

    options = parser.parse_args()
    runs = [
        measure_cpu_usage(
            options.programs, options.monitors, options.seconds, options.ratio, is_traced_first
        )
        for is_traced_first in (False, True)
    ]

    def report_overhead(*processes: str) -> float:
        # Both installations run the same checks, so their total CPU times can be compared directly.
        times = [
            [sum(getattr(usage, process) for process in processes) for usage in run] for run in runs
        ]
        factor = geometric_mean(traced / untraced for untraced, traced in times)
        details = "; ".join(
            f"{untraced:.3f} s without, {traced:.3f} s with" for untraced, traced in times
        )
        print(f"{' + '.join(processes)}: {factor - 1:+.1%} ({details})")
        return factor

    print(
        f"Stored checks: {[int(usage.checks) for run in runs for usage in run]}. Goal: "
        f"at most {MAX_TRACED_CPU_RATIO - 1:+.0%}"
    )
    report_overhead("control_plane")
    report_overhead("agent")
    return 0 if report_overhead("control_plane", "agent") <= MAX_TRACED_CPU_RATIO else 1


sys.exit(main())
