"""Copies the generated past of a few monitors to many, in SQLite. Generating all would take an hour."""

import sqlite3
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path


def copy_pasts(file: Path, packed_days: Iterable[int]) -> None:
    """Each monitor without a past gets that of another. Of the packed results, only these UTC days are copied."""
    with closing(sqlite3.connect(file)) as database, database:

        def copy(table: str, rest: str, **replaced: str) -> None:
            columns = [row[1] for row in database.execute(f"PRAGMA table_info({table})")]
            values = ", ".join(replaced.get(column, f"t.{column}") for column in columns)
            database.execute(f"INSERT OR REPLACE INTO {table} SELECT {values} FROM {rest}")

        database.executescript(
            "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -1000000"
        )
        originals = [row[0] for row in database.execute("SELECT DISTINCT monitor_id FROM series")]
        others = database.execute(
            "SELECT id FROM monitors EXCEPT SELECT monitor_id FROM series"
        ).fetchall()
        pairs = [
            (originals[place % len(originals)], other) for place, (other,) in enumerate(others)
        ]
        database.execute("CREATE TEMP TABLE pairs (original, other)")
        database.executemany("INSERT INTO pairs VALUES (?, ?)", pairs)
        database.execute(
            "UPDATE monitor_revisions SET created_at = (SELECT MIN(created_at) FROM monitor_revisions)"
        )
        days = ", ".join(map(str, packed_days))
        # Rows lie in the order of their arrival, as in a running installation.
        chosen = {"segments": f"WHERE day IN ({days})", "checks": "ORDER BY due_us"}
        for table in "verdicts", "series", "summaries", "segments", "checks":
            database.execute(
                f"CREATE TEMP TABLE first_{table} AS SELECT * FROM {table} {chosen.get(table, '')}"
            )
        copy(
            "verdicts", "pairs JOIN first_verdicts t ON t.monitor_id = original", monitor_id="other"
        )
        copy(
            "series",
            "pairs CROSS JOIN first_series t ON t.monitor_id = original",
            id="NULL",
            monitor_id="other",
        )
        database.execute(
            """CREATE TEMP TABLE numbers AS SELECT a.id AS original, b.id AS other
            FROM pairs p CROSS JOIN first_series a CROSS JOIN series b WHERE a.monitor_id = p.original
            AND b.organisation_id = a.organisation_id AND b.monitor_id = p.other AND b.region_id = a.region_id"""
        )
        database.execute("CREATE INDEX temp.originals ON numbers (original, other)")
        for table in "summaries", "segments", "checks":
            copy(
                table,
                f"first_{table} t CROSS JOIN numbers WHERE t.series = original",
                series="other",
            )
