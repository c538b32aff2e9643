"""Requests and reads the emailed uptime report for a round."""

import csv
import secrets
import sqlite3
import time
from contextlib import closing
from uuid import UUID

from harness.database import query
from harness.installation import Installation
from harness.limits import REQUEST_TIMEOUT
from harness.responses import HISTORY_STATES, History
from harness.spans import Span


def enqueue(installation: Installation, name: str, span: Span) -> None:
    """Queues a report email by inserting it directly into the database.

    A report schedule can't do this, because scheduled reports only cover whole days.
    """
    recipient = f"{name}@example.com"
    installation.api.create("report-schedules", {"name": name, "to": [recipient]})
    url = str(installation.settings["database.url"])
    now = int(time.time() * 1000)
    # Build the ID like a UUIDv7: the first 48 bits hold the time in milliseconds.
    email_id = UUID(int=now << 80 | secrets.randbits(80))
    is_sqlite = url.startswith("sqlite://")
    id_literal = f"x'{email_id.hex}'" if is_sqlite else f"'{email_id}'"
    sql = f"""INSERT INTO report_mails (organisation_id, schedule_id, id, recipient, from_at, until_at, attempts, next_at)
        SELECT organisation_id, id, {id_literal}, '{recipient}', {int(span.start * 1000)}, {int(span.end * 1000)}, 0, {now}
        FROM report_schedules WHERE name = '{name}'"""

    if is_sqlite:
        with (
            closing(
                sqlite3.connect(url.removeprefix("sqlite://"), timeout=REQUEST_TIMEOUT)
            ) as database,
            database,
        ):
            database.execute(sql)
    else:
        query(url, sql)


def read_rows(installation: Installation, name: str, span: Span) -> dict[str, History] | None:
    """Reads the CSV attachment of the report email. Returns `None` if the email hasn't arrived.

    The result maps each monitor's target to its row.
    """
    for mail in list(installation.mailbox.emails):
        if f"{name}@" in mail["to"]:
            [table] = (
                part.get_content()
                for part in mail.iter_attachments()
                if part.get_content_type() == "text/csv"
            )
            return {
                row["target"]: History(
                    span, {state: float(row[f"{state}_seconds"]) for state in HISTORY_STATES}, None
                )
                for row in csv.DictReader(table.splitlines())
                if row["monitor"].startswith(f"{name}-")
            }
    return None
