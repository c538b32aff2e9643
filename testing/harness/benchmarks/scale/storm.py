"""Benchmarks a mass outage.

First, half of the monitors fail. Then an unrelated monitor fails. Finally, all monitors recover.
"""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from harness.addresses import free_address
from harness.clock import wait_for
from harness.installation import Installation
from harness.limits import REGIONS, START_TIMEOUT

from .database import query_int
from .large_installation import large_installation, start_replicas
from .meter import PhaseMeter, PhaseStats
from .profile import PROFILE_LOG_LEVEL, TransactionProfile

TARGET_HOST_COUNT = 200
MAX_MONITORS_FOR_STRICT_GOALS = 10_000
APPLY_BATCH_SIZE = 500
# Some monitors join an alert group after its first alert. The control plane reports those monitors
# a minute after that alert.
ALERT_GROUP_SETTLE_SECONDS = 60
# The alert, one update with the monitors that failed later, and the recovery.
MAX_OUTAGE_MESSAGES = 3
WARM_UP_SECONDS = 15
# Some background tasks run once a minute. The measurement must be long enough to include them.
MEASUREMENT_SECONDS = 60
UNKNOWN_MONITORS_PATH = "monitors?state=unknown&limit=1"
DOWN_MONITORS_SQL = "SELECT count(*) FROM monitor_states WHERE verdict = 'down'"
# A check result is late if it takes longer than this to reach the control plane.
MAX_INGESTION_LAG_SECONDS = 30


@contextmanager
def serve_nginx_targets(installation: Installation) -> Iterator[list[str]]:
    """Runs nginx as the target of the monitors, and yields its addresses.

    To make `/NAME/` return HTTP 503, create a file called NAME in the installation's directory.
    """
    addresses = [
        free_address(next(installation.target_hosts)) for _ in range(TARGET_HOST_COUNT + 2)
    ]
    directory = installation.directory
    listen_directives = "".join(f"listen {address} backlog=4096;" for address in addresses)
    temp_paths = "".join(
        f"{kind}_temp_path {directory}/nginx;"
        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    )
    (directory / "nginx.conf").write_text(f"""
        daemon off; master_process off; pid {directory}/nginx.pid; events {{ worker_connections 8192; }}
        http {{ access_log off; {temp_paths} server {{ {listen_directives}
            location ~ ^/([a-z]+)/ {{ if (-f {directory}/$1) {{ return 503; }} return 200 ok; }} }} }}""")

    with subprocess.Popen(["nginx", "-e", "stderr", "-c", directory / "nginx.conf"]) as nginx:
        try:
            wait_for("nginx", (directory / "nginx.pid").exists, START_TIMEOUT)
            yield addresses
        finally:
            nginx.terminate()


def start_workload(
    installation: Installation, addresses: list[str], count: int, interval: int
) -> list[bytes]:
    """Creates the monitors and starts the agents.

    Returns a list of webhook request bodies. The list grows as notifications arrive.
    """
    notifications: list[bytes] = []

    async def receive_webhook(_headers: object, body: bytes) -> int:
        notifications.append(body)
        return 200

    for channel in installation.api.items("channels"):
        installation.api.call("PATCH", f"channels/{channel['id']}", {"default": False})
    url = f"http://{installation.servers.listen(next(installation.target_hosts), receive_webhook)}/"
    for name in ("storm", "own"):
        installation.api.create(
            "channels",
            {"name": name, "kind": "webhook", "config": {"url": url}, "default": name == "storm"},
        )

    unrelated_monitor = {
        "name": "unrelated",
        "target": f"http://{addresses[TARGET_HOST_COUNT]}/unrelated/",
        "interval": "5s",
        "notify": ["own"],
    }
    installation.api.create("monitors", unrelated_monitor)

    same_channel_monitor = {
        "name": "beside",
        "target": f"http://{addresses[TARGET_HOST_COUNT + 1]}/unrelated/",
        "interval": "5s",
    }
    installation.api.create("monitors", same_channel_monitor)
    installation.api.create(
        "monitors",
        {
            "name": "idle",
            "target": f"http://{addresses[TARGET_HOST_COUNT]}/idle/",
            "enabled": False,
        },
    )

    for offset in range(0, count, APPLY_BATCH_SIZE):
        indexes_with_parity = (
            (index, "odd" if index % 2 else "even")
            for index in range(offset, min(offset + APPLY_BATCH_SIZE, count))
        )
        common_fields = {"kind": "Monitor", "interval": f"{interval}s"}
        batch = [
            common_fields
            | {
                "name": f"{parity}-{index}",
                "target": f"http://{addresses[index % TARGET_HOST_COUNT]}/{parity}/{index}",
            }
            for index, parity in indexes_with_parity
        ]
        response = installation.api.call("POST", "apply", {"source": "storm", "resources": batch})
        assert response["applied"]

    for agent in installation.agents.values():
        agent.start()
    return notifications


def is_steady_state(installation: Installation) -> bool:
    """Returns whether the control plane has finished its background work for new monitors.

    That work consists of computing uptime history and latency baselines.
    """
    return not query_int(
        installation,
        "SELECT (SELECT count(*) FROM outdated_records) + (SELECT count(*) FROM bands "
        "WHERE visit_at = 0)",
    )


def all_monitors_have_verdicts(installation: Installation) -> bool:
    return not installation.api.call("GET", UNKNOWN_MONITORS_PATH)["items"]


def all_incidents_resolved(installation: Installation) -> bool:
    return not installation.api.call("GET", "incidents?state=unresolved&limit=1")["items"]


def was_notified(meter: PhaseMeter, monitor_prefix: str) -> bool:
    return any(f'"{monitor_prefix}'.encode() in body for body in meter.notifications)


def count_outage_messages(meter: PhaseMeter) -> int:
    return sum(b'"odd-' in body for body in meter.notifications)


def has_recovered(meter: PhaseMeter) -> bool:
    recoveries = (body for body in meter.notifications if b'"incident.resolved"' in body)
    return any(b'"odd-' in body for body in recoveries)


def has_ingestion_caught_up(meter: PhaseMeter) -> bool:
    return (
        meter.lag_seconds() < MAX_INGESTION_LAG_SECONDS
        and all_incidents_resolved(meter.installation)
        and all_monitors_have_verdicts(meter.installation)
    )


def warm_up(meter: PhaseMeter, interval: int) -> None:
    meter.measure_phase(
        "start",
        10 * interval,
        simulate_user=False,
        until=lambda: all_monitors_have_verdicts(meter.installation),
        poll_interval=5,
    )
    meter.measure_phase("all regions begin", WARM_UP_SECONDS, simulate_user=False)
    meter.measure_phase(
        "first records",
        max(START_TIMEOUT, 2 * interval),
        simulate_user=False,
        until=lambda: is_steady_state(meter.installation),
        poll_interval=2,
    )


@dataclass(frozen=True)
class OutageStats:
    steady_state: PhaseStats
    onset: PhaseStats
    unrelated_alert: PhaseStats
    same_channel_alert: PhaseStats
    settling: PhaseStats
    sustained: PhaseStats
    recovery: PhaseStats
    down_count: int
    is_resolved: bool

    @property
    def phases_with_console_requests(self) -> list[PhaseStats]:
        return [self.onset, self.settling, self.recovery]


def measure_outage(meter: PhaseMeter, interval: int) -> OutageStats:
    installation = meter.installation
    steady_state = meter.measure_phase("rest", MEASUREMENT_SECONDS, simulate_user=False)

    (installation.directory / "odd").touch()
    onset = meter.measure_phase("outage begins", interval + 15)

    (installation.directory / "unrelated").touch()
    unrelated_alert = meter.measure_phase(
        "unrelated alert", 100, simulate_user=False, until=lambda: was_notified(meter, "unrelated")
    )
    same_channel_alert = meter.measure_phase(
        "and on the storm's channel",
        100,
        simulate_user=False,
        until=lambda: was_notified(meter, "beside"),
    )

    alert_seconds = unrelated_alert.seconds + same_channel_alert.seconds
    settling = meter.measure_phase(
        "outage settles", ALERT_GROUP_SETTLE_SECONDS + interval - alert_seconds
    )
    sustained = meter.measure_phase("outage lasts", MEASUREMENT_SECONDS, simulate_user=False)
    down_count = query_int(installation, DOWN_MONITORS_SQL)

    for name in ("odd", "unrelated"):
        (installation.directory / name).unlink()
    recovery = meter.measure_phase(
        "recovery", 3 * interval + 30, until=lambda: all_incidents_resolved(installation)
    )
    is_resolved = all_incidents_resolved(installation)
    meter.measure_phase(
        "catching up",
        10 * interval,
        simulate_user=False,
        until=lambda: has_ingestion_caught_up(meter) and has_recovered(meter),
        poll_interval=5,
    )

    return OutageStats(
        steady_state,
        onset,
        unrelated_alert,
        same_channel_alert,
        settling,
        sustained,
        recovery,
        down_count,
        is_resolved,
    )


def evaluate_general_goals(
    meter: PhaseMeter, stats: OutageStats, monitor_count: int
) -> dict[str, bool]:
    """Returns whether each goal was met. These goals apply to installations of any size."""
    # Half of the generated monitors fail, plus the two unrelated monitors.
    expected_down = monitor_count // 2 + 2
    alert_seconds = stats.unrelated_alert.seconds + stats.same_channel_alert.seconds
    message_count = count_outage_messages(meter)
    max_megabytes = 300 if monitor_count <= MAX_MONITORS_FOR_STRICT_GOALS else 1_024
    outage_phases = [*stats.phases_with_console_requests, stats.unrelated_alert, stats.sustained]
    max_lag = max(phase.lag_seconds for phase in outage_phases)
    slowest_first_page = max(
        phase.first_page_seconds for phase in stats.phases_with_console_requests
    )

    return {
        f"each failing monitor is down, not {stats.down_count}": stats.down_count == expected_down,
        "no notification mentions a healthy monitor": not was_notified(meter, "even-"),
        f"the large outage sends at most {MAX_OUTAGE_MESSAGES} messages, not {message_count}": (
            message_count <= MAX_OUTAGE_MESSAGES
        ),
        "everything resolves": stats.is_resolved,
        "the control plane catches up": has_ingestion_caught_up(meter),
        "unrelated outages are notified within 30 s": alert_seconds < 30,
        f"memory stays under {max_megabytes} MB": max(meter.peak_memory_megabytes())
        < max_megabytes,
        "results are at most 60 s behind": max_lag <= 60,
        "the dashboard's first page loads within 1 s": slowest_first_page < 1,
    }


def evaluate_efficiency_goals(stats: OutageStats, checks_per_second: float) -> dict[str, bool]:
    slowest_request = max(
        phase.slowest_request_seconds for phase in stats.phases_with_console_requests
    )
    normal_cores = stats.steady_state.cores
    write_rate = stats.steady_state.bytes_per_second

    return {
        "every response arrives within 0.5 s": slowest_request < 0.5,
        "the outage's onset at most triples CPU usage": stats.onset.cores <= 3 * normal_cores,
        "a sustained outage adds at most 50% CPU": stats.sustained.cores <= 1.5 * normal_cores,
        "a healthy check writes at most 600 bytes": write_rate <= 600 * checks_per_second,
    }


def run(
    bin_dir: Path,
    postgres_url: str | None,
    monitor_count: int,
    interval: int,
    replica_count: int,
    is_profiled: bool,
) -> list[str]:
    """Runs the benchmark, and returns a description of each missed goal."""
    with (
        large_installation(bin_dir, postgres_url, REGIONS) as installation,
        serve_nginx_targets(installation) as addresses,
    ):
        replicas = start_replicas(
            installation, replica_count, {"log.level": PROFILE_LOG_LEVEL} if is_profiled else {}
        )
        notifications = start_workload(installation, addresses, monitor_count, interval)
        profile = TransactionProfile([replica.log for replica in replicas]) if is_profiled else None
        meter = PhaseMeter(installation, postgres_url, replicas, notifications, profile)

        warm_up(meter, interval)
        stats = measure_outage(meter, interval)
        print(f"{count_outage_messages(meter)} notifications were about the large outage")
        goals = evaluate_general_goals(meter, stats, monitor_count)
        if monitor_count <= MAX_MONITORS_FOR_STRICT_GOALS:
            goals |= evaluate_efficiency_goals(stats, len(REGIONS) * monitor_count / interval)

    return [goal for goal, is_met in goals.items() if not is_met]
