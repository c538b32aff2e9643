"""Sums up the transactions that the control planes log: by the code that began them, and by statement."""

import json
import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

LOG_LEVEL = "info,transactions=trace"
PRINTED = 24
SQL_CHARACTERS = 150
# Many statements begin with the same list of rows.
LISTED = re.compile(r"WITH listed AS .*?(jsonb?_each\(\$\d+\)\)| AS r\(.*?\)\)) ")


@dataclass
class Cost:
    """`seconds` includes waits for PostgreSQL's locks. `waited` is for a connection, or for SQLite's writer."""

    count: int = 0
    statements: int = 0
    rows: int = 0
    seconds: float = 0
    longest: float = 0
    waited: float = 0

    def add(self, statements: int, rows: int, seconds: float, waited: float = 0) -> None:
        self.count, self.statements, self.rows = (
            self.count + 1,
            self.statements + statements,
            self.rows + rows,
        )
        self.seconds, self.longest, self.waited = (
            self.seconds + seconds,
            max(self.longest, seconds),
            self.waited + waited,
        )


def table(title: str, costs: dict[str, Cost]) -> Iterator[str]:
    yield f"  seconds longest waited  count statements     rows  {title}"
    for name, it in sorted(costs.items(), key=lambda item: -item[1].seconds)[:PRINTED]:
        yield f"  {it.seconds:7.2f} {it.longest:7.2f} {it.waited:6.2f} {it.count:6} {it.statements:10} {it.rows:8}  {name}"


@dataclass
class Profile:
    logs: list[Path]
    offsets: dict[Path, int] = field(default_factory=dict)

    def new_lines(self) -> Iterator[bytes]:
        for path in self.logs:
            with path.open("rb") as log:
                log.seek(self.offsets.get(path, 0))
                yield from (
                    line
                    for line in log
                    if line.startswith(b"{") and line.endswith(b"\n") and b'"transaction"' in line
                )
                self.offsets[path] = log.tell()

    def report(self) -> str:
        """About the transactions since the last report."""
        callers: dict[str, Cost] = defaultdict(Cost)
        texts: dict[tuple[str, str], Cost] = defaultdict(Cost)
        for line in map(json.loads, self.new_lines()):
            caller, statements = (
                line["caller"].removeprefix("control-plane/").replace("/src", ""),
                json.loads(line["statements"]),
            )
            rows = sum(one["rows"] for one in statements)
            callers[f"{caller} {'writes' if line['writes'] else 'reads'}"].add(
                len(statements), rows, line["seconds"], line["waited"]
            )
            for one in statements:
                texts[caller.partition(".")[0], one["sql"]].add(1, one["rows"], one["seconds"])
        named = {
            f"{caller}: {LISTED.sub('', ' '.join(sql.split()))[:SQL_CHARACTERS]}": it
            for (caller, sql), it in texts.items()
        }
        return "\n".join([*table("transaction", callers), *table("statement", named)])
