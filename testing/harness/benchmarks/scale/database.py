"""Reads the database of a running installation, for what the API shows only monitor by monitor."""

import sqlite3
import tomllib
from contextlib import closing

from ..installation import Installation
from .site import query


def rows(site: Installation, sql: str) -> list[tuple[str, ...]]:
    url = tomllib.loads(site.control_plane.config.read_text())["database"]["url"]
    if not url.startswith("sqlite://"):
        return [tuple(line.split("|")) for line in query(url, sql).splitlines()]
    with closing(sqlite3.connect(f"file:{url.removeprefix('sqlite://')}?mode=ro", uri=True)) as database:
        return [tuple(map(str, row)) for row in database.execute(sql)]


def number(site: Installation, sql: str) -> int:
    return int(rows(site, sql)[0][0])
