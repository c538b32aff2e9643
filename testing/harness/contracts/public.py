"""Tests for importing public Postman collections. The URLs in them are never requested."""

import json
import re
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .environment import Cli

NOT_IMPORTED_PATTERN = re.compile(
    r"^not imported: (?:.* / )?(Item\d+): (?!.*This also applies to)(.+)$", re.MULTILINE
)
SUGGESTED_VALUE_PATTERN = re.compile(r"--value '?([^=\n]+)=VALUE")
# Two attempts must be enough. The first attempt reports all missing variables, and the second
# attempt supplies them.
MAX_IMPORT_ATTEMPTS = 2


def walk_collection_items(node: Any) -> Iterator[Any]:
    for child in node.get("item", []):
        yield child
        yield from walk_collection_items(child)


def import_and_validate(cli: Cli, file: Path, options: list[str]) -> tuple[str, str]:
    """Imports a collection and validates the result. Returns (monitor YAML, import report)."""
    result = cli.run("import", "postman", file, "--full-report", *options, codes=(0, 1))
    if result.returncode == 0:
        cli.variables = dict.fromkeys(
            re.findall(r"set the environment variable (\w+)", result.stderr), "made-up"
        )
        (cli.directory / "monitors.yaml").write_text(result.stdout)
        cli.run("validate", "--file", "monitors.yaml")
    return result.stdout, result.stderr


def check_collection(cli: Cli, file: Path, totals: Counter[str]) -> Iterator[str]:
    environment = file.with_suffix(".environment.json")
    options = [f"--environment={environment}"] if environment.exists() else []
    import_and_validate(cli, file, options)
    # Real collections contain duplicate names, so import a copy with a unique name for each item.
    root = json.loads(file.read_bytes())
    numbered_file = cli.directory / "numbered.json"
    root = root.get("collection", root)

    titles = {}
    for number, node in enumerate(walk_collection_items(root)):
        titles[f"Item{number}"] = node.get("name")
        node["name"] = f"Item{number}"
    numbered_file.write_text(json.dumps(root))

    requests = {node["name"] for node in walk_collection_items(root) if "request" in node}
    counts = Counter({"requests": len(requests)})
    silently_dropped = set[str]()
    for attempt in range(MAX_IMPORT_ATTEMPTS):
        monitors, report = import_and_validate(cli, numbered_file, options)
        converted_names = requests & set(
            re.findall(r"(?:title|name): (?:.* / )?(Item\d+)$", monitors, re.MULTILINE)
        )
        silently_dropped |= (
            requests - converted_names - {name for name, _ in NOT_IMPORTED_PATTERN.findall(report)}
        )
        counts["at once"] += 0 if attempt else len(converted_names)
        values = {
            name: "https://api.example.com" if re.search("(?i)url$", name) else "1"
            for name in SUGGESTED_VALUE_PATTERN.findall(report)
        }
        new_options = {f"--value={name}={value}" for name, value in values.items()} - set(options)

        if not new_options:
            break
        options += sorted(new_options)

    yield from (
        f"{file.name}: `{titles[name]}` is neither converted nor named"
        for name in sorted(silently_dropped)
    )
    counts["with values"] = len(converted_names)
    counts["paused"] = len(
        {
            name
            for name, cause in NOT_IMPORTED_PATTERN.findall(report)
            if cause.endswith("The monitor is paused")
        }
    )
    print(f"  {file.name}: {format_summary(counts)}")
    totals.update(counts)


def format_summary(counts: Counter[str]) -> str:
    def format_percentage(part: str, whole: str) -> str:
        return f"{counts[part]} ({counts[part] / counts[whole]:.0%})" if counts[whole] else "0"

    return (
        f"of {counts['requests']} requests, "
        f"{format_percentage('at once', 'requests')} convert at once "
        f"and {format_percentage('with values', 'requests')} with the advised --value; "
        f"{format_percentage('paused', 'requests')} are paused because they are not fully converted"
    )


def find_problems(bin_dir: Path, directory: Path) -> Iterator[str]:
    files = [
        path
        for path in sorted(directory.glob("*.json"))
        if not path.name.endswith(".environment.json")
    ]
    if not files:
        yield f"{directory} has no collection"
    totals = Counter[str]()
    with tempfile.TemporaryDirectory(prefix="hyperverge-") as temp_dir:
        for file in files:
            yield from check_collection(Cli(bin_dir, Path(temp_dir)), file, totals)
    print(f"  {len(files)} collections: {format_summary(totals)}")
