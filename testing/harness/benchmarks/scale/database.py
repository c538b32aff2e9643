"""Reads totals directly from an installation's database, because the API doesn't provide them."""

import sqlite3
from contextlib import closing

from harness.database import query
from harness.installation import Installation


def query_rows(installation: Installation, sql: str) -> list[tuple[str, ...]]:
    url = str(installation.control_plane.settings["database.url"])
    if not url.startswith("sqlite://"):
        return [tuple(line.split("|")) for line in query(url, sql).splitlines()]
    with closing(
        sqlite3.connect(f"file:{url.removeprefix('sqlite://')}?mode=ro", uri=True)
    ) as database:
        return [tuple(map(str, row)) for row in database.execute(sql)]


def query_int(installation: Installation, sql: str) -> int:
    return int(query_rows(installation, sql)[0][0])
