"""Small HTTP servers for targets and receivers. They share one thread."""

import asyncio
import json
import threading
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress

from .answers import Notification
from .limits import REQUEST_DEADLINE, STALL
from .spans import Span

# Takes the headers and the body of a request, and returns the status of the answer.
Handler = Callable[[Mapping[str, str], bytes], Awaitable[int]]
# The entry of the headers that holds the path.
PATH = ":path"
TICK = 0.1


class Servers:
    def __init__(self) -> None:
        self.stalls: list[Span] = []
        self.loop = asyncio.new_event_loop()
        self.loop.call_soon(self.tick, time.time())
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def stop(self) -> None:
        self.loop.call_soon_threadsafe(self.loop.stop)

    def tick(self, previous: float) -> None:
        now = time.time()
        if now - previous > STALL + TICK:
            self.stalls.append(Span(previous, now))
        self.loop.call_later(TICK, self.tick, now)

    def listen(self, host: str, handler: Handler, body: bytes = b"") -> str:
        """Starts a server that lives as long as the test, and returns its `host:port`. Every answer has `body`."""

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with suppress(OSError, asyncio.IncompleteReadError):
                first, *lines = (
                    (await reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")
                )
                headers = {
                    name.lower(): value.strip()
                    for name, _, value in (line.partition(":") for line in lines)
                }
                headers[PATH] = first.split(" ")[1]
                status = await handler(
                    headers, await reader.readexactly(int(headers.get("content-length", 0)))
                )
                head = f"HTTP/1.1 {status} Status\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n"
                writer.write(head.encode() + body)
            writer.close()

        starting = asyncio.run_coroutine_threadsafe(asyncio.start_server(serve, host, 0), self.loop)
        return f"{host}:{starting.result(REQUEST_DEADLINE).sockets[0].getsockname()[1]}"


def receiver(notifications: dict[str, Notification]) -> Handler:
    """Keeps each notification once, by its id, because delivery may repeat it."""

    async def handle(headers: Mapping[str, str], body: bytes) -> int:
        notifications.setdefault(
            headers["webhook-id"], Notification.parse(json.loads(body), time.time())
        )
        return 200

    return handle
