"""Tests that imported monitors produce the same results as a real blackbox_exporter."""

import json
import os
import socket
import ssl
import struct
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import BaseRequestHandler, ThreadingTCPServer, UDPServer
from urllib.parse import urlencode

from harness.addresses import free_address
from harness.api import Api
from harness.clock import wait_for

from .case import BIN_DIR, TIMEOUT, FleetCase

JSON_HEADER_MATCH = {"header": "Content-Type", "regexp": "json"}
DEBUG_HEADER_MATCH = {"header": "X-Debug", "regexp": "."}
SKIP_TLS_VERIFY = {"tls_config": {"insecure_skip_verify": True}}
# Maps the name of a blackbox_exporter module to (prober options, targets).
HTTP_MODULES = {
    "plain": (
        {},
        ["{web}/", "http://{web}/503", "http://{web}/302", "https://{secure}/", "http://{closed}/"],
    ),
    "statuses": (
        {"valid_status_codes": [302, 503], "follow_redirects": False},
        ["{web}/", "{web}/302", "{web}/503"],
    ),
    "wanted": ({"fail_if_body_not_matches_regexp": ["re.dy"]}, ["{web}/", "{web}/json"]),
    "forbidden": ({"fail_if_body_matches_regexp": ["(?i)READY"]}, ["{web}/", "{web}/json"]),
    "header": ({"fail_if_header_not_matches": [JSON_HEADER_MATCH]}, ["{web}/", "{web}/json"]),
    "no-header": (
        {"fail_if_header_matches": [DEBUG_HEADER_MATCH | {"allow_missing": True}]},
        ["{web}/", "{web}/json"],
    ),
    "other-header": ({"fail_if_header_matches": [DEBUG_HEADER_MATCH]}, ["{web}/", "{web}/json"]),
    "secure": ({"fail_if_not_ssl": True} | SKIP_TLS_VERIFY, ["{web}/", "https://{secure}/json"]),
    "not-secure": ({"fail_if_ssl": True} | SKIP_TLS_VERIFY, ["{web}/", "https://{secure}/json"]),
    "version": ({"valid_http_versions": ["HTTP/1.1", "HTTP/2.0"]}, ["{web}/", "{web}/old"]),
    "bearer": ({"authorization": {"credentials": "made-up"}}, ["{web}/private"]),
    "basic": ({"basic_auth": {"username": "a", "password": "made-up"}}, ["{web}/private"]),
    "host": ({"headers": {"Host": "shop.example"}}, ["{web}/shop"]),
    "no-host": ({}, ["{web}/shop", "{web}/slow"]),
}
TCP_MODULES = {
    "port": ("tcp", {}, ["{mail}", "{closed}"]),
    "greeting": (
        "tcp",
        {"query_response": [{"expect": "^220 "}, {"send": "a"}, {"expect": "^250 a$"}]},
        ["{mail}"],
    ),
    "wrong-greeting": ("tcp", {"query_response": [{"expect": "^SSH-"}]}, ["{mail}"]),
    "handshake": ("tcp", {"tls": True} | SKIP_TLS_VERIFY, ["{secure}", "{mail}"]),
}
DNS_VALIDATION_RULES = [
    "fail_if_matches_regexp",
    "fail_if_all_match_regexp",
    "fail_if_not_matches_regexp",
    "fail_if_none_matches_regexp",
]
DNS_RECORD_PATTERNS = ["^a.example.\t.*\tIN\tA\t192", r"\.2$", "198"]


class HttpHandler(BaseHTTPRequestHandler):
    def do_GET(self):
        is_allowed = {
            "/private": self.headers["Authorization"] == "Bearer made-up",
            "/shop": self.headers["Host"].startswith("shop.example"),
        }
        if self.path == "/slow":
            self.rfile.read(1)
            return
        self.protocol_version = "HTTP/1.0" if self.path == "/old" else "HTTP/1.1"
        default_status = 200 if is_allowed.get(self.path, True) else 403
        self.send_response(int(self.path[1:]) if self.path[1:].isdigit() else default_status)

        body = b"{}" if self.path == "/json" else b"ready\n"
        headers = (
            {"Content-Type": "application/json", "X-Debug": "1"}
            if self.path == "/json"
            else {"Location": "/"}
        )
        for name, value in (headers | {"Content-Length": len(body), "Connection": "close"}).items():
            self.send_header(name, value)

        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class SmtpHandler(BaseRequestHandler):
    def handle(self):
        self.request.sendall(b"220 here\r\n")
        self.request.sendall(b"250 " + self.request.recv(4096).strip() + b"\r\n")


class DnsHandler(BaseRequestHandler):
    """Responds to every query with the A records 192.0.2.1 and 192.0.2.2."""

    def handle(self):
        message, udp_socket = self.request
        question = message[12 : message.index(b"\0", 12) + 5]
        records = [
            struct.pack("!HHHIH", 0xC00C, 1, 1, 60, 4) + socket.inet_aton(f"192.0.2.{n}")
            for n in (1, 2)
        ]
        header = message[:2] + struct.pack("!5H", 0x8180, 1, len(records), 0, 0)
        udp_socket.sendto(header + question + b"".join(records), self.client_address)


def blackbox_modules():
    """Returns the blackbox_exporter modules to test, as name -> (prober, options, targets)."""
    modules = {name: ("http", *case) for name, case in HTTP_MODULES.items()} | TCP_MODULES
    for rule in DNS_VALIDATION_RULES:
        for number, pattern in enumerate(DNS_RECORD_PATTERNS):
            options = {
                "query_name": "a.example",
                "query_type": "A",
                "validate_answer_rrs": {rule: [pattern]},
            }
            modules[f"{rule}-{number}"] = ("dns", options, ["{names}"])
    return modules


class Imports(FleetCase):
    def serve(self, server_class, handler, context=None):
        server = server_class((self.host, 0), handler)
        server.daemon_threads = True
        server.handle_error = lambda *_: None
        if context:
            server.socket = context.wrap_socket(
                server.socket, server_side=True, do_handshake_on_connect=False
            )
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"{self.host}:{server.server_address[1]}"

    def start_targets(self):
        pem = self.directory / "server.pem"
        request = [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "rsa:2048",
            "-nodes",
            "-subj",
            "/CN=a.example",
        ]
        subprocess.run([*request, "-keyout", pem, "-out", pem], check=True, capture_output=True)

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pem)
        return {
            "web": self.serve(ThreadingHTTPServer, HttpHandler),
            "secure": self.serve(ThreadingHTTPServer, HttpHandler, context),
            "mail": self.serve(ThreadingTCPServer, SmtpHandler),
            "names": self.serve(UDPServer, DnsHandler),
            "closed": free_address(self.host),
        }

    def run_cli(self, *arguments):
        settings = {
            "HOME": str(self.directory),
            "HYPERVERGE_URL": f"http://{self.installation.address}",
            "HYPERVERGE_TOKEN": self.api.token,
        }
        command = [BIN_DIR / "hyperverge", *arguments]
        return subprocess.run(
            command,
            env=os.environ | settings,
            capture_output=True,
            text=True,
            check=False,
            timeout=TIMEOUT,
        )

    def write_configuration(self, addresses):
        """Writes the configuration files to import. Returns (directory, number of targets).

        Each target has a `case` label. The label holds the query string for probing that target
        with blackbox_exporter.
        """
        directory = self.directory / "old"
        modules = {}
        groups = []
        for name, (prober, options, targets) in blackbox_modules().items():
            modules[name] = {"prober": prober, "timeout": "3s", prober: options}
            for target in (target.format(**addresses) for target in targets):
                case = urlencode({"module": name, "target": target}, safe=":/")
                groups.append({"targets": [target], "labels": {"module": name, "case": case}})

        rules = [
            {"source_labels": [source], "target_label": f"__param_{name}"}
            for source, name in [("__address__", "target"), ("module", "module")]
        ]
        job = {
            "job_name": "a",
            "metrics_path": "/probe",
            "scrape_interval": "5s",
            "relabel_configs": rules,
        }
        prometheus = {"scrape_configs": [job | {"file_sd_configs": [{"files": ["targets.json"]}]}]}
        directory.mkdir()

        for name, content in (
            ("blackbox.yml", {"modules": modules}),
            ("prometheus.yml", prometheus),
            ("targets.json", groups),
        ):
            (directory / name).write_text(json.dumps(content))
        return directory, len(groups)

    def test_monitors_and_exporter_agree(self):
        self.start_control_plane()
        source_path, count = self.write_configuration(self.start_targets())
        exporter = Api(free_address(self.host))
        options = [
            f"--config.file={source_path}/blackbox.yml",
            f"--web.listen-address={exporter.address}",
        ]
        self.installation.spawn(["prometheus-blackbox-exporter", *options], "exporter.log")
        output_dir = self.directory / "new"

        for arguments in (
            ("import", "blackbox", source_path, "--into", output_dir),
            ("apply", "-f", output_dir, "--source", "old", "--yes"),
        ):
            process = self.run_cli(*arguments)
            self.assertEqual(process.returncode, 0, process.stderr)

        self.installation.connect_agent("here")
        wait_for("the exporter", lambda: exporter.responds_ok("/-/healthy"))
        exporter_outcomes = {}
        monitor_outcomes = {}
        for monitor in self.api.items("monitors"):
            case = monitor["labels"]["case"]
            self.assertTrue(monitor["enabled"], case)
            exporter_outcomes[case] = (
                "ok"
                if b"\nprobe_success 1" in exporter.raw_request("GET", f"/probe?{case}")[1]
                else "fail"
            )
            wait_for(case, lambda monitor=monitor: self.results(monitor["id"]))
            monitor_outcomes[case] = self.results(monitor["id"])[0]["outcome"]
        self.assertEqual(len(monitor_outcomes), count)
        self.assertEqual(set(exporter_outcomes.values()), {"ok", "fail"})
        self.assertEqual(monitor_outcomes.items() - exporter_outcomes.items(), set())
        print(f"{count} targets, of which {list(exporter_outcomes.values()).count('ok')} are up")

    def test_overwritten_file_is_reported_and_empty_import_fails(self):
        self.start_control_plane()
        source_path = self.directory / "gatus.yaml"
        output_dir = self.directory / "new"
        for path, expect_warning in ("a", False), ("a", False), ("b", True):
            source_path.write_text(
                json.dumps({"endpoints": [{"name": "shop", "url": f"http://{self.target}/{path}"}]})
            )
            self.assertEqual(
                f"overwritten: {output_dir}/shop.yaml"
                in self.run_cli("import", "gatus", source_path, "--into", output_dir).stderr,
                expect_warning,
            )

        source_path.write_text("web: { port: 8080 }")
        for source_format in "gatus", "blackbox", "uptime-kuma":
            process = self.run_cli("import", source_format, source_path)
            self.assertEqual(process.returncode, 1)
            self.assertIn("no importable monitors", process.stderr)
