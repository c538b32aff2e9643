"""Runs rotel, a third-party OTLP collector, and records the spans that it forwards."""

import gzip
import sysconfig
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
)

from .addresses import free_address, is_listening
from .clock import wait_for
from .installation import Installation
from .limits import START_TIMEOUT

ROTEL_BINARY = Path(sysconfig.get_path("platlib")) / "rotel" / "rotel-agent"


@dataclass(frozen=True)
class Span:
    service: str
    name: str
    trace: str
    id: str
    parent: str
    is_error: bool
    attributes: Mapping[str, str | int]


class Collector:
    def __init__(self, installation: Installation) -> None:
        self.spans: list[Span] = []
        self.bodies: list[bytes] = []
        address = free_address(installation.host)
        self.url = f"http://{address}"
        receiver_address = installation.servers.listen(installation.host, self.record_spans)
        options = {
            "otlp-http-endpoint": address,
            "otlp-grpc-endpoint": f"{installation.host}:0",
            "exporter": "otlp",
            "otlp-exporter-endpoint": f"http://{receiver_address}",
            "otlp-exporter-protocol": "http",
            "otlp-exporter-compression": "gzip",
        }
        # rotel needs the libpython shared library. pyenv and conda install that library in a
        # non-standard directory, so add the directory to the search path.
        rotel_command = [
            "env",
            f"LD_LIBRARY_PATH={sysconfig.get_config_var('LIBDIR')}",
            str(ROTEL_BINARY),
        ]
        installation.spawn(
            [*rotel_command, "start", *(f"--{name}={value}" for name, value in options.items())],
            "rotel.log",
        )
        wait_for("rotel", lambda: is_listening(address), START_TIMEOUT)

    async def record_spans(self, _headers: Mapping[str, str], body: bytes) -> int:
        body = gzip.decompress(body)
        self.bodies.append(body)
        for group in ExportTraceServiceRequest.FromString(body).resource_spans:
            service = next(
                attribute.value.string_value
                for attribute in group.resource.attributes
                if attribute.key == "service.name"
            )
            for span in (span for scope in group.scope_spans for span in scope.spans):
                ids = span.trace_id.hex(), span.span_id.hex(), span.parent_span_id.hex()
                attributes = {
                    attribute.key: attribute.value.string_value or attribute.value.int_value
                    for attribute in span.attributes
                }
                is_error = span.status.code == span.status.STATUS_CODE_ERROR
                self.spans.append(Span(service, span.name, *ids, is_error, attributes))
        return 200

    def find(self, **fields: object) -> Span:
        """Waits for the first span with these fields."""

        def matching_spans() -> list[Span]:
            return [
                span
                for span in self.spans
                if all(getattr(span, name) == fields[name] for name in fields)
            ]

        wait_for(f"a span with {fields}", lambda: bool(matching_spans()), START_TIMEOUT)
        return matching_spans()[0]

    def ancestry(self, span: Span) -> list[Span]:
        """Returns the chain of spans from the root of the trace down to `span`."""
        return (
            [*self.ancestry(self.find(trace=span.trace, id=span.parent)), span]
            if span.parent
            else [span]
        )
