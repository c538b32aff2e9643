"""Compares HyperVerge's CPU usage with Prometheus, blackbox_exporter and Alertmanager.

Both systems run the same checks, first with healthy targets and then with half of them failing.
Prometheus alerts when two of three regions fail, with a 5 s group wait. CPU time is summed over
each system's processes.
"""

import json
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from harness.addresses import free_address, is_listening
from harness.clock import HarnessError, sleep, wait_for
from harness.installation import Installation
from harness.limits import REGIONS, START_TIMEOUT

from .large_installation import large_installation
from .storm import (
    MEASUREMENT_SECONDS,
    TARGET_HOST_COUNT,
    WARM_UP_SECONDS,
    serve_nginx_targets,
    start_workload,
)
from .usage import server_cpu_seconds

MIN_STEADY_CPU_RATIO = 6
MIN_OUTAGE_CPU_RATIO = 4


def build_prometheus_configs(
    urls: list[str], interval: int, exporter: str, alertmanager: str, webhook: str
) -> dict[str, object]:
    """Returns the contents of each configuration file, keyed by file name without `.yml`."""
    relabel_rules: list[object] = [
        {"source_labels": ["__address__"], "target_label": label}
        for label in ("instance", "__param_target")
    ]
    relabel_rules.append({"target_label": "__address__", "replacement": exporter})

    job = {
        "metrics_path": "/probe",
        "static_configs": [{"targets": urls}],
        "relabel_configs": relabel_rules,
    }
    quorum_rule = {"alert": "Down", "expr": "count by (instance) (probe_success == 0) >= 2"}
    return {
        "exporter": {
            "modules": {"http_2xx": {"prober": "http", "http": {"preferred_ip_protocol": "ip4"}}}
        },
        "manager": {
            "route": {"receiver": "webhook", "group_wait": "5s", "group_interval": "1m"},
            "receivers": [
                {"name": "webhook", "webhook_configs": [{"url": webhook, "max_alerts": 100}]}
            ],
        },
        "rules": {"groups": [{"name": "quorum", "rules": [quorum_rule]}]},
        "server": {
            "global": {
                "scrape_interval": f"{interval}s",
                "scrape_timeout": f"{min(interval, 10)}s",
                "evaluation_interval": "15s",
            },
            "rule_files": ["rules.yml"],
            "scrape_configs": [job | {"job_name": region} for region in REGIONS],
            "alerting": {"alertmanagers": [{"static_configs": [{"targets": [alertmanager]}]}]},
        },
    }


@contextmanager
def run_prometheus_stack(
    installation: Installation, urls: list[str], interval: int, notifications: list[bytes]
) -> Iterator[Callable[[], float]]:
    """Runs the Prometheus stack, and yields a function that returns its total CPU seconds."""

    async def receive_webhook(_headers: object, body: bytes) -> int:
        notifications.append(body)
        return 200

    directory = installation.directory
    webhook = (
        f"http://{installation.servers.listen(next(installation.target_hosts), receive_webhook)}/"
    )
    exporter, alertmanager, server = (
        free_address(next(installation.target_hosts)) for _ in range(3)
    )
    for name, content in build_prometheus_configs(
        urls, interval, exporter, alertmanager, webhook
    ).items():
        (directory / f"{name}.yml").write_text(json.dumps(content))

    commands = {
        exporter: ["prometheus-blackbox-exporter", "--config.file=exporter.yml"],
        alertmanager: [
            "prometheus-alertmanager",
            "--config.file=manager.yml",
            "--storage.path=alerts",
            "--cluster.listen-address=",
        ],
        server: ["prometheus", "--config.file=server.yml", "--storage.tsdb.path=series"],
    }

    with ExitStack() as stack:
        pids = []
        for address, command in commands.items():
            options = [f"--web.listen-address={address}", "--log.level=error"]
            process = stack.enter_context(
                subprocess.Popen([*command, *options], cwd=directory, stderr=subprocess.DEVNULL)
            )
            stack.callback(process.kill)
            pids.append(process.pid)
        wait_for("the peer", lambda: all(map(is_listening, commands)), START_TIMEOUT)
        # `~pid << 3 | 2` is the Linux clock ID for a process's CPU time. See
        # clock_getcpuclockid(3).
        yield lambda: sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def measure_cpu_usage(
    name: str,
    installation: Installation,
    read_cpu_seconds: Callable[[], float],
    notifications: list[bytes],
    interval: int,
) -> list[float]:
    """Returns the average number of CPU cores in use: first before the outage, then during it."""

    def measure_cores(seconds: float) -> float:
        cpu_before = read_cpu_seconds()
        sleep(seconds)
        return (read_cpu_seconds() - cpu_before) / seconds

    sleep(interval + WARM_UP_SECONDS)
    steady_cores = measure_cores(interval)
    (installation.directory / "odd").touch()
    outage_cores = measure_cores(2 * MEASUREMENT_SECONDS)
    (installation.directory / "odd").unlink()

    if not any(b"odd" in notification for notification in notifications) or any(
        b"even-" in notification or b"/even/" in notification for notification in notifications
    ):
        raise HarnessError(f"{name} does not notify of exactly the failing half")
    print(f"{name}: {steady_cores:.3f} cores at rest, {outage_cores:.3f} in the outage", flush=True)
    return [steady_cores, outage_cores]


def run(bin_dir: Path, postgres_url: str | None, monitor_count: int, interval: int) -> list[str]:
    """Runs the benchmark, and returns a description of each missed goal."""
    with (
        large_installation(bin_dir, postgres_url, REGIONS) as installation,
        serve_nginx_targets(installation) as addresses,
    ):
        urls = [
            f"http://{addresses[index % TARGET_HOST_COUNT]}/{'odd' if index % 2 else 'even'}/{index}"
            for index in range(monitor_count)
        ]
        alerts: list[bytes] = []
        with run_prometheus_stack(installation, urls, interval, alerts) as prometheus_cpu_seconds:
            prometheus_cores = measure_cpu_usage(
                "Prometheus", installation, prometheus_cpu_seconds, alerts, interval
            )

        def read_cpu_seconds() -> float:
            return server_cpu_seconds(installation, postgres_url) + sum(
                agent.cpu_seconds() for agent in installation.agents.values()
            )

        hyperverge_cores = measure_cpu_usage(
            "HyperVerge",
            installation,
            read_cpu_seconds,
            start_workload(installation, addresses, monitor_count, interval),
            interval,
        )

    steady_ratio, outage_ratio = (
        prometheus / hyperverge
        for prometheus, hyperverge in zip(prometheus_cores, hyperverge_cores, strict=True)
    )
    print(
        f"Prometheus needs {steady_ratio:.1f} times our CPU time at rest, "
        f"and {outage_ratio:.1f} times in the outage"
    )

    meets_outage_goal = outage_ratio >= MIN_OUTAGE_CPU_RATIO
    meets_steady_goal = steady_ratio >= MIN_STEADY_CPU_RATIO
    goals = {
        f"Prometheus needs {MIN_STEADY_CPU_RATIO} times our CPU time at rest": meets_steady_goal,
        f"Prometheus needs {MIN_OUTAGE_CPU_RATIO} times our CPU time in the outage": meets_outage_goal,
    }
    return [goal for goal, is_met in goals.items() if not is_met]
