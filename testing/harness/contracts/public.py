"""Converts a folder of other people's collections. No control plane runs, so nothing asks their targets."""

import json
import re
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .command import Command

LOST_REQUEST = re.compile(
    r"^not imported: (?:.* / )?(Item\d+): (?!.*This also applies to)(.+)$", re.MULTILINE
)
ADVICE = re.compile(r"--value '?([^=\n]+)=VALUE")
# The first import must ask for all missing values.
MOST_IMPORTS = 2


def below(node: Any) -> Iterator[Any]:
    for child in node.get("item", []):
        yield child
        yield from below(child)


def convert(command: Command, file: Path, options: list[str]) -> tuple[str, str]:
    """Returns the monitors, which `validate` has accepted, and the report."""
    done = command.run("import", "postman", file, "--full-report", *options, codes=(0, 1))
    if done.returncode == 0:
        command.variables = dict.fromkeys(
            re.findall(r"set the environment variable (\w+)", done.stderr), "made-up"
        )
        (command.folder / "monitors.yaml").write_text(done.stdout)
        command.run("validate", "--file", "monitors.yaml")
    return done.stdout, done.stderr


def tally(command: Command, file: Path, totals: Counter[str]) -> Iterator[str]:
    environment = file.with_suffix(".environment.json")
    options = [f"--environment={environment}"] if environment.exists() else []
    convert(command, file, options)
    # Names repeat in real collections, so a copy gets names that tell its requests apart.
    root, copy = json.loads(file.read_bytes()), command.folder / "numbered.json"
    root = root.get("collection", root)
    titles = {}
    for number, node in enumerate(below(root)):
        titles[f"Item{number}"], node["name"] = node.get("name"), f"Item{number}"
    copy.write_text(json.dumps(root))
    requests = {node["name"] for node in below(root) if "request" in node}
    counts, unnamed = Counter({"requests": len(requests)}), set[str]()
    for attempt in range(MOST_IMPORTS):
        monitors, report = convert(command, copy, options)
        converted = requests & set(
            re.findall(r"(?:title|name): (?:.* / )?(Item\d+)$", monitors, re.MULTILINE)
        )
        unnamed |= requests - converted - {name for name, _ in LOST_REQUEST.findall(report)}
        counts["at once"] += 0 if attempt else len(converted)
        values = {
            name: "https://api.example.com" if re.search("(?i)url$", name) else "1"
            for name in ADVICE.findall(report)
        }
        more = {f"--value={name}={value}" for name, value in values.items()} - set(options)
        if not more:
            break
        options += sorted(more)
    yield from (
        f"{file.name}: `{titles[name]}` is neither converted nor named" for name in sorted(unnamed)
    )
    counts["with values"] = len(converted)
    counts["paused"] = len(
        {
            name
            for name, cause in LOST_REQUEST.findall(report)
            if cause.endswith("The monitor is paused")
        }
    )
    print(f"  {file.name}: {summary(counts)}")
    totals.update(counts)


def summary(counts: Counter[str]) -> str:
    def share(part: str, whole: str) -> str:
        return f"{counts[part]} ({counts[part] / counts[whole]:.0%})" if counts[whole] else "0"

    return (
        f"of {counts['requests']} requests, {share('at once', 'requests')} convert at once "
        f"and {share('with values', 'requests')} with the advised --value; "
        f"{share('paused', 'requests')} are paused because they are not fully converted"
    )


def play(programs: Path, folder: Path) -> Iterator[str]:
    files = [
        it for it in sorted(folder.glob("*.json")) if not it.name.endswith(".environment.json")
    ]
    if not files:
        yield f"{folder} has no collection"
    totals = Counter[str]()
    with tempfile.TemporaryDirectory(prefix="hyperverge-") as scratch:
        for file in files:
            yield from tally(Command(programs, Path(scratch)), file, totals)
    print(f"  {len(files)} collections: {summary(totals)}")
