"""Three regions at rest. Then half of all monitors fail, then an unrelated one, and then all recover."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.addresses import free_address
from harness.clock import wait_for
from harness.installation import Installation
from harness.limits import REGIONS, START_DEADLINE

from .database import number
from .large import large_installation, start_replicas
from .meter import Meter
from .profile import LOG_LEVEL, Profile

HOSTS = 200
APPLIED_AT_ONCE = 500
# Late members of a group are notified a minute after the first ones.
SETTLING = 60
WARM_UP = 15
# Some tasks run once a minute.
MEASURED = 60
UNKNOWN = "monitors?state=unknown&limit=1"
DOWN = "SELECT count(*) FROM monitor_states WHERE verdict = 'down'"
# Later results count as late.
LONGEST_LAG = 30


@contextmanager
def targets(site: Installation) -> Iterator[list[str]]:
    """nginx on many addresses. /NAME/ answers 503 while the installation's folder has the file NAME."""
    addresses, folder = (
        [free_address(next(site.target_hosts)) for _ in range(HOSTS + 2)],
        site.folder,
    )
    listen = "".join(f"listen {address} backlog=4096;" for address in addresses)
    paths = "".join(
        f"{kind}_temp_path {folder}/nginx;"
        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    )
    (folder / "nginx.conf").write_text(f"""
        daemon off; master_process off; pid {folder}/nginx.pid; events {{ worker_connections 8192; }}
        http {{ access_log off; {paths} server {{ {listen}
            location ~ ^/([a-z]+)/ {{ if (-f {folder}/$1) {{ return 503; }} return 200 ok; }} }} }}""")
    with subprocess.Popen(["nginx", "-e", "stderr", "-c", folder / "nginx.conf"]) as nginx:
        try:
            wait_for("nginx", (folder / "nginx.pid").exists, START_DEADLINE)
            yield addresses
        finally:
            nginx.terminate()


def furnish(site: Installation, addresses: list[str], count: int, interval: int) -> list[bytes]:
    """Creates the monitors, and starts the agents. Returns the list to which notifications are added."""
    notifications: list[bytes] = []

    async def receive(_headers: object, body: bytes) -> int:
        notifications.append(body)
        return 200

    for channel in site.api.items("channels"):
        site.api.call("PATCH", f"channels/{channel['id']}", {"default": False})
    url = f"http://{site.servers.listen(next(site.target_hosts), receive)}/"
    for name in ("storm", "own"):
        site.api.create(
            "channels",
            {"name": name, "kind": "webhook", "config": {"url": url}, "default": name == "storm"},
        )
    unrelated = {
        "name": "unrelated",
        "target": f"http://{addresses[HOSTS]}/unrelated/",
        "interval": "5s",
        "notify": ["own"],
    }
    site.api.create("monitors", unrelated)
    beside = {
        "name": "beside",
        "target": f"http://{addresses[HOSTS + 1]}/unrelated/",
        "interval": "5s",
    }
    site.api.create("monitors", beside)
    site.api.create(
        "monitors", {"name": "idle", "target": f"http://{addresses[HOSTS]}/idle/", "enabled": False}
    )
    for first in range(0, count, APPLIED_AT_ONCE):
        halves = (
            (n, "odd" if n % 2 else "even")
            for n in range(first, min(first + APPLIED_AT_ONCE, count))
        )
        shared = {"kind": "Monitor", "interval": f"{interval}s"}
        some = [
            shared | {"name": f"{half}-{n}", "target": f"http://{addresses[n % HOSTS]}/{half}/{n}"}
            for n, half in halves
        ]
        assert site.api.call("POST", "apply", {"source": "storm", "resources": some})["applied"]
    for agent in site.agents.values():
        agent.start()
    return notifications


def is_at_rest(site: Installation) -> bool:
    """Whether the work is done that only new monitors cause."""
    return not number(
        site,
        "SELECT (SELECT count(*) FROM outdated_records) + (SELECT count(*) FROM bands WHERE visit_at = 0)",
    )


def run(
    programs: Path, postgres: str | None, count: int, interval: int, planes: int, is_profiled: bool
) -> list[str]:
    """Returns the goals that it missed."""
    with large_installation(programs, postgres, REGIONS) as site, targets(site) as addresses:
        running = start_replicas(site, planes, {"log.level": LOG_LEVEL} if is_profiled else {})
        api, notifications = site.api, furnish(site, addresses, count, interval)
        meter = Meter(
            site,
            postgres,
            running,
            notifications,
            Profile([one.log for one in running]) if is_profiled else None,
        )

        def is_named(name: str) -> bool:
            return any(f'"{name}'.encode() in one for one in notifications)

        def is_over() -> bool:
            return not api.call("GET", "incidents?state=unresolved&limit=1")["items"]

        def has_caught_up() -> bool:
            return meter.lag() < LONGEST_LAG and is_over() and not api.call("GET", UNKNOWN)["items"]

        meter.phase(
            "start",
            10 * interval,
            asks=False,
            until=lambda: not api.call("GET", UNKNOWN)["items"],
            pause=5,
        )
        meter.phase("all regions begin", WARM_UP, asks=False)
        meter.phase(
            "first records",
            max(START_DEADLINE, 2 * interval),
            asks=False,
            until=lambda: is_at_rest(site),
            pause=2,
        )
        rest = meter.phase("rest", MEASURED, asks=False)
        (site.folder / "odd").touch()
        begins = meter.phase("outage begins", interval + 15)
        (site.folder / "unrelated").touch()
        own = meter.phase("unrelated alert", 100, asks=False, until=lambda: is_named("unrelated"))
        beside = meter.phase(
            "and on the storm's channel", 100, asks=False, until=lambda: is_named("beside")
        )
        settles = meter.phase("outage settles", SETTLING + interval - own.seconds - beside.seconds)
        lasts = meter.phase("outage lasts", MEASURED, asks=False)
        down = number(site, DOWN)
        for name in ("odd", "unrelated"):
            (site.folder / name).unlink()
        ends = meter.phase("recovery", 3 * interval + 30, until=is_over)
        is_resolved = is_over()
        meter.phase("catching up", 10 * interval, asks=False, until=has_caught_up, pause=5)
        megabytes = 300 if count <= 10_000 else 1_024
        goals = {
            f"each failing monitor is down, not {down}": down == count // 2 + 2,
            "no notification names a healthy monitor": not is_named("even-"),
            "everything resolves": is_resolved,
            "the control plane catches up": has_caught_up(),
            "unrelated outages are notified within 30 s": own.seconds + beside.seconds < 30,
            f"memory stays under {megabytes} MB": max(meter.megabytes()) < megabytes,
            "results are at most 60 s behind": max(
                it.lag for it in (begins, own, settles, lasts, ends)
            )
            <= 60,
            "the board's first page comes within 1 s": max(
                it.first_page for it in (begins, settles, ends)
            )
            < 1,
        }
        if count <= 10_000:
            goals |= {
                "every answer comes within 0.5 s": max(it.slowest for it in (begins, settles, ends))
                < 0.5,
                "the beginning of an outage costs at most 3 times the CPU of rest": begins.cores
                <= 3 * rest.cores,
                "a lasting outage costs at most 1.5 times the CPU of rest": lasts.cores
                <= 1.5 * rest.cores,
                "a check at rest writes at most 600 bytes": rest.bytes_per_second
                <= 600 * len(REGIONS) * count / interval,
            }
    return [goal for goal, holds in goals.items() if not holds]
