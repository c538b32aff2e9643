"""Summarises where the control plane spends its database time, by call site and SQL statement."""

import json
import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

PROFILE_LOG_LEVEL = "info,transactions=trace"
MAX_TABLE_ROWS = 24
MAX_SQL_CHARS = 150
# Many SQL statements start with this `WITH` clause. The report removes the clause, because
# truncated statements would otherwise all look the same.
COMMON_CTE_PATTERN = re.compile(r"WITH listed AS .*?(jsonb?_each\(\$\d+\)\)| AS r\(.*?\)\)) ")


@dataclass
class QueryCost:
    """The total database time and row count of one call site or SQL statement."""

    count: int = 0
    statements: int = 0
    rows: int = 0
    # Includes time spent waiting for PostgreSQL locks.
    seconds: float = 0
    max_seconds: float = 0
    # Time spent waiting for a connection, or for SQLite's write lock.
    wait_seconds: float = 0

    def add(self, statements: int, rows: int, seconds: float, wait_seconds: float = 0) -> None:
        self.count = self.count + 1
        self.statements = self.statements + statements
        self.rows = self.rows + rows
        self.seconds = self.seconds + seconds
        self.max_seconds = max(self.max_seconds, seconds)
        self.wait_seconds = self.wait_seconds + wait_seconds


def format_table(title: str, costs: dict[str, QueryCost]) -> Iterator[str]:
    yield f"  seconds longest waited  count statements     rows  {title}"
    for name, cost in sorted(costs.items(), key=lambda item: -item[1].seconds)[:MAX_TABLE_ROWS]:
        yield (
            f"  {cost.seconds:7.2f} {cost.max_seconds:7.2f} {cost.wait_seconds:6.2f} "
            f"{cost.count:6} {cost.statements:10} {cost.rows:8}  {name}"
        )


@dataclass
class TransactionProfile:
    logs: list[Path]
    offsets: dict[Path, int] = field(default_factory=dict)

    def read_new_transaction_lines(self) -> Iterator[bytes]:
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
        """Formats the transactions that were logged since the previous call."""
        by_caller: dict[str, QueryCost] = defaultdict(QueryCost)
        by_statement: dict[tuple[str, str], QueryCost] = defaultdict(QueryCost)
        for line in map(json.loads, self.read_new_transaction_lines()):
            caller = line["caller"].removeprefix("control-plane/").replace("/src", "")
            statements = json.loads(line["statements"])
            rows = sum(statement["rows"] for statement in statements)
            by_caller[f"{caller} {'writes' if line['writes'] else 'reads'}"].add(
                len(statements), rows, line["seconds"], line["waited"]
            )
            for statement in statements:
                by_statement[caller.partition(".")[0], statement["sql"]].add(
                    1, statement["rows"], statement["seconds"]
                )

        by_short_statement = {
            f"{caller}: {COMMON_CTE_PATTERN.sub('', ' '.join(sql.split()))[:MAX_SQL_CHARS]}": cost
            for (caller, sql), cost in by_statement.items()
        }
        return "\n".join(
            [
                *format_table("transaction", by_caller),
                *format_table("statement", by_short_statement),
            ]
        )
