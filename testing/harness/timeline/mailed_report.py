"""Has the report of a round mailed as soon as the round is over."""

import csv
import secrets
import sqlite3
import time
from contextlib import closing
from uuid import UUID

from harness.answers import STATES, History
from harness.database import query
from harness.installation import Installation
from harness.limits import REQUEST_DEADLINE
from harness.spans import Span


def request(installation: Installation, name: str, span: Span) -> None:
    """Schedules know only whole days, so this puts the mail into their queue."""
    recipient = f"{name}@example.com"
    installation.api.create("report-schedules", {"name": name, "to": [recipient]})
    url, now = str(installation.settings["database.url"]), int(time.time() * 1000)
    # An id begins with its time.
    mail = UUID(int=now << 80 | secrets.randbits(80))
    is_sqlite = url.startswith("sqlite://")
    literal = f"x'{mail.hex}'" if is_sqlite else f"'{mail}'"
    sql = f"""INSERT INTO report_mails (organisation_id, schedule_id, id, recipient, from_at, until_at, attempts, next_at)
        SELECT organisation_id, id, {literal}, '{recipient}', {int(span.start * 1000)}, {int(span.end * 1000)}, 0, {now}
        FROM report_schedules WHERE name = '{name}'"""
    if is_sqlite:
        with (
            closing(
                sqlite3.connect(url.removeprefix("sqlite://"), timeout=REQUEST_DEADLINE)
            ) as database,
            database,
        ):
            database.execute(sql)
    else:
        query(url, sql)


def received(installation: Installation, name: str, span: Span) -> dict[str, History] | None:
    """The rows of the mail's table, by target. `None` until it has arrived."""
    for mail in list(installation.mailbox.mails):
        if f"{name}@" in mail["to"]:
            [table] = (
                part.get_content()
                for part in mail.iter_attachments()
                if part.get_content_type() == "text/csv"
            )
            return {
                row["target"]: History(
                    span, {state: float(row[f"{state}_seconds"]) for state in STATES}, None
                )
                for row in csv.DictReader(table.splitlines())
                if row["monitor"].startswith(f"{name}-")
            }
    return None
