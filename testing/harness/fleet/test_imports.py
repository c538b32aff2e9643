"""Imported monitors judge local targets as the real blackbox_exporter does."""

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

from .case import DEADLINE, PROGRAMS, FleetCase

JSON_TYPE = {"header": "Content-Type", "regexp": "json"}
DEBUG = {"header": "X-Debug", "regexp": "."}
INSECURE = {"tls_config": {"insecure_skip_verify": True}}
# The options of a module of the prober `http`, and its targets.
HTTP = {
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
    "header": ({"fail_if_header_not_matches": [JSON_TYPE]}, ["{web}/", "{web}/json"]),
    "no-header": (
        {"fail_if_header_matches": [DEBUG | {"allow_missing": True}]},
        ["{web}/", "{web}/json"],
    ),
    "other-header": ({"fail_if_header_matches": [DEBUG]}, ["{web}/", "{web}/json"]),
    "secure": ({"fail_if_not_ssl": True} | INSECURE, ["{web}/", "https://{secure}/json"]),
    "not-secure": ({"fail_if_ssl": True} | INSECURE, ["{web}/", "https://{secure}/json"]),
    "version": ({"valid_http_versions": ["HTTP/1.1", "HTTP/2.0"]}, ["{web}/", "{web}/old"]),
    "bearer": ({"authorization": {"credentials": "made-up"}}, ["{web}/private"]),
    "basic": ({"basic_auth": {"username": "a", "password": "made-up"}}, ["{web}/private"]),
    "host": ({"headers": {"Host": "shop.example"}}, ["{web}/shop"]),
    "no-host": ({}, ["{web}/shop", "{web}/slow"]),
}
OTHERS = {
    "port": ("tcp", {}, ["{mail}", "{closed}"]),
    "greeting": (
        "tcp",
        {"query_response": [{"expect": "^220 "}, {"send": "a"}, {"expect": "^250 a$"}]},
        ["{mail}"],
    ),
    "wrong-greeting": ("tcp", {"query_response": [{"expect": "^SSH-"}]}, ["{mail}"]),
    "handshake": ("tcp", {"tls": True} | INSECURE, ["{secure}", "{mail}"]),
}
RECORD_RULES = [
    "fail_if_matches_regexp",
    "fail_if_all_match_regexp",
    "fail_if_not_matches_regexp",
    "fail_if_none_matches_regexp",
]
RECORD_PATTERNS = ["^a.example.\t.*\tIN\tA\t192", r"\.2$", "198"]


class Web(BaseHTTPRequestHandler):
    def do_GET(self):
        is_allowed = {
            "/private": self.headers["Authorization"] == "Bearer made-up",
            "/shop": self.headers["Host"].startswith("shop.example"),
        }
        if self.path == "/slow":
            self.rfile.read(1)
            return
        self.protocol_version = "HTTP/1.0" if self.path == "/old" else "HTTP/1.1"
        usual = 200 if is_allowed.get(self.path, True) else 403
        self.send_response(int(self.path[1:]) if self.path[1:].isdigit() else usual)
        body = b"{}" if self.path == "/json" else b"ready\n"
        more = (
            {"Content-Type": "application/json", "X-Debug": "1"}
            if self.path == "/json"
            else {"Location": "/"}
        )
        for name, value in (more | {"Content-Length": len(body), "Connection": "close"}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Mail(BaseRequestHandler):
    def handle(self):
        self.request.sendall(b"220 here\r\n")
        self.request.sendall(b"250 " + self.request.recv(4096).strip() + b"\r\n")


class Names(BaseRequestHandler):
    """Answers each question with the records 192.0.2.1 and 192.0.2.2."""

    def handle(self):
        message, channel = self.request
        question = message[12 : message.index(b"\0", 12) + 5]
        records = [
            struct.pack("!HHHIH", 0xC00C, 1, 1, 60, 4) + socket.inet_aton(f"192.0.2.{n}")
            for n in (1, 2)
        ]
        head = message[:2] + struct.pack("!5H", 0x8180, 1, len(records), 0, 0)
        channel.sendto(head + question + b"".join(records), self.client_address)


def cases():
    """The prober, its options and the targets of each module."""
    modules = {name: ("http", *case) for name, case in HTTP.items()} | OTHERS
    for rule in RECORD_RULES:
        for number, pattern in enumerate(RECORD_PATTERNS):
            options = {
                "query_name": "a.example",
                "query_type": "A",
                "validate_answer_rrs": {rule: [pattern]},
            }
            modules[f"{rule}-{number}"] = ("dns", options, ["{names}"])
    return modules


class Imports(FleetCase):
    def serve(self, kind, handler, context=None):
        server = kind((self.host, 0), handler)
        server.daemon_threads, server.handle_error = True, lambda *_: None
        if context:
            server.socket = context.wrap_socket(
                server.socket, server_side=True, do_handshake_on_connect=False
            )
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"{self.host}:{server.server_address[1]}"

    def start_targets(self):
        pem = self.folder / "server.pem"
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
            "web": self.serve(ThreadingHTTPServer, Web),
            "secure": self.serve(ThreadingHTTPServer, Web, context),
            "mail": self.serve(ThreadingTCPServer, Mail),
            "names": self.serve(UDPServer, Names),
            "closed": free_address(self.host),
        }

    def cli(self, *arguments):
        settings = {
            "HOME": str(self.folder),
            "HYPERVERGE_URL": f"http://{self.site.address}",
            "HYPERVERGE_TOKEN": self.api.token,
        }
        command = [PROGRAMS / "hyperverge", *arguments]
        return subprocess.run(
            command,
            env=os.environ | settings,
            capture_output=True,
            text=True,
            check=False,
            timeout=DEADLINE,
        )

    def write_configuration(self, addresses):
        """Returns the folder of the files. The label `case` of each target is its query for the exporter."""
        folder, modules, groups = self.folder / "old", {}, []
        for name, (prober, options, targets) in cases().items():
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
        folder.mkdir()
        for name, content in (
            ("blackbox.yml", {"modules": modules}),
            ("prometheus.yml", prometheus),
            ("targets.json", groups),
        ):
            (folder / name).write_text(json.dumps(content))
        return folder, len(groups)

    def test_monitors_and_exporter_agree(self):
        self.open()
        old, count = self.write_configuration(self.start_targets())
        exporter = Api(free_address(self.host))
        options = [f"--config.file={old}/blackbox.yml", f"--web.listen-address={exporter.address}"]
        self.site.spawn(["prometheus-blackbox-exporter", *options], "exporter.log")
        new = self.folder / "new"
        for arguments in (
            ("import", "blackbox", old, "--into", new),
            ("apply", "-f", new, "--source", "old", "--yes"),
        ):
            done = self.cli(*arguments)
            self.assertEqual(done.returncode, 0, done.stderr)
        self.site.connect_agent("here")
        wait_for("the exporter", lambda: exporter.accepts("/-/healthy"), DEADLINE)
        theirs, ours = {}, {}
        for monitor in self.api.items("monitors"):
            case = monitor["labels"]["case"]
            self.assertTrue(monitor["enabled"], case)
            theirs[case] = (
                "ok"
                if b"\nprobe_success 1" in exporter.exchange("GET", f"/probe?{case}")[1]
                else "fail"
            )
            wait_for(case, lambda monitor=monitor: self.results(monitor["id"]), DEADLINE)
            ours[case] = self.results(monitor["id"])[0]["outcome"]
        self.assertEqual(len(ours), count)
        self.assertEqual(set(theirs.values()), {"ok", "fail"})
        self.assertEqual(ours.items() - theirs.items(), set())
        print(f"{count} targets, of which {list(theirs.values()).count('ok')} are up")

    def test_changed_file_is_named_and_empty_import_fails(self):
        self.open()
        old, new = self.folder / "gatus.yaml", self.folder / "new"
        for path, is_named in ("a", False), ("a", False), ("b", True):
            old.write_text(
                json.dumps({"endpoints": [{"name": "shop", "url": f"http://{self.target}/{path}"}]})
            )
            self.assertEqual(
                f"overwritten: {new}/shop.yaml"
                in self.cli("import", "gatus", old, "--into", new).stderr,
                is_named,
            )
        old.write_text("web: { port: 8080 }")
        for program in "gatus", "blackbox", "uptime-kuma":
            done = self.cli("import", program, old)
            self.assertEqual(done.returncode, 1)
            self.assertIn("no importable monitors", done.stderr)
