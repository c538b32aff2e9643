"""Follows one API from its first import, through faults, to its second release."""

import re
from collections.abc import Callable, Iterator
from typing import Any

from harness.api import STORED
from harness.clock import wait_for
from harness.limits import SETTLE_DEADLINE

from .command import Site
from .frameworks import Subject
from .proxy import Proxy, as_html, with_fields

DEFAULTS = "kind: Defaults\nmonitor:\n  interval: {}\n"
# The checks of each monitor during which no incident may open.
ROUNDS = 5
EDIT = "# The team needs this.\nnotify: [hook]\n"


class Story:
    """Each step yields what is wrong."""

    def __init__(self, site: Site, start: Callable[[Site, Proxy], Subject]) -> None:
        self.api, self.command = site.installation.api, site.command
        self.proxy = Proxy(site.free_address(), site.installation.cleanup)
        self.subject = start(site, self.proxy)
        self.command.variables |= self.subject.credentials
        self.folder = site.installation.folder / "monitors"
        self.folder.mkdir()
        (self.folder / "_defaults.yaml").write_text(DEFAULTS.format(self.subject.interval))

    def play(self) -> Iterator[str]:
        yield from self.first_import()
        yield from self.faults()
        yield from self.second_import()
        yield from (
            f"a check has asked {path}"
            for path in self.subject.left_out
            if path in self.proxy.asked
        )

    def monitors(self) -> dict[str, Any]:
        return {one["name"]: one for one in self.api.items("monitors")}

    def verdicts(self) -> dict[str, str]:
        """Those of the active monitors."""
        return {
            name: one["state"]["verdict"]
            for name, one in self.monitors().items()
            if one.get("enabled", True)
        }

    def wait_until(self, monitor: str, *verdicts: str) -> None:
        wait_for(
            f"{monitor} to be {' or '.join(verdicts)}",
            lambda: self.verdicts()[monitor] in verdicts,
            SETTLE_DEADLINE,
        )

    def import_and_apply(self, *options: str) -> str:
        """Returns the report."""
        url = f"http://{self.proxy.address}{self.subject.document}"
        report = self.command.run(
            "import", "openapi", url, "--into", self.folder, "--try", *options
        ).stderr
        self.command.run("apply", "--file", self.folder, "--source", "contracts", "--yes")
        return report

    def watch(self) -> Iterator[str]:
        """Lets every active monitor run, and yields those that are not up."""
        enough = self.api.metric(STORED) + ROUNDS * len(self.verdicts())
        wait_for("the checks", lambda: self.api.metric(STORED) >= enough, SETTLE_DEADLINE)
        yield from (
            f"{name} is {verdict}" for name, verdict in self.verdicts().items() if verdict != "up"
        )

    def first_import(self) -> Iterator[str]:
        report = self.import_and_apply("--full-report", *self.subject.options)
        paused = dict(re.findall(r"^paused: (\S+): (.*)$", report, re.MULTILINE))
        yield from self.watch()
        incidents = self.api.items("incidents")
        print(
            f"  {len(self.verdicts())} active, {len(paused)} paused, {len(incidents)} incidents in {ROUNDS} rounds"
        )
        print(*(f"    {name}: {why}\n" for name, why in paused.items()), sep="", end="")
        yield from (f"an incident has opened: {one['summary']}" for one in incidents)
        yield from (
            f"the report does not name {path}"
            for path in self.subject.left_out
            if f"GET {path}:" not in report
        )
        if surprises := set(paused) ^ set(self.subject.paused):
            yield f"--try is wrong about {sorted(surprises)}"

    def faults(self) -> Iterator[str]:
        sample = self.subject.sample
        for what, rewrite, word in (
            ("field", with_fields(**{sample.number_field: "seven"}), sample.number_field),
            ("format", with_fields(**{sample.time_field: "last Tuesday"}), sample.time_field),
            ("content type", as_html, "content-type"),
        ):
            self.proxy.rewrites[sample.path] = rewrite
            self.wait_until(sample.monitor, "degraded", "down")
            result = self.command.test(sample.monitor)[sample.monitor]
            print(f"  a broken {what} is {result.verdict}: {result.message}")
            if word not in result.message.lower():
                yield f"the message about a broken {what} does not name `{word}`"
            del self.proxy.rewrites[sample.path]
            self.wait_until(sample.monitor, "up")

    def second_import(self) -> Iterator[str]:
        release, before = self.subject.release, self.monitors()
        old, new = release.renamed
        for name in (old, release.changed):
            with (self.folder / f"{name}.yaml").open("a") as file:
                file.write(EDIT)
        release.deploy()
        self.wait_until(release.changed, "degraded", "down")
        # It gets no options, because the folder keeps them.
        report = self.import_and_apply()
        print(
            *(
                f"  {line}"
                for line in report.splitlines()
                if re.match("added|removed|renamed|changed", line)
            ),
            sep="\n",
        )
        lines = [f"renamed: {old} to {new}", f"changed: {release.changed}:"]
        lines += [f"added: {name}:" for name in release.added] + [
            f"removed: {name}:" for name in release.removed
        ]
        yield from (f"the second report lacks `{line}`" for line in lines if line not in report)
        yield from self.watch()
        after, active = self.monitors(), set(self.verdicts())
        expected = {*before, new, *release.added} - {old, *release.removed, *self.subject.paused}
        if active != expected:
            yield f"the second import is wrong about {sorted(active ^ expected)}"
        if after[new]["id"] != before[old]["id"]:
            yield f"{new} has lost its history"
        for name in (new, release.changed):
            if (
                after[name].get("notify") != ["hook"]
                or EDIT not in (self.folder / f"{name}.yaml").read_text()
            ):
                yield f"{name} has lost its edit"
        files = {path: path.read_text() for path in self.folder.iterdir()}
        self.import_and_apply()
        yield from (
            f"a third import changes {it.name}"
            for it in self.folder.iterdir()
            if it.read_text() != files.get(it)
        )
