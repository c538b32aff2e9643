"""Creates temporary PostgreSQL databases, and runs queries with `psql`."""

import secrets
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from urllib.parse import urlsplit


def query(url: str, sql: str) -> str:
    return subprocess.check_output(["psql", "--no-psqlrc", "-Atc", sql, url], text=True).strip()


@contextmanager
def scratch_database(postgres: str) -> Iterator[str]:
    """Creates an empty database on the server, yields its URL, and drops it afterwards."""
    name = f"harness_{secrets.token_hex(6)}"
    query(postgres, f"CREATE DATABASE {name}")
    try:
        yield urlsplit(postgres)._replace(path=f"/{name}").geturl()
    finally:
        query(postgres, f"DROP DATABASE {name} WITH (FORCE)")
