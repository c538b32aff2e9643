"""Runs one collection with newman and as monitors, and compares their verdicts."""

import json
import subprocess
from collections.abc import Iterator

from .collection import collection, environment, monitors
from .command import COMMAND_DEADLINE, Site
from .target import FAULTS, Target


def failures_of_newman(site: Site) -> dict[str, str]:
    """The first error of each request that fails, by its key."""
    report = site.installation.folder / "newman.json"
    command = [
        f"{site.tools}/newman/node_modules/.bin/newman",
        "run",
        "collection.json",
        "--environment",
        "environment.json",
    ]
    command += [
        "--suppress-exit-code",
        "--reporters",
        "json",
        "--reporter-json-export",
        str(report),
    ]
    subprocess.run(command, cwd=report.parent, check=True, timeout=COMMAND_DEADLINE)
    run = json.loads(report.read_text())["run"]
    assert run["stats"]["items"]["total"] == len(collection()["item"]), (
        "newman has skipped requests"
    )
    return {
        one["source"]["name"].split()[0]: one["error"]["message"]
        for one in reversed(run["failures"])
    }


def play(site: Site) -> Iterator[str]:
    address, folder, groups = site.free_address(), site.installation.folder, monitors()
    target = Target(address, site.installation.cleanup)
    (folder / "collection.json").write_text(json.dumps(collection()))
    (folder / "environment.json").write_text(json.dumps(environment(address)))
    options = [
        "--environment",
        "environment.json",
        "--all-methods",
        "--full-report",
        "--into",
        "monitors",
    ]
    report = site.command.run("import", "postman", "collection.json", *options).stderr
    yield from (
        line
        for line in report.splitlines()
        if line.startswith("not imported") and " script uses " in line
    )
    alike, have_failed = 0, set[str]()
    for target.fault in ("", *FAULTS):
        state, theirs = target.fault or "healthy", failures_of_newman(site)
        # Each request of a chain has its own monitor, so a failure takes precedence.
        results = sorted(
            site.command.test("--file", "monitors").items(),
            key=lambda item: item[1].verdict != "up",
        )
        ours = {name.split("-")[1]: result for name, result in results}
        assert set(ours) == set(groups), (
            f"the monitors differ from the requests in {set(ours) ^ set(groups)}:\n{report}"
        )
        print(
            f"  {state}: {len(theirs)} fail in newman, {sum(it.verdict != 'up' for it in ours.values())} as monitors"
        )
        if bool(theirs) != bool(target.fault):
            yield f"{state}: newman gives {theirs}"
        have_failed |= set(theirs)
        for key, result in ours.items():
            if result.verdict in (("down", "degraded") if key in theirs else ("up",)):
                alike += 1
            else:
                yield f"{state}: {groups[key][0]['name']}: newman: {theirs.get(key, 'passes')}; ours: {result}"
    yield from (
        f"no fault breaks {groups[key][0]['name']}" for key in sorted(set(groups) - have_failed)
    )
    print(f"  {alike} of {len(groups) * (len(FAULTS) + 1)} verdicts are alike")
