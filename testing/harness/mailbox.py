"""An SMTP server that records the emails it receives."""

import asyncio
from contextlib import suppress
from email import message_from_bytes, policy
from email.message import EmailMessage

from .http_servers import HttpServers
from .limits import REQUEST_TIMEOUT

SMTP_END_OF_DATA = b"\r\n.\r\n"
MAX_EMAIL_BYTES = 2**24


class Mailbox:
    def __init__(self, servers: HttpServers, host: str) -> None:
        self.emails: list[EmailMessage] = []
        startup = asyncio.start_server(self.serve, host, 0, limit=MAX_EMAIL_BYTES)
        server = asyncio.run_coroutine_threadsafe(startup, servers.loop).result(REQUEST_TIMEOUT)
        self.url = f"smtp://{host}:{server.sockets[0].getsockname()[1]}"

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, asyncio.IncompleteReadError):
            writer.write(b"220 mail.example.com\r\n")
            while line := await reader.readline():
                if line.upper().startswith(b"DATA"):
                    writer.write(b"354 go on\r\n")
                    data = (await reader.readuntil(SMTP_END_OF_DATA)).replace(b"\r\n..", b"\r\n.")
                    message = message_from_bytes(data[:-3], policy=policy.default)
                    assert isinstance(message, EmailMessage)
                    self.emails.append(message)
                writer.write(b"250 ok\r\n")
        writer.close()
