"""Copies check history from one monitor to another in SQLite. Copying is faster than generating."""

import sqlite3
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path


def copy_history(file: Path, compacted_days: Iterable[int]) -> None:
    """Copies existing history to the monitors that have no history yet.

    The `segments` table holds older, compacted results. This function copies segments only for the
    days in `compacted_days`. Each day is a number of UTC days since the Unix epoch.
    """
    with closing(sqlite3.connect(file)) as database, database:

        def copy_rows(table: str, from_clause: str, **column_overrides: str) -> None:
            columns = [row[1] for row in database.execute(f"PRAGMA table_info({table})")]
            values = ", ".join(column_overrides.get(column, f"t.{column}") for column in columns)
            database.execute(f"INSERT OR REPLACE INTO {table} SELECT {values} FROM {from_clause}")

        database.executescript(
            "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -1000000"
        )
        source_ids = [row[0] for row in database.execute("SELECT DISTINCT monitor_id FROM series")]
        empty_monitors = database.execute(
            "SELECT id FROM monitors EXCEPT SELECT monitor_id FROM series"
        ).fetchall()
        monitor_id_pairs = [
            (source_ids[index % len(source_ids)], destination_id)
            for index, (destination_id,) in enumerate(empty_monitors)
        ]
        database.execute("CREATE TEMP TABLE pairs (original, other)")
        database.executemany("INSERT INTO pairs VALUES (?, ?)", monitor_id_pairs)
        database.execute(
            "UPDATE monitor_revisions SET created_at = (SELECT MIN(created_at) "
            "FROM monitor_revisions)"
        )

        days = ", ".join(map(str, compacted_days))
        # Insert checks in chronological order, to match the disk layout of a real installation.
        extra_clauses = {"segments": f"WHERE day IN ({days})", "checks": "ORDER BY due_us"}
        for table in "verdicts", "series", "summaries", "segments", "checks":
            database.execute(
                f"CREATE TEMP TABLE first_{table} AS SELECT * "
                f"FROM {table} {extra_clauses.get(table, '')}"
            )

        copy_rows(
            "verdicts", "pairs JOIN first_verdicts t ON t.monitor_id = original", monitor_id="other"
        )
        copy_rows(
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
            copy_rows(
                table,
                f"first_{table} t CROSS JOIN numbers WHERE t.series = original",
                series="other",
            )
