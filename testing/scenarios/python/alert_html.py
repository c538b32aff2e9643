"""Prints the HTML body of the demo's alert email for the `checkout` monitor.

The argument is the directory in which the demo saved its emails.
"""

import email
import email.policy
import sys
from pathlib import Path


def find_alert_html(directory: Path) -> str:
    for path in directory.rglob("*.eml"):
        message = email.message_from_bytes(path.read_bytes(), policy=email.policy.default)
        body = message.get_body(("html",))
        if body is not None and message["Subject"].lower().startswith("[down] checkout"):
            return str(body.get_content())
    raise SystemExit(f"no checkout alert found in {directory}")


if __name__ == "__main__":
    print(find_alert_html(Path(sys.argv[1])))
