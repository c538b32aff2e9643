"""Moves an installation with a past to PostgreSQL. The first attempt is killed, and the source changes before the second."""

import difflib
import hashlib
import subprocess
import time
from dataclasses import replace
from pathlib import Path
from urllib.parse import urlsplit

from ..clock import to_text, wait_for
from ..installation import Installation
from ..limits import REGIONS, START_DEADLINE
from ..programs import scratch_database
from ..regions.past import DAY, create_monitors, draw_plan, generate
from ..report_speed.copies import copy_pasts
from .answers import answer, paths
from .site import large_installation, query

# The other monitors get copies of these pasts, which is much faster than generating them.
GENERATED = 4


def command(site: Installation, *arguments: str) -> list[str]:
    return [str(site.control_plane.path), *arguments, "--config", str(site.control_plane.config)]


def expect(site: Installation, arguments: tuple[str, ...], status: int, text: str) -> None:
    done = subprocess.run(command(site, *arguments), check=False, capture_output=True, text=True, env={}, timeout=3_600)
    assert (done.returncode, text in done.stdout + done.stderr) == (status, True), done.stdout + done.stderr


def refuse_unusable(site: Installation, url: str) -> None:
    name = f"{urlsplit(url).path[1:]}_latin"
    query(url, f"CREATE DATABASE {name} ENCODING LATIN1 LOCALE 'C' TEMPLATE template0")
    try:
        expect(site, ("migrate-to", urlsplit(url)._replace(path=name).geturl()), 1, "has the encoding LATIN1")
    finally:
        query(url, f"DROP DATABASE {name} WITH (FORCE)")
    expect(site, ("migrate-to", f"{url}?options=-crole%3Dpg_monitor"), 1, "cannot create tables")


def start_api(site: Installation) -> None:
    """This role changes nothing by itself."""
    site.control_plane.process = site.control_plane.spawn("serve", "--roles", "api")
    wait_for("the API", lambda: site.api.accepts("/ready"), START_DEADLINE)


def furnish(site: Installation) -> str:
    """Adds one of each resource. Returns the path at which a job reports."""
    api = site.api
    api.create("secrets", {"name": "token", "value": "a-named-secret", "hosts": [site.webhook.partition(":")[0]]})
    api.create("routes", {"name": "all", "channels": ["hook"]})
    api.create("silences", {"comment": "\\N 'ü' €", "matchers": {"monitors": ["job"]}, "ends_at": to_text(time.time() + DAY)})
    job = api.create("monitors", {"name": "job", "kind": "heartbeat", "target": "backup", "interval": "1d"})
    api.create("status-pages", {"name": "shop", "title": "Shop"})
    ping = str(urlsplit(api.call("GET", f"monitors/{job}/heartbeat")["url"]).path)
    assert api.accepts(ping)
    return ping


def kill_a_copy(site: Installation, url: str) -> None:
    with subprocess.Popen(command(site, "migrate-to", url), stderr=subprocess.PIPE, text=True, env={}) as first:
        assert any("] monitors:" in line for line in first.stderr or ()), "it ended before the monitors"
        first.kill()


def digest(file: Path) -> bytes:
    with file.open("rb") as content:
        return hashlib.file_digest(content, "sha256").digest()


def go_on(site: Installation, ping: str) -> None:
    """People, jobs and old agents still work. New agents and series get free numbers."""

    async def healthy(_headers: object, _body: bytes) -> int:
        return 200

    site.start_control_plane()
    site.api.log_in()
    assert site.api.accepts(ping)
    site.agents[REGIONS[0]].start()
    site.add_agent("new")
    target = site.servers.listen(site.webhook.partition(":")[0], healthy)
    http = {"auth": {"bearer": "{{secret.token}}"}}
    site.api.create("monitors", {"name": "new", "target": f"http://{target}/", "interval": "1s", "timeout": "1s", "http": http})
    wait_for("results", lambda: len({one["region"] for one in site.api.items("monitors/new/results")}) == 2, START_DEADLINE)


def run(programs: Path, postgres: str | None, count: int, interval: int, days: int) -> list[str]:
    """Returns the answers that differ."""
    with scratch_database(postgres, Path()) as url, large_installation(programs, None, REGIONS) as site:
        plane, file, migrate = site.control_plane, site.folder / "control-plane.db", ("migrate-to", url)
        old = plane.config.read_text()
        new = old.replace(f"sqlite://{file}", url)
        plan = draw_plan(count, REGIONS, days)
        create_monitors(site, plan, interval)
        generate(site, replace(plan, monitors=plan.monitors[:GENERATED]))
        expect(site, migrate, 1, "stop the control plane first")
        plane.stop(kill=False)
        refuse_unusable(site, url)
        today = int(time.time()) // DAY
        copy_pasts(file, range(today - days, today + 1))
        kill_a_copy(site, url)
        plane.config.write_text(new)
        expect(site, ("serve",), 1, "unfinished copy")

        plane.config.write_text(old)
        start_api(site)
        ping = furnish(site)
        before = {path: answer(site.api, path) for path in paths(site.api, time.time() - days * DAY, time.time())}
        # The newest rows stay in SQLite's log.
        plane.stop(kill=True)
        content, began = digest(file), time.monotonic()
        expect(site, migrate, 0, "] checks: already copied")
        print(f"{file.stat().st_size / 1e6:.0f} MB: the second run took {time.monotonic() - began:.1f} s", flush=True)
        expect(site, migrate, 0, "already complete")
        assert digest(file) == content, "the source has changed"

        plane.config.write_text(new)
        start_api(site)
        different = []
        for path, text in before.items():
            if lines := list(difflib.unified_diff(text.splitlines(), answer(site.api, path).splitlines(), n=0)):
                different.append(f"GET {path} is the same: {' '.join(lines[2:20])}")
        print(f"compared {len(before)} answers", flush=True)
        plane.stop(kill=False)
        go_on(site, ping)
        plane.config.write_text(old)
        expect(site, migrate, 1, "already has an installation")
    return different
