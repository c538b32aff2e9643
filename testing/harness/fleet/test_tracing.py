"""OpenTelemetry: the header of checks, and the spans of the control plane."""

import os
import socket
import subprocess
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from unittest.mock import patch

import grpc
from grpc_health.v1 import health_pb2, health_pb2_grpc
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.propagate import extract
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor

from harness.api import OWNER
from harness.clock import wait_for
from harness.collector import Collector
from harness.http_servers import Servers

from .case import DEADLINE, PROGRAMS, FleetCase

SECRET = "pl4nted-s3cret"
PAGE = "https://traces.example.com/trace/"
TRACED = {"trace": True, "trace_url": PAGE + "{trace_id}"}


class Service:
    """A server with OpenTelemetry's SDK. Its answers repeat the secret."""

    def __init__(self, name: str, collector: Collector, status: int) -> None:
        provider = TracerProvider(resource=Resource({"service.name": name}))
        provider.add_span_processor(
            SimpleSpanProcessor(OTLPSpanExporter(f"{collector.url}/v1/traces"))
        )
        self.tracer, self.status = provider.get_tracer(name), status
        self.url = f"http://{Servers().listen(FleetCase.host, self.answer, SECRET.encode())}/{SECRET}?key={SECRET}"

    async def answer(self, headers: Mapping[str, str], _body: bytes) -> int:
        status = self.status
        with self.tracer.start_as_current_span(f"answer {status}", extract(headers)):
            return status


class Recorder(health_pb2_grpc.HealthServicer):
    """Keeps the `traceparent` of each request, over HTTP and gRPC."""

    def __init__(self) -> None:
        self.headers: list[str | None] = []

    async def answer(self, headers: Mapping[str, str], _body: bytes) -> int:
        self.headers.append(headers.get("traceparent"))
        return 200

    def Check(
        self, _request: object, context: grpc.ServicerContext
    ) -> health_pb2.HealthCheckResponse:
        self.headers.append(dict(context.invocation_metadata()).get("traceparent"))
        return health_pb2.HealthCheckResponse(status="SERVING")


class Tracing(FleetCase):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(patch.dict(os.environ))
        for name in [name for name in os.environ if name.startswith(("OTEL_", "ROTEL_"))]:
            del os.environ[name]

    def open_with(self, endpoint: str, **variables: str) -> None:
        os.environ.update(
            OTEL_EXPORTER_OTLP_ENDPOINT=endpoint, OTEL_BSP_SCHEDULE_DELAY="100", **variables
        )
        self.open({"log.level": "info,hyperverge_control_plane::api=debug"})
        self.site.connect_agent("eu")

    def is_logged(self, *texts: str) -> bool:
        lines = self.plane.log.read_text().splitlines()
        return any(all(text in line for text in texts) for line in lines)

    def assert_links(self, monitor: str, trace: str) -> None:
        (result,) = (one for one in self.results(monitor) if one["trace_id"] == trace)
        self.assertEqual((result["outcome"], result["trace_url"]), ("fail", PAGE + trace))
        environment = {
            "HYPERVERGE_URL": f"http://{self.site.address}",
            "HYPERVERGE_TOKEN": self.api.token,
        }
        command = [PROGRAMS / "hyperverge", "monitors", "results", monitor, "--limit=200"]
        self.assertIn(PAGE + trace, subprocess.check_output(command, env=environment, text=True))

    def test_one_trace_leads_from_check_to_webhook_across_a_restart(self) -> None:
        collector = Collector(self.site)
        shop, receiver = Service("shop", collector, 500), Service("receiver", collector, 503)
        rarely = {"OTEL_TRACES_SAMPLER": "traceidratio", "OTEL_TRACES_SAMPLER_ARG": "1e-9"}
        self.open_with(collector.url, OTEL_EXPORTER_OTLP_COMPRESSION="gzip", **rarely)
        self.api.create(
            "channels", {"name": "own", "kind": "webhook", "config": {"url": receiver.url}}
        )
        monitor = self.monitor(
            "shop", target=shop.url, http={"auth": {"bearer": SECRET}}, notify=["own"], **TRACED
        )
        refused = collector.ancestry(collector.find(name="notify webhook", is_error=True))
        self.plane.stop(kill=False)
        receiver.status, os.environ["OTEL_SERVICE_NAME"] = 200, "restarted"
        self.plane.start()

        way = collector.ancestry(collector.find(service="receiver", name="answer 200"))
        check, _, incident, attempt, _ = way
        self.assertEqual(
            [span.name for span in way[:4]],
            ["check", "ingest", "incident opened", "notify webhook"],
        )
        self.assertEqual(way[:3], refused[:3])
        self.assertEqual((check.service, check.is_error), ("hyperverge-control-plane", True))
        self.assertEqual((attempt.service, attempt.is_error), ("restarted", False))
        self.assertEqual(
            [check.attributes[f"hyperverge.{key}"] for key in ("monitor.name", "region")],
            ["shop", "eu"],
        )
        for name in ("connect", "processing", "answer 500"):
            collector.find(trace=check.trace, parent=check.id, name=name)
        for message in ("a check changed an incident", "delivered"):
            wait_for(
                message, lambda message=message: self.is_logged(message, check.trace), DEADLINE
            )

        changes = {span.trace for span in collector.spans if span.name.startswith("incident ")}
        self.assertEqual({span.trace for span in collector.spans if span.name == "check"}, changes)
        failed = self.api.call(
            "GET", f"incidents/{incident.attributes['hyperverge.incident.id']}/evidence"
        )["failed"]
        collector.find(service="shop", trace=failed["trace_url"].removeprefix(PAGE))
        self.api.call("PATCH", f"regions/{self.api.items('regions')[0]['id']}", {"name": "europe"})
        self.assert_links(monitor, check.trace)
        self.assertNotIn(SECRET.encode(), b"".join(collector.bodies))

    def test_request_joins_its_caller_and_shows_no_secret(self) -> None:
        collector = Collector(self.site)
        self.open_with(collector.url)
        self.monitor("plain", target=f"http://{self.target}/{SECRET}")
        collector.find(name="check", is_error=False)
        self.api.exchange("GET", f"/{SECRET}/{SECRET}")
        unsampled, sampled, parent = "1" * 32, "2" * 32, "3" * 16
        for header in ("nonsense", f"00-{unsampled}-{parent}-00", f"00-{sampled}-{parent}-01"):
            connection = HTTPConnection(self.site.address, timeout=DEADLINE)
            self.addCleanup(connection.close)
            connection.request(
                "GET", f"/api/v1/monitors/{SECRET}?key={SECRET}", headers={"traceparent": header}
            )
            self.assertEqual(connection.getresponse().status, 401)

        span = collector.find(trace=sampled, parent=parent)
        self.assertEqual(
            (span.name, span.attributes["http.response.status_code"]),
            ("GET /api/v1/monitors/{id}", 401),
        )
        self.assertNotIn(unsampled, [span.trace for span in collector.spans])
        wait_for("the trace id in the log", lambda: self.is_logged("answered", sampled), DEADLINE)
        for secret in (SECRET, self.api.token, *OWNER.values()):
            self.assertNotIn(secret.encode(), b"".join(collector.bodies))

    def test_hanging_collector_delays_neither_notification_nor_shutdown(self) -> None:
        collector = self.enterContext(socket.create_server((self.host, 0)))
        collector.settimeout(DEADLINE)
        variables = {
            "OTEL_EXPORTER_OTLP_HEADERS": f"x-key={SECRET}",
            "OTEL_EXPORTER_OTLP_TIMEOUT": "600000",
        }
        self.open_with(
            f"http://{self.host}:{collector.getsockname()[1]}",
            OTEL_BSP_MAX_QUEUE_SIZE="4",
            **variables,
        )
        export = self.enterContext(collector.accept()[0])
        self.assertIn(f"x-key: {SECRET}".encode(), export.recv(65536))
        self.failing.add("shop")
        self.monitor("shop", notify=["hook"], **TRACED)
        # Whatever waited for room in the queue would miss the deadline.
        for _ in range(50):
            self.api.items("monitors")
        wait_for("the notification", lambda: self.notifications, DEADLINE)
        start, process = time.time(), self.plane.process
        self.plane.stop(kill=False)
        self.assertLess(time.time() - start, 4)
        self.assertEqual(process.returncode, 0)
        self.assertTrue(self.is_logged("failed to export the remaining spans"))
        self.assertFalse(self.is_logged(SECRET))

    def test_each_kind_sends_its_trace_even_without_export(self) -> None:
        self.open_with(f"http://{self.site.webhook}", OTEL_EXPORTER_OTLP_PROTOCOL="grpc")
        self.assertTrue(self.is_logged("must be http/protobuf"))
        recorder, server = Recorder(), grpc.server(ThreadPoolExecutor(1))
        health_pb2_grpc.add_HealthServicer_to_server(recorder, server)
        port, address = (
            server.add_insecure_port(f"{self.host}:0"),
            Servers().listen(self.host, recorder.answer),
        )
        server.start()
        self.addCleanup(server.stop, 0)
        plain = {"name": "one", "target": f"http://{address}/"}
        for requests, fields in (
            (1, {}),
            (
                2,
                {"kind": "flow", "flow": {"steps": [{"name": name, "path": "/"} for name in "ab"]}},
            ),
            (1, {"kind": "websocket", "target": f"ws://{address}/"}),
            (1, {"kind": "grpc", "target": f"{self.host}:{port}"}),
        ):
            (result,) = self.api.call("POST", "checks", plain | TRACED | fields)["items"]
            self.assertEqual(
                [PAGE + one.split("-")[1] for one in recorder.headers],
                [result["trace_url"]] * requests,
            )
            recorder.headers.clear()
        self.assertNotIn("trace_id", self.api.call("POST", "checks", plain)["items"][0])
        self.assertEqual(recorder.headers, [None])

        for rule, fields in (
            ("is only supported for", {"kind": "tcp", "target": address}),
            ("its own traceparent", {"http": {"headers": {"TraceParent": "x"}}}),
            ("must be a URL", {"trace_url": PAGE}),
            ("must be a URL", {"trace_url": "javascript:{trace_id}"}),
            ("single braces", {"trace_url": PAGE + "{{trace_id}}"}),
            ("password", {"trace_url": "https://a:b@traces.example.com/{trace_id}"}),
        ):
            self.assertIn(
                rule.encode(),
                self.api.exchange("POST", "/api/v1/monitors", plain | TRACED | fields)[1],
            )
