"""Tests for tracing: the `traceparent` header on checks, and the control plane's spans."""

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

from harness.api import OWNER_CREDENTIALS
from harness.clock import wait_for
from harness.collector import Collector
from harness.http_servers import HttpServers

from .case import BIN_DIR, TIMEOUT, FleetCase

SECRET = "pl4nted-s3cret"
TRACE_URL_PREFIX = "https://traces.example.com/trace/"
TRACING_FIELDS = {"trace": True, "trace_url": TRACE_URL_PREFIX + "{trace_id}"}


class TracedService:
    """A server instrumented with the OpenTelemetry SDK. Its responses contain `SECRET`."""

    def __init__(self, name: str, collector: Collector, status: int) -> None:
        provider = TracerProvider(resource=Resource({"service.name": name}))
        provider.add_span_processor(
            SimpleSpanProcessor(OTLPSpanExporter(f"{collector.url}/v1/traces"))
        )
        self.tracer = provider.get_tracer(name)
        self.status = status
        address = HttpServers().listen(FleetCase.host, self.handle_request, SECRET.encode())
        self.url = f"http://{address}/{SECRET}?key={SECRET}"

    async def handle_request(self, headers: Mapping[str, str], _body: bytes) -> int:
        status = self.status
        with self.tracer.start_as_current_span(f"answer {status}", extract(headers)):
            return status


class TraceparentRecorder(health_pb2_grpc.HealthServicer):
    """Records the `traceparent` header of each HTTP and gRPC request."""

    def __init__(self) -> None:
        self.headers: list[str | None] = []

    async def handle_request(self, headers: Mapping[str, str], _body: bytes) -> int:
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

    def start_with_exporter(self, endpoint: str, **variables: str) -> None:
        os.environ.update(
            OTEL_EXPORTER_OTLP_ENDPOINT=endpoint, OTEL_BSP_SCHEDULE_DELAY="100", **variables
        )
        self.start_control_plane({"log.level": "info,hyperverge_control_api=debug"})
        self.installation.connect_agent("eu")

    def is_logged(self, *texts: str) -> bool:
        lines = self.control_plane.log.read_text().splitlines()
        return any(all(text in line for text in texts) for line in lines)

    def assert_result_links_to_trace(self, monitor: str, trace: str) -> None:
        (result,) = (result for result in self.results(monitor) if result["trace_id"] == trace)
        self.assertEqual(
            (result["outcome"], result["trace_url"]), ("fail", TRACE_URL_PREFIX + trace)
        )
        environment = {
            "HYPERVERGE_URL": f"http://{self.installation.address}",
            "HYPERVERGE_TOKEN": self.api.token,
        }
        command = [BIN_DIR / "hyperverge", "monitors", "results", monitor, "--limit=200"]
        self.assertIn(
            TRACE_URL_PREFIX + trace, subprocess.check_output(command, env=environment, text=True)
        )

    def test_one_trace_leads_from_check_to_webhook_across_a_restart(self) -> None:
        collector = Collector(self.installation)
        shop = TracedService("shop", collector, 500)
        receiver = TracedService("receiver", collector, 503)
        rare_sampling = {"OTEL_TRACES_SAMPLER": "traceidratio", "OTEL_TRACES_SAMPLER_ARG": "1e-9"}
        self.start_with_exporter(
            collector.url, OTEL_EXPORTER_OTLP_COMPRESSION="gzip", **rare_sampling
        )
        self.api.create(
            "channels", {"name": "own", "kind": "webhook", "config": {"url": receiver.url}}
        )

        monitor = self.create_monitor(
            "shop",
            target=shop.url,
            http={"auth": {"bearer": SECRET}},
            notify=["own"],
            **TRACING_FIELDS,
        )
        failed_chain = collector.ancestry(collector.find(name="notify webhook", is_error=True))
        self.control_plane.stop(kill=False)

        receiver.status = 200
        os.environ["OTEL_SERVICE_NAME"] = "restarted"
        self.control_plane.start()

        delivered_chain = collector.ancestry(collector.find(service="receiver", name="answer 200"))
        check, _, incident, attempt, _ = delivered_chain
        self.assertEqual(
            [span.name for span in delivered_chain[:4]],
            ["check", "ingest", "incident opened", "notify webhook"],
        )
        self.assertEqual(delivered_chain[:3], failed_chain[:3])
        self.assertEqual((check.service, check.is_error), ("hyperverge-control-plane", True))
        self.assertEqual((attempt.service, attempt.is_error), ("restarted", False))
        self.assertEqual(
            [check.attributes[f"hyperverge.{key}"] for key in ("monitor.name", "region")],
            ["shop", "eu"],
        )

        for name in ("connect", "processing", "answer 500"):
            collector.find(trace=check.trace, parent=check.id, name=name)
        for message in ("a check changed an incident", "delivered"):
            wait_for(message, lambda message=message: self.is_logged(message, check.trace))

        incident_traces = {
            span.trace for span in collector.spans if span.name.startswith("incident ")
        }
        self.assertEqual(
            {span.trace for span in collector.spans if span.name == "check"}, incident_traces
        )

        failed_check = self.api.call(
            "GET", f"incidents/{incident.attributes['hyperverge.incident.id']}/evidence"
        )["failed"]
        collector.find(
            service="shop", trace=failed_check["trace_url"].removeprefix(TRACE_URL_PREFIX)
        )
        self.api.call("PATCH", f"regions/{self.api.items('regions')[0]['id']}", {"name": "europe"})
        self.assert_result_links_to_trace(monitor, check.trace)
        self.assertNotIn(SECRET.encode(), b"".join(collector.bodies))

    def test_api_request_joins_caller_trace_without_leaking_secrets(self) -> None:
        collector = Collector(self.installation)
        self.start_with_exporter(collector.url)
        self.create_monitor("plain", target=f"http://{self.target}/{SECRET}")
        collector.find(name="check", is_error=False)
        self.api.raw_request("GET", f"/{SECRET}/{SECRET}")
        unsampled_trace_id = "1" * 32
        sampled_trace_id = "2" * 32
        parent_span_id = "3" * 16
        for header in (
            "nonsense",
            f"00-{unsampled_trace_id}-{parent_span_id}-00",
            f"00-{sampled_trace_id}-{parent_span_id}-01",
        ):
            connection = HTTPConnection(self.installation.address, timeout=TIMEOUT)
            self.addCleanup(connection.close)
            connection.request(
                "GET", f"/api/v1/monitors/{SECRET}?key={SECRET}", headers={"traceparent": header}
            )
            self.assertEqual(connection.getresponse().status, 401)

        span = collector.find(trace=sampled_trace_id, parent=parent_span_id)
        self.assertEqual(
            (span.name, span.attributes["http.response.status_code"]),
            ("GET /api/v1/monitors/{id}", 401),
        )
        self.assertNotIn(unsampled_trace_id, [span.trace for span in collector.spans])
        wait_for("the trace id in the log", lambda: self.is_logged("answered", sampled_trace_id))
        for secret in (SECRET, self.api.token, *OWNER_CREDENTIALS.values()):
            self.assertNotIn(secret.encode(), b"".join(collector.bodies))

    def test_hanging_collector_delays_neither_notification_nor_shutdown(self) -> None:
        collector = self.enterContext(socket.create_server((self.host, 0)))
        collector.settimeout(TIMEOUT)
        variables = {
            "OTEL_EXPORTER_OTLP_HEADERS": f"x-key={SECRET}",
            "OTEL_EXPORTER_OTLP_TIMEOUT": "600000",
        }
        self.start_with_exporter(
            f"http://{self.host}:{collector.getsockname()[1]}",
            OTEL_BSP_MAX_QUEUE_SIZE="4",
            **variables,
        )

        export = self.enterContext(collector.accept()[0])
        self.assertIn(f"x-key: {SECRET}".encode(), export.recv(65536))
        self.failing.add("shop")
        self.create_monitor("shop", notify=["hook"], **TRACING_FIELDS)
        # Send enough requests to fill the queue of trace spans. A full queue must not block
        # requests.
        for _ in range(50):
            self.api.items("monitors")
        wait_for("the notification", lambda: self.notifications)

        start = time.time()
        process = self.control_plane.process
        self.control_plane.stop(kill=False)
        self.assertLess(time.time() - start, 4)
        self.assertEqual(process.returncode, 0)
        self.assertTrue(self.is_logged("failed to export the remaining spans"))
        self.assertFalse(self.is_logged(SECRET))

    def test_each_kind_sends_its_trace_even_without_export(self) -> None:
        self.start_with_exporter(
            f"http://{self.installation.webhook}", OTEL_EXPORTER_OTLP_PROTOCOL="grpc"
        )
        self.assertTrue(self.is_logged("must be http/protobuf"))

        recorder = TraceparentRecorder()
        server = grpc.server(ThreadPoolExecutor(1))
        health_pb2_grpc.add_HealthServicer_to_server(recorder, server)
        port = server.add_insecure_port(f"{self.host}:0")
        address = HttpServers().listen(self.host, recorder.handle_request)
        server.start()
        self.addCleanup(server.stop, 0)
        untraced_monitor = {"name": "one", "target": f"http://{address}/"}
        for request_count, fields in (
            (1, {}),
            (
                2,
                {"kind": "flow", "flow": {"steps": [{"name": name, "path": "/"} for name in "ab"]}},
            ),
            (1, {"kind": "websocket", "target": f"ws://{address}/"}),
            (1, {"kind": "grpc", "target": f"{self.host}:{port}"}),
        ):
            (result,) = self.api.call("POST", "checks", untraced_monitor | TRACING_FIELDS | fields)[
                "items"
            ]
            self.assertEqual(
                [TRACE_URL_PREFIX + header.split("-")[1] for header in recorder.headers],
                [result["trace_url"]] * request_count,
            )
            recorder.headers.clear()
        self.assertNotIn("trace_id", self.api.call("POST", "checks", untraced_monitor)["items"][0])
        self.assertEqual(recorder.headers, [None])

        for rule, fields in (
            ("is only supported for", {"kind": "tcp", "target": address}),
            ("its own traceparent", {"http": {"headers": {"TraceParent": "x"}}}),
            ("must be a URL", {"trace_url": TRACE_URL_PREFIX}),
            ("must be a URL", {"trace_url": "javascript:{trace_id}"}),
            ("single braces", {"trace_url": TRACE_URL_PREFIX + "{{trace_id}}"}),
            ("password", {"trace_url": "https://a:b@traces.example.com/{trace_id}"}),
        ):
            self.assertIn(
                rule.encode(),
                self.api.raw_request(
                    "POST", "/api/v1/monitors", untraced_monitor | TRACING_FIELDS | fields
                )[1],
            )
