"""Tests for OpenAPI imports.

The test imports an API, and checks that the monitors detect broken responses. It then imports a new
version of the API.
"""

import re
from collections.abc import Callable, Iterator
from typing import Any

from harness.api import STORED_RESULTS_METRIC
from harness.clock import wait_for
from harness.limits import SETTLE_TIMEOUT

from .environment import Environment
from .frameworks import ApiUnderTest
from .proxy import Proxy, override_json_fields, set_html_content_type

MONITOR_DEFAULTS_TEMPLATE = "kind: Defaults\nmonitor:\n  interval: {}\n"
# Each monitor must run this many checks without opening an incident.
CHECKS_PER_MONITOR = 5
MANUALLY_ADDED_YAML = "# The team needs this.\nnotify: [hook]\n"


class OpenApiScenario:
    """The test steps for one API. Each step yields a message for every problem that it finds."""

    def __init__(
        self, env: Environment, start: Callable[[Environment, Proxy], ApiUnderTest]
    ) -> None:
        self.api = env.installation.api
        self.cli = env.cli
        self.proxy = Proxy(env.free_address(), env.installation.cleanup)
        self.api_under_test = start(env, self.proxy)
        self.cli.variables |= self.api_under_test.credentials
        self.directory = env.installation.directory / "monitors"
        self.directory.mkdir()
        (self.directory / "_defaults.yaml").write_text(
            MONITOR_DEFAULTS_TEMPLATE.format(self.api_under_test.interval)
        )

    def find_problems(self) -> Iterator[str]:
        yield from self.check_first_import()
        yield from self.check_faults_detected()
        yield from self.check_second_import()
        yield from (
            f"a check has asked {path}"
            for path in self.api_under_test.skipped_paths
            if path in self.proxy.requested_paths
        )

    def monitors(self) -> dict[str, Any]:
        return {monitor["name"]: monitor for monitor in self.api.items("monitors")}

    def verdicts(self) -> dict[str, str]:
        """Returns the verdict of each enabled monitor, by name."""
        return {
            name: monitor["state"]["verdict"]
            for name, monitor in self.monitors().items()
            if monitor.get("enabled", True)
        }

    def wait_for_verdict(self, monitor: str, *verdicts: str) -> None:
        wait_for(
            f"{monitor} to be {' or '.join(verdicts)}",
            lambda: self.verdicts()[monitor] in verdicts,
            SETTLE_TIMEOUT,
        )

    def import_and_apply(self, *options: str) -> str:
        """Imports the document, applies the monitors, and returns the import report."""
        url = f"http://{self.proxy.address}{self.api_under_test.document_path}"
        report = self.cli.run(
            "import", "openapi", url, "--into", self.directory, "--try", *options
        ).stderr
        self.cli.run("apply", "--file", self.directory, "--source", "contracts", "--yes")
        return report

    def check_all_up(self) -> Iterator[str]:
        """Waits until the enabled monitors have run several checks. Reports any that aren't up."""
        required_result_count = self.api.metric(STORED_RESULTS_METRIC) + CHECKS_PER_MONITOR * len(
            self.verdicts()
        )
        wait_for(
            "the checks",
            lambda: self.api.metric(STORED_RESULTS_METRIC) >= required_result_count,
            SETTLE_TIMEOUT,
        )
        yield from (
            f"{name} is {verdict}" for name, verdict in self.verdicts().items() if verdict != "up"
        )

    def check_first_import(self) -> Iterator[str]:
        report = self.import_and_apply("--full-report", *self.api_under_test.import_options)
        pause_reasons = dict(re.findall(r"^paused: (\S+): (.*)$", report, re.MULTILINE))
        yield from self.check_all_up()
        incidents = self.api.items("incidents")
        print(
            f"  {len(self.verdicts())} active, {len(pause_reasons)} paused, "
            f"{len(incidents)} incidents in {CHECKS_PER_MONITOR} rounds"
        )
        print(
            *(f"    {name}: {reason}\n" for name, reason in pause_reasons.items()), sep="", end=""
        )
        yield from (f"an incident has opened: {incident['summary']}" for incident in incidents)
        yield from (
            f"the report does not name {path}"
            for path in self.api_under_test.skipped_paths
            if f"GET {path}:" not in report
        )
        if mismatches := set(pause_reasons) ^ set(self.api_under_test.expected_paused):
            yield f"--try is wrong about {sorted(mismatches)}"

    def check_faults_detected(self) -> Iterator[str]:
        sample = self.api_under_test.sample
        for fault, rewrite, expected_text in (
            ("field", override_json_fields(**{sample.number_field: "seven"}), sample.number_field),
            (
                "format",
                override_json_fields(**{sample.time_field: "last Tuesday"}),
                sample.time_field,
            ),
            ("content type", set_html_content_type, "content-type"),
        ):
            self.proxy.rewrites[sample.path] = rewrite
            self.wait_for_verdict(sample.monitor, "degraded", "down")
            result = self.cli.test(sample.monitor)[sample.monitor]
            print(f"  a broken {fault} is {result.verdict}: {result.message}")
            if expected_text not in result.message.lower():
                yield f"the message about a broken {fault} does not name `{expected_text}`"
            del self.proxy.rewrites[sample.path]
            self.wait_for_verdict(sample.monitor, "up")

    def check_second_import(self) -> Iterator[str]:
        release = self.api_under_test.release
        monitors_before = self.monitors()
        old_name, new_name = release.renamed
        for name in (old_name, release.changed):
            with (self.directory / f"{name}.yaml").open("a") as file:
                file.write(MANUALLY_ADDED_YAML)

        release.deploy()
        self.wait_for_verdict(release.changed, "degraded", "down")
        # This import needs no options, because the first import saved its options in the directory.
        report = self.import_and_apply()
        print(
            *(
                f"  {line}"
                for line in report.splitlines()
                if re.match("added|removed|renamed|changed", line)
            ),
            sep="\n",
        )

        expected_lines = [f"renamed: {old_name} to {new_name}", f"changed: {release.changed}:"]
        expected_lines += [f"added: {name}:" for name in release.added] + [
            f"removed: {name}:" for name in release.removed
        ]
        yield from (
            f"the second report lacks `{line}`" for line in expected_lines if line not in report
        )
        yield from self.check_all_up()

        monitors_after = self.monitors()
        enabled_names = set(self.verdicts())
        expected = {*monitors_before, new_name, *release.added} - {
            old_name,
            *release.removed,
            *self.api_under_test.expected_paused,
        }
        if enabled_names != expected:
            yield f"the second import is wrong about {sorted(enabled_names ^ expected)}"
        if monitors_after[new_name]["id"] != monitors_before[old_name]["id"]:
            yield f"{new_name} has lost its history"

        for name in (new_name, release.changed):
            if (
                monitors_after[name].get("notify") != ["hook"]
                or MANUALLY_ADDED_YAML not in (self.directory / f"{name}.yaml").read_text()
            ):
                yield f"{name} has lost its edit"

        files = {path: path.read_text() for path in self.directory.iterdir()}
        self.import_and_apply()
        yield from (
            f"a third import changes {path.name}"
            for path in self.directory.iterdir()
            if path.read_text() != files.get(path)
        )
