"""The same checks by Prometheus with blackbox_exporter and Alertmanager, and then by HyperVerge: at rest, and while half of them fail.

The peer alerts when two of three regions fail, and groups for 5 s. Each side's CPU time is that of all its processes.
"""

import json
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from harness.addresses import free_address, listens
from harness.clock import Broken, sleep, wait_for
from harness.installation import Installation
from harness.limits import REGIONS, START_DEADLINE

from .large import large_installation
from .storm import HOSTS, MEASURED, WARM_UP, furnish, targets
from .usage import cpu_seconds

GOAL_AT_REST, GOAL_IN_OUTAGE = 6, 4


def peer_files(
    urls: list[str], interval: int, exporter: str, manager: str, webhook: str
) -> dict[str, object]:
    """The configuration files by name. JSON is valid YAML."""
    relabelling: list[object] = [
        {"source_labels": ["__address__"], "target_label": it}
        for it in ("instance", "__param_target")
    ]
    relabelling.append({"target_label": "__address__", "replacement": exporter})
    job = {
        "metrics_path": "/probe",
        "static_configs": [{"targets": urls}],
        "relabel_configs": relabelling,
    }
    quorum = {"alert": "Down", "expr": "count by (instance) (probe_success == 0) >= 2"}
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
        "rules": {"groups": [{"name": "quorum", "rules": [quorum]}]},
        "server": {
            "global": {
                "scrape_interval": f"{interval}s",
                "scrape_timeout": f"{min(interval, 10)}s",
                "evaluation_interval": "15s",
            },
            "rule_files": ["rules.yml"],
            "scrape_configs": [job | {"job_name": region} for region in REGIONS],
            "alerting": {"alertmanagers": [{"static_configs": [{"targets": [manager]}]}]},
        },
    }


@contextmanager
def peer(
    site: Installation, urls: list[str], interval: int, notifications: list[bytes]
) -> Iterator[Callable[[], float]]:
    """Runs the three programs. Yields their clock of CPU time."""

    async def receive(_headers: object, body: bytes) -> int:
        notifications.append(body)
        return 200

    folder, webhook = (
        site.folder,
        f"http://{site.servers.listen(next(site.target_hosts), receive)}/",
    )
    exporter, manager, server = (free_address(next(site.target_hosts)) for _ in range(3))
    for name, content in peer_files(urls, interval, exporter, manager, webhook).items():
        (folder / f"{name}.yml").write_text(json.dumps(content))
    commands = {
        exporter: ["prometheus-blackbox-exporter", "--config.file=exporter.yml"],
        manager: [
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
                subprocess.Popen([*command, *options], cwd=folder, stderr=subprocess.DEVNULL)
            )
            stack.callback(process.kill)
            pids.append(process.pid)
        wait_for("the peer", lambda: all(map(listens, commands)), START_DEADLINE)
        yield lambda: sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def measure(
    name: str,
    site: Installation,
    clock: Callable[[], float],
    notifications: list[bytes],
    interval: int,
) -> list[float]:
    """The cores at rest, and in the outage."""

    def cores(seconds: float) -> float:
        before = clock()
        sleep(seconds)
        return (clock() - before) / seconds

    sleep(interval + WARM_UP)
    rest = cores(interval)
    (site.folder / "odd").touch()
    outage = cores(2 * MEASURED)
    (site.folder / "odd").unlink()
    if not any(b"odd" in one for one in notifications) or any(
        b"even-" in one or b"/even/" in one for one in notifications
    ):
        raise Broken(f"{name} does not notify of exactly the failing half")
    print(f"{name}: {rest:.3f} cores at rest, {outage:.3f} in the outage", flush=True)
    return [rest, outage]


def run(programs: Path, postgres: str | None, count: int, interval: int) -> list[str]:
    """Returns the goals that it missed."""
    with large_installation(programs, postgres, REGIONS) as site, targets(site) as addresses:
        urls = [
            f"http://{addresses[n % HOSTS]}/{'odd' if n % 2 else 'even'}/{n}" for n in range(count)
        ]
        alerts: list[bytes] = []
        with peer(site, urls, interval, alerts) as peer_clock:
            theirs = measure("Prometheus", site, peer_clock, alerts, interval)

        def clock() -> float:
            return cpu_seconds(site, postgres) + sum(
                agent.cpu_seconds() for agent in site.agents.values()
            )

        ours = measure(
            "HyperVerge", site, clock, furnish(site, addresses, count, interval), interval
        )
    rest, outage = (peers / own for peers, own in zip(theirs, ours, strict=True))
    print(
        f"Prometheus needs {rest:.1f} times our CPU time at rest, and {outage:.1f} times in the outage"
    )
    goals = {
        f"Prometheus needs {GOAL_AT_REST} times our CPU time at rest": rest >= GOAL_AT_REST,
        f"Prometheus needs {GOAL_IN_OUTAGE} times our CPU time in the outage": outage
        >= GOAL_IN_OUTAGE,
    }
    return [goal for goal, holds in goals.items() if not holds]
