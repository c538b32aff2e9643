"""Compares imported monitors with newman, Postman's command-line runner.

A monitor must fail exactly when its request fails in newman.
"""

import json
import subprocess
from collections.abc import Iterator

from .collection import build_collection, build_postman_environment, requests_by_monitor
from .environment import COMMAND_TIMEOUT_SECONDS, Environment
from .target import SIMULATED_FAULTS, CollectionServer


def run_newman(env: Environment) -> dict[str, str]:
    """Runs newman. Returns a map from each failing monitor's key to its first error."""
    report = env.installation.directory / "newman.json"
    command = [
        f"{env.tools}/newman/node_modules/.bin/newman",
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
    subprocess.run(command, cwd=report.parent, check=True, timeout=COMMAND_TIMEOUT_SECONDS)

    run = json.loads(report.read_text())["run"]
    assert run["stats"]["items"]["total"] == len(build_collection()["item"]), (
        "newman has skipped requests"
    )
    return {
        failure["source"]["name"].split()[0]: failure["error"]["message"]
        for failure in reversed(run["failures"])
    }


def find_problems(env: Environment) -> Iterator[str]:
    address = env.free_address()
    directory = env.installation.directory
    groups = requests_by_monitor()
    target = CollectionServer(address, env.installation.cleanup)
    (directory / "collection.json").write_text(json.dumps(build_collection()))
    (directory / "environment.json").write_text(json.dumps(build_postman_environment(address)))

    options = [
        "--environment",
        "environment.json",
        "--all-methods",
        "--full-report",
        "--into",
        "monitors",
    ]
    report = env.cli.run("import", "postman", "collection.json", *options).stderr
    yield from (
        line
        for line in report.splitlines()
        if line.startswith("not imported") and " script that uses " in line
    )

    matching_verdicts = 0
    keys_that_ever_failed = set[str]()
    for fault in ("", *SIMULATED_FAULTS):
        target.fault = fault
        state = target.fault or "healthy"
        newman_failures = run_newman(env)
        # Several results can share a key, because chained requests do. The dict below keeps the
        # last result for each key. Sort failures last, so that a success can't hide a failure.
        results = sorted(
            env.cli.test("--file", "monitors").items(),
            key=lambda item: item[1].verdict != "up",
        )
        monitor_results = {name.split("-")[1]: result for name, result in results}
        assert set(monitor_results) == set(groups), (
            f"the monitors differ from the requests in {set(monitor_results) ^ set(groups)}:\n"
            f"{report}"
        )
        print(
            f"  {state}: {len(newman_failures)} fail in newman, "
            f"{sum(result.verdict != 'up' for result in monitor_results.values())} as monitors"
        )

        if bool(newman_failures) != bool(target.fault):
            yield f"{state}: newman gives {newman_failures}"
        keys_that_ever_failed |= set(newman_failures)
        for key, result in monitor_results.items():
            if result.verdict in (("down", "degraded") if key in newman_failures else ("up",)):
                matching_verdicts += 1
            else:
                yield (
                    f"{state}: {groups[key][0]['name']}: newman: "
                    f"{newman_failures.get(key, 'passes')}; ours: {result}"
                )

    yield from (
        f"no fault breaks {groups[key][0]['name']}"
        for key in sorted(set(groups) - keys_that_ever_failed)
    )
    print(
        f"  {matching_verdicts} of {len(groups) * (len(SIMULATED_FAULTS) + 1)} verdicts are alike"
    )
