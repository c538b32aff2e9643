"""A proxy that can rewrite the answers of an API."""

import json
import threading
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from harness.addresses import split
from harness.limits import REQUEST_DEADLINE

OWN_HEADERS = ("connection", "content-length", "transfer-encoding")


@dataclass
class Answer:
    status: int
    # The names are in lower case.
    headers: dict[str, str]
    body: bytes


Rewrite = Callable[[Answer], None]


def in_json(change: Callable[[Any], object]) -> Rewrite:
    """`change` edits the parsed body in place."""

    def rewrite(answer: Answer) -> None:
        change(body := json.loads(answer.body))
        answer.body = json.dumps(body).encode()

    return rewrite


def with_fields(**fields: object) -> Rewrite:
    return in_json(lambda body: body.update(fields))


def as_html(answer: Answer) -> None:
    answer.headers["content-type"] = "text/html"


class QuietHandler(BaseHTTPRequestHandler):
    def send(self, answer: Answer) -> None:
        with suppress(ConnectionError):
            self.send_response_only(answer.status)
            for name, value in {**answer.headers, "content-length": str(len(answer.body))}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(answer.body)

    def log_message(self, *_: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    # The gate asks for all monitors at once.
    request_queue_size = 512


def serve(address: str, handler: type[QuietHandler], cleanup: ExitStack) -> None:
    server = cleanup.enter_context(Server(split(address), handler))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    cleanup.callback(server.shutdown)


class Proxy:
    """It passes GETs on to `upstream`, which a new release may replace without a gap."""

    def __init__(self, address: str, cleanup: ExitStack) -> None:
        self.address, self.upstream = address, ""
        # Both by the path of the request.
        self.rewrites: dict[str, Rewrite] = {}
        self.asked: set[str] = set()
        proxy = self

        class Handler(QuietHandler):
            def do_GET(self) -> None:
                headers = {
                    name: value
                    for name, value in self.headers.items()
                    if name.lower() != "accept-encoding"
                }
                # The API ends before the agent does.
                with suppress(ConnectionError):
                    self.send(proxy.answer(self.path, headers))

        serve(address, Handler, cleanup)

    def answer(self, target: str, headers: dict[str, str]) -> Answer:
        with closing(HTTPConnection(self.upstream, timeout=REQUEST_DEADLINE)) as connection:
            connection.request("GET", target, headers=headers)
            given = connection.getresponse()
            kept = {
                name.lower(): value
                for name, value in given.getheaders()
                if name.lower() not in OWN_HEADERS
            }
            answer = Answer(given.status, kept, given.read())
        self.asked.add(path := target.partition("?")[0])
        if rewrite := self.rewrites.get(path):
            rewrite(answer)
        return answer
