"""Migrates an installation and its history from SQLite to PostgreSQL.

The first attempt is killed, and the source database changes before the second attempt.
"""

import difflib
import hashlib
import sqlite3
import subprocess
import time
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from urllib.parse import urlsplit

from harness.alerting import AlertReceivers
from harness.benchmarks.generated_history import (
    DAY,
    build_history_plan,
    create_monitors,
    generate_history,
)
from harness.benchmarks.history_copy import copy_history
from harness.clock import format_timestamp, wait_for
from harness.database import query, scratch_database
from harness.installation import Installation
from harness.limits import REGIONS, START_TIMEOUT

from .api_snapshot import fetch_normalised_response, list_get_urls
from .large_installation import large_installation

# Generate history for only this many monitors. The other monitors get a copy of that history,
# because copying is much faster.
GENERATED_MONITOR_COUNT = 4
MIGRATION_TIMEOUT_SECONDS = 3_600


def assert_command_output(
    installation: Installation, arguments: tuple[str, ...], status: int, text: str
) -> None:
    output = installation.control_plane.run(
        *arguments, code=status, seconds=MIGRATION_TIMEOUT_SECONDS
    )
    assert text in output, output


def check_unusable_databases_rejected(installation: Installation, url: str) -> None:
    name = f"{urlsplit(url).path[1:]}_latin"
    query(url, f"CREATE DATABASE {name} ENCODING LATIN1 LOCALE 'C' TEMPLATE template0")
    try:
        assert_command_output(
            installation,
            ("migrate-to", urlsplit(url)._replace(path=name).geturl()),
            1,
            "uses LATIN1 encoding",
        )
    finally:
        query(url, f"DROP DATABASE {name} WITH (FORCE)")
    assert_command_output(
        installation,
        ("migrate-to", f"{url}?options=-crole%3Dpg_monitor"),
        1,
        "cannot create tables",
    )


def start_api_role(installation: Installation) -> None:
    """Starts only the API role, so that no background task modifies the database."""
    installation.control_plane.start_and_wait("--roles", "api")


def create_sample_resources(installation: Installation) -> str:
    """Creates one resource of each kind, and returns the heartbeat monitor's ping path."""
    api = installation.api
    api.create(
        "secrets", {"name": "token", "value": "a-named-secret", "hosts": [installation.host]}
    )
    api.create("routes", {"name": "all", "channels": ["hook"]})
    api.create(
        "silences",
        {
            "comment": "\\N 'ü' €",
            "matchers": {"monitors": ["job"]},
            "ends_at": format_timestamp(time.time() + DAY),
        },
    )

    heartbeat_id = api.create(
        "monitors", {"name": "job", "kind": "heartbeat", "target": "backup", "interval": "1d"}
    )
    api.create("status-pages", {"name": "shop", "title": "Shop"})

    ping_path = str(urlsplit(api.call("GET", f"monitors/{heartbeat_id}/heartbeat")["url"]).path)
    assert api.responds_ok(ping_path)
    return ping_path


def wait_for_recorded_uptime(file: Path, at: float) -> None:
    """Waits until the control plane has recorded that it was running at the given time.

    After a kill, the time since the last record counts as downtime, which `explain` reports.
    """
    sql = "SELECT 1 FROM presence WHERE role = 'api' AND heard_at > ?"
    with closing(sqlite3.connect(file)) as database:
        wait_for("recorded uptime", lambda: database.execute(sql, [at * 1_000]).fetchall())


def interrupt_migration(installation: Installation, url: str) -> None:
    with subprocess.Popen(
        installation.control_plane.command("migrate-to", url),
        stderr=subprocess.PIPE,
        text=True,
        env={},
    ) as process:
        assert any("] monitors:" in line for line in process.stderr or ()), (
            "it ended before the monitors"
        )
        process.kill()


def file_sha256(file: Path) -> bytes:
    with file.open("rb") as content:
        return hashlib.file_digest(content, "sha256").digest()


def check_works_after_migration(installation: Installation, ping_path: str) -> None:
    """Checks that the installation still works after the migration.

    Logins, heartbeat pings and existing agents must work. New rows must not reuse existing IDs.
    """

    async def respond_ok(_headers: object, _body: bytes) -> int:
        return 200

    installation.control_plane.start_and_wait()
    installation.api.log_in()
    assert installation.api.responds_ok(ping_path)
    installation.agents[REGIONS[0]].start()
    installation.enrol_agent("new").start()

    target = installation.servers.listen(installation.host, respond_ok)
    http_options = {"auth": {"bearer": "{{secret.token}}"}}
    installation.api.create(
        "monitors",
        {
            "name": "new",
            "target": f"http://{target}/",
            "interval": "1s",
            "timeout": "1s",
            "http": http_options,
        },
    )
    wait_for(
        "results",
        lambda: (
            len({result["region"] for result in installation.api.items("monitors/new/results")})
            == 2
        ),
        START_TIMEOUT,
    )


def run(
    bin_dir: Path, postgres_url: str, monitor_count: int, interval: int, days: int
) -> list[str]:
    """Runs the migration benchmark. Returns one message for each API response that changed."""
    with (
        scratch_database(postgres_url) as url,
        # Readiness describes backups differently for each database.
        large_installation(bin_dir, None, REGIONS, {"backup.enabled": False}) as installation,
    ):
        control_plane = installation.control_plane
        file = installation.directory / "control-plane.db"
        migrate_arguments = ("migrate-to", url)
        sqlite_settings = {"database.url": f"sqlite://{file}"}
        postgres_settings = {"database.url": url}
        # This call creates notification channels that contain secrets. The migration must preserve
        # those secrets.
        AlertReceivers(installation)

        plan = build_history_plan(monitor_count, REGIONS, days)
        create_monitors(installation, plan, interval)
        generate_history(
            installation, replace(plan, monitors=plan.monitors[:GENERATED_MONITOR_COUNT])
        )
        assert_command_output(installation, migrate_arguments, 1, "stop the control plane first")
        control_plane.stop(kill=False)
        check_unusable_databases_rejected(installation, url)

        today = int(time.time()) // DAY
        copy_history(file, range(today - days, today + 1))
        interrupt_migration(installation, url)
        control_plane.configure(postgres_settings)
        assert_command_output(installation, ("serve",), 1, "did not finish")

        control_plane.configure(sqlite_settings)
        start_api_role(installation)
        ping_path = create_sample_resources(installation)
        range_end = time.time()
        wait_for_recorded_uptime(file, range_end)
        responses_before = {
            path: fetch_normalised_response(installation.api, path)
            for path in list_get_urls(installation.api, range_end - days * DAY, range_end)
        }
        # Kill the control plane instead of stopping it cleanly. The latest rows then exist only in
        # SQLite's write-ahead log, and the migration must still copy them.
        control_plane.stop(kill=True)

        source_digest = file_sha256(file)
        started_at = time.monotonic()
        assert_command_output(installation, migrate_arguments, 0, "] checks: already copied")
        print(
            f"{file.stat().st_size / 1e6:.0f} MB: "
            f"the second run took {time.monotonic() - started_at:.1f} s",
            flush=True,
        )
        assert_command_output(installation, migrate_arguments, 0, "already complete")
        assert file_sha256(file) == source_digest, "the source has changed"

        control_plane.configure(postgres_settings)
        start_api_role(installation)
        differences = []
        for path, text in responses_before.items():
            if lines := list(
                difflib.unified_diff(
                    text.splitlines(),
                    fetch_normalised_response(installation.api, path).splitlines(),
                    n=0,
                )
            ):
                differences.append(f"GET {path} changed: {' '.join(lines[2:20])}")

        print(f"compared {len(responses_before)} answers", flush=True)
        control_plane.stop(kill=False)
        check_works_after_migration(installation, ping_path)
        control_plane.configure(sqlite_settings)
        assert_command_output(
            installation, migrate_arguments, 1, "already contains HyperVerge data"
        )
    return differences
