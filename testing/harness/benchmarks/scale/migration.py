"""Moves an installation with a past to PostgreSQL. The first attempt is killed, and the source changes before the second."""

import difflib
import hashlib
import subprocess
import time
from dataclasses import replace
from pathlib import Path
from urllib.parse import urlsplit

from harness.alerting import Alerting
from harness.benchmarks.copies import copy_pasts
from harness.benchmarks.past import DAY, create_monitors, draw_plan, generate
from harness.clock import to_text, wait_for
from harness.database import query, scratch_database
from harness.installation import Installation
from harness.limits import REGIONS, START_DEADLINE

from .answers import answer, paths
from .large import large_installation

# The other monitors get copies of these pasts, which is much faster than generating them.
GENERATED = 4
COPY_DEADLINE = 3_600


def expect(site: Installation, arguments: tuple[str, ...], status: int, text: str) -> None:
    output = site.control_plane.run(*arguments, code=status, seconds=COPY_DEADLINE)
    assert text in output, output


def refuse_unusable(site: Installation, url: str) -> None:
    name = f"{urlsplit(url).path[1:]}_latin"
    query(url, f"CREATE DATABASE {name} ENCODING LATIN1 LOCALE 'C' TEMPLATE template0")
    try:
        expect(
            site,
            ("migrate-to", urlsplit(url)._replace(path=name).geturl()),
            1,
            "uses LATIN1 encoding",
        )
    finally:
        query(url, f"DROP DATABASE {name} WITH (FORCE)")
    expect(site, ("migrate-to", f"{url}?options=-crole%3Dpg_monitor"), 1, "cannot create tables")


def start_api(site: Installation) -> None:
    """This role changes nothing by itself."""
    site.control_plane.start_and_wait("--roles", "api")


def furnish(site: Installation) -> str:
    """Adds one of each resource. Returns the path at which a job reports."""
    api = site.api
    api.create("secrets", {"name": "token", "value": "a-named-secret", "hosts": [site.host]})
    api.create("routes", {"name": "all", "channels": ["hook"]})
    api.create(
        "silences",
        {
            "comment": "\\N 'ü' €",
            "matchers": {"monitors": ["job"]},
            "ends_at": to_text(time.time() + DAY),
        },
    )
    job = api.create(
        "monitors", {"name": "job", "kind": "heartbeat", "target": "backup", "interval": "1d"}
    )
    api.create("status-pages", {"name": "shop", "title": "Shop"})
    ping = str(urlsplit(api.call("GET", f"monitors/{job}/heartbeat")["url"]).path)
    assert api.accepts(ping)
    return ping


def kill_a_copy(site: Installation, url: str) -> None:
    with subprocess.Popen(
        site.control_plane.command("migrate-to", url), stderr=subprocess.PIPE, text=True, env={}
    ) as first:
        assert any("] monitors:" in line for line in first.stderr or ()), (
            "it ended before the monitors"
        )
        first.kill()


def digest(file: Path) -> bytes:
    with file.open("rb") as content:
        return hashlib.file_digest(content, "sha256").digest()


def go_on(site: Installation, ping: str) -> None:
    """People, jobs and old agents still work. New agents and series get free numbers."""

    async def healthy(_headers: object, _body: bytes) -> int:
        return 200

    site.control_plane.start_and_wait()
    site.api.log_in()
    assert site.api.accepts(ping)
    site.agents[REGIONS[0]].start()
    site.enrol_agent("new").start()
    target = site.servers.listen(site.host, healthy)
    http = {"auth": {"bearer": "{{secret.token}}"}}
    site.api.create(
        "monitors",
        {
            "name": "new",
            "target": f"http://{target}/",
            "interval": "1s",
            "timeout": "1s",
            "http": http,
        },
    )
    wait_for(
        "results",
        lambda: len({one["region"] for one in site.api.items("monitors/new/results")}) == 2,
        START_DEADLINE,
    )


def run(programs: Path, postgres: str, count: int, interval: int, days: int) -> list[str]:
    """Returns the answers that differ."""
    with scratch_database(postgres) as url, large_installation(programs, None, REGIONS) as site:
        plane, file, migrate = (
            site.control_plane,
            site.folder / "control-plane.db",
            ("migrate-to", url),
        )
        old, new = {"database.url": f"sqlite://{file}"}, {"database.url": url}
        # Its channels have secrets, which the copy must keep.
        Alerting(site)
        plan = draw_plan(count, REGIONS, days)
        create_monitors(site, plan, interval)
        generate(site, replace(plan, monitors=plan.monitors[:GENERATED]))
        expect(site, migrate, 1, "stop the control plane first")
        plane.stop(kill=False)
        refuse_unusable(site, url)
        today = int(time.time()) // DAY
        copy_pasts(file, range(today - days, today + 1))
        kill_a_copy(site, url)
        plane.configure(new)
        expect(site, ("serve",), 1, "did not finish")

        plane.configure(old)
        start_api(site)
        ping = furnish(site)
        before = {
            path: answer(site.api, path)
            for path in paths(site.api, time.time() - days * DAY, time.time())
        }
        # The newest rows stay in SQLite's log.
        plane.stop(kill=True)
        content, began = digest(file), time.monotonic()
        expect(site, migrate, 0, "] checks: already copied")
        print(
            f"{file.stat().st_size / 1e6:.0f} MB: the second run took {time.monotonic() - began:.1f} s",
            flush=True,
        )
        expect(site, migrate, 0, "already complete")
        assert digest(file) == content, "the source has changed"

        plane.configure(new)
        start_api(site)
        different = []
        for path, text in before.items():
            if lines := list(
                difflib.unified_diff(text.splitlines(), answer(site.api, path).splitlines(), n=0)
            ):
                different.append(f"GET {path} is the same: {' '.join(lines[2:20])}")
        print(f"compared {len(before)} answers", flush=True)
        plane.stop(kill=False)
        go_on(site, ping)
        plane.configure(old)
        expect(site, migrate, 1, "already contains HyperVerge data")
    return different
