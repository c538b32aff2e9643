"""Reads the database of a running installation, for what the API shows only monitor by monitor."""

import sqlite3
from contextlib import closing

from harness.database import query
from harness.installation import Installation


def rows(site: Installation, sql: str) -> list[tuple[str, ...]]:
    url = str(site.control_plane.settings["database.url"])
    if not url.startswith("sqlite://"):
        return [tuple(line.split("|")) for line in query(url, sql).splitlines()]
    with closing(
        sqlite3.connect(f"file:{url.removeprefix('sqlite://')}?mode=ro", uri=True)
    ) as database:
        return [tuple(map(str, row)) for row in database.execute(sql)]


def number(site: Installation, sql: str) -> int:
    return int(rows(site, sql)[0][0])
