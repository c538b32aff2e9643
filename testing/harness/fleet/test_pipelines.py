"""Tests for using the CLI in CI pipelines: deployment gates, the canary example and exit codes."""

import json
import threading
import time
from collections import Counter
from collections.abc import Mapping
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from xml.etree import ElementTree

import pytest

from harness.addresses import free_address, is_listening
from harness.api import OWNER_CREDENTIALS
from harness.clock import wait_for
from harness.http_servers import PATH_HEADER, HttpServers

from .case import IS_CAMPAIGN, REPO_ROOT, TIMEOUT
from .shell import ShellCase

DEPLOYMENT_GUIDE = REPO_ROOT / "docs/guides/deployments.md"
REGIONS = ("eu", "us", "asia")
TESTED_MONITOR_COUNT = 200 if IS_CAMPAIGN else 30
MAX_TEST_RUN_SECONDS = 15


def read_guide_code_block(language: str) -> str:
    """Returns the deployment guide's first code block in the given language."""
    return DEPLOYMENT_GUIDE.read_text().split(f"\n```{language}\n")[1].split("\n```")[0]


class Deployment:
    """Simulates a deployed service. It passes the first `healthy_checks` checks, and then fails."""

    def __init__(self, healthy_checks: float = float("inf")) -> None:
        self.healthy_checks = healthy_checks
        self.checks: list[tuple[str, str]] = []
        self.user_requests = 0
        self.address = HttpServers().listen("127.0.0.1", self.handle_request)

    async def handle_request(self, headers: Mapping[str, str], _body: bytes) -> int:
        if check := headers.get("x-hyperverge-check"):
            self.checks.append((headers[PATH_HEADER], check.split("/")[1]))
        else:
            self.user_requests += 1
        return 200 if len(self.checks) <= self.healthy_checks else 500


class Redirector(BaseHTTPRequestHandler):
    """Redirects to the URL in the query string, or returns HTTP 200 if there is no query."""

    def do_GET(self) -> None:
        location = self.path.partition("?")[2]
        self.send_response(302 if location else 200)
        self.send_header("Location", location)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


class Pipelines(ShellCase):
    def read_junit_results(self) -> dict[str, list[str]]:
        cases = ElementTree.parse(self.directory / "gate.xml").iter("testcase")
        return {case.attrib["name"]: [child.tag for child in case] for case in cases}

    def start_nginx(self, stable_deployment: Deployment) -> str:
        address = free_address(self.host)
        directory = self.directory
        temp_path_kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        (directory / "shop-servers.conf").write_text(f"server {stable_deployment.address};")
        (directory / "nginx.conf").write_text(f"""
            daemon off; error_log stderr; pid {directory}/nginx.pid; events {{}}
            http {{ access_log off; {"".join(f"{kind}_temp_path {directory};" for kind in temp_path_kinds)}
                {read_guide_code_block("nginx")}
                server {{ listen {address}; location / {{ proxy_pass http://shop; }} }}
            }}""")

        nginx = self.installation.spawn(
            ["nginx", "-e", "stderr", "-c", f"{directory}/nginx.conf"], "nginx.log"
        )
        # Stop nginx gracefully, because SIGKILL would leave its worker process running.
        self.addCleanup(nginx.wait)
        self.addCleanup(nginx.terminate)
        wait_for("nginx", lambda: is_listening(address))
        return address

    def wait_for_all_traffic(self, deployment: Deployment, proxy_address: str) -> None:
        def receives_all_traffic() -> bool:
            requests_before = deployment.user_requests
            for _ in range(20):
                connection = HTTPConnection(proxy_address, timeout=TIMEOUT)
                connection.request("GET", "/")
                connection.getresponse()
                connection.close()
            return deployment.user_requests - requests_before == 20

        wait_for("one version to get all traffic", receives_all_traffic)

    @pytest.mark.slow
    def test_documented_canary_rolls_back_broken_deployment(self) -> None:
        self.start_with_cli(REGIONS)
        stable_deployment = Deployment()
        broken_deployment = Deployment(healthy_checks=len(REGIONS))
        healthy_deployment = Deployment()
        proxy_address = self.start_nginx(stable_deployment)
        self.create_monitor(
            "shop",
            target=f"http://{proxy_address}/health",
            interval="1h",
            timeout="10s",
            labels={"service": "shop"},
        )
        (self.directory / "canary.sh").write_text(read_guide_code_block("sh host"))

        process = self.shell(
            f"bash canary.sh {stable_deployment.address} {broken_deployment.address}", code=8
        )
        self.assertRegex(process.stdout, r"(?s)Round 1 passed.*500.*Round 2 failed")
        self.assertEqual(self.read_junit_results(), {"shop": ["failure"]})
        self.wait_for_all_traffic(stable_deployment, proxy_address)

        self.shell(f"bash canary.sh {stable_deployment.address} {healthy_deployment.address} 1s")
        self.assertEqual(self.read_junit_results(), {"shop": []})
        self.wait_for_all_traffic(healthy_deployment, proxy_address)

    def test_large_gate_checks_each_monitor_once_and_stores_nothing(self) -> None:
        self.start_with_cli(REGIONS)
        paths = [f"/{number}" for number in range(TESTED_MONITOR_COUNT)]
        fields = {"interval": "1h", "timeout": "10s", "labels": {"service": "shop"}}
        targets = {f"shop-{path[1:]}": f"http://{self.target}{path}" for path in paths}
        ids = {
            self.create_monitor(name, target=target, **fields): name
            for name, target in targets.items()
        }
        unchecked_ids = set(ids)

        def all_are_checked() -> bool:
            unchecked_ids.difference_update(
                [
                    monitor_id
                    for monitor_id in unchecked_ids
                    if len(self.results(monitor_id)) >= len(REGIONS)
                ]
            )
            return not unchecked_ids

        wait_for("the first regular checks", all_are_checked)
        for deployment, code in [(Deployment(), 0), (Deployment(healthy_checks=0), 8)]:
            start = time.time()
            process = self.shell(
                "hyperverge test --label service=shop "
                f"--base-url http://{deployment.address} -o json",
                code,
            )
            elapsed = time.time() - start
            print(
                f"a gate that exits with {code}: {elapsed:.1f} s (goal {MAX_TEST_RUN_SECONDS} s)",
                flush=True,
            )
            self.assertLess(elapsed, MAX_TEST_RUN_SECONDS if IS_CAMPAIGN else TIMEOUT)
            self.assertEqual(len(json.loads(process.stdout)["items"]), TESTED_MONITOR_COUNT)
            self.assertEqual(
                Counter(deployment.checks),
                Counter((path, region) for path in paths for region in REGIONS),
            )

        self.api.log_in()
        stored_counts = Counter(
            (ids[monitor_id], result["region"], result["outcome"])
            for monitor_id in ids
            for result in self.results(monitor_id)
        )
        scheduled_counts = Counter((name, region, "ok") for name, region, _ in self.checks)
        self.assertEqual(stored_counts - scheduled_counts, Counter())
        self.assertEqual(self.api.items("incidents"), [])

        for monitor_id in ids:
            history = self.api.call("GET", f"history?monitor={monitor_id}&days=1")["items"][0][
                "time"
            ]
            self.assertEqual((history["down"], history["degraded"]), (0, 0))

    def test_gate_follows_redirects_only_within_the_base_url(self) -> None:
        self.start_with_cli(("eu",))
        production = Deployment()
        login_server = ThreadingHTTPServer((self.host, 0), Redirector)
        canary = ThreadingHTTPServer((self.host, 0), Redirector)
        for server in (login_server, canary):
            threading.Thread(target=server.serve_forever, daemon=True).start()

        production_url = f"http://{production.address}"
        base_url = f"http://{self.host}:{canary.server_port}/v2"
        monitors: list[dict[str, object]] = []

        def add_flow(name: str, step: dict[str, str]) -> None:
            steps = [{"name": "first", "path": "/"}, {"name": "second", **step}]
            monitors.append(
                {
                    "kind": "Monitor",
                    "name": name,
                    "type": "flow",
                    "target": production_url,
                    "flow": {"steps": steps},
                }
            )

        redirects = {
            "relative": "/v2/new",
            "absolute": f"{base_url}/new",
            "production": f"{production_url}/",
            "above": "/new",
            "later": f"/v2/a?{production_url}/",
        }
        for name, location in redirects.items():
            monitors.append(
                {
                    "kind": "Monitor",
                    "name": f"http-{name}",
                    "target": f"{production_url}/a?{location}",
                }
            )
            add_flow(f"flow-{name}", {"path": f"/a?{location}"})
            add_flow(
                f"login-{name}",
                {"url": f"http://{self.host}:{login_server.server_port}/a?{location}"},
            )

        (self.directory / "shop.json").write_text(json.dumps(monitors))
        process = self.shell(
            f"hyperverge test -f shop.json --base-url {base_url} --junit gate.xml", 8
        )
        failing_names = {
            f"{kind}-{name}"
            for kind in ("http", "flow", "login")
            for name in ("production", "above", "later")
        } - {"login-above"}
        self.assertEqual(
            self.read_junit_results(),
            {
                monitor["name"]: ["failure"] * (monitor["name"] in failing_names)
                for monitor in monitors
            },
        )
        self.assertIn(f"that is outside {base_url}", process.stdout)
        self.assertEqual(production.checks, [])

    def test_file_gate_reports_errors_and_rejects_empty_selection(self) -> None:
        self.start_with_cli(("eu",))
        (self.directory / "shop.yaml").write_text(f"""
            - {{ kind: Monitor, name: port, type: tcp, target: "{Deployment().address}", labels: {{ tier: 1 }} }}
            - {{ kind: Monitor, name: job, type: heartbeat, target: a job }}
            - {{ kind: Monitor, name: wrong, target: "http://{self.target}/", interval: often }}
        """)
        stdout = self.shell("hyperverge test -f shop.yaml --junit gate.xml", 8).stdout
        self.assertRegex(stdout, r"shop.yaml:\d: interval")
        self.assertEqual(
            self.read_junit_results(), {"port": [], "job": ["skipped"], "wrong": ["failure"]}
        )

        self.shell("hyperverge test -f shop.yaml --label tier=1")
        for empty_selection in ["-f shop.yaml job", "--label tier=1", "port"]:
            self.shell(f"hyperverge test {empty_selection} --junit gate.xml", 4)
            self.assertEqual(self.read_junit_results()["hyperverge test"], ["error"])
        self.assertEqual(self.api.items("monitors"), [])

    def test_cli_output_and_exit_codes_work_in_scripts(self) -> None:
        self.start_with_cli(("eu",))
        broken_url = f"http://{Deployment(healthy_checks=-1).address}/"
        self.shell(
            f"hyperverge monitors create shop {broken_url} "
            "--set 'expect.body=Order #1' --set labels.tier=1.10"
        )
        [shop_monitor] = json.loads(
            self.shell("hyperverge monitors list --label tier=1.10 -o json").stdout
        )["items"]
        self.assertEqual(shop_monitor["expect"]["body"], "Order #1")
        self.assertIn("500", self.shell("hyperverge monitors check shop", 8).stdout)

        self.shell(
            "hyperverge silences create Known --monitor shop --from 2100-01-01 --for 90m | "
            "grep 2100-01-01T01:30"
        )

        self.shell(
            f"hyperverge channels create pager --type webhook --set config.url={broken_url} | "
            "grep whsec_"
        )
        self.shell("hyperverge channels test pager", 8)
        self.shell(
            "hyperverge channels edit pager --set "
            f"config.url=http://{self.installation.webhook}/ && hyperverge channels test pager"
        )
        self.shell(
            "hyperverge channels disable pager && "
            "hyperverge channels show pager | grep 'enabled: false'"
        )
        self.shell(
            "hyperverge audit-log list --kind channel --limit 1 | grep 'token ci.*pager.*enabled'"
        )
        wait_for("a delivery", lambda: self.api.items("deliveries", state="delivered"))

        self.shell("hyperverge deliveries list --channel hook | grep 'hook.*shop.*delivered'")

        for command in ["completion bash", "status --watch", "monitors list"]:
            self.assertEqual(self.shell(f"hyperverge {command} | true").stderr, "")
        self.shell("hyperverge monitors list > /dev/full", 1)

        self.environment |= {
            "HYPERVERGE_TOKEN": "",
            "HYPERVERGE_PASSWORD": OWNER_CREDENTIALS["password"],
        }
        self.shell(
            f"hyperverge login --url $HYPERVERGE_URL --email {OWNER_CREDENTIALS['email']} && hyperverge whoami"
        )
        for command in ["monitors delete shop", "logout"]:
            self.shell(f"HYPERVERGE_URL={broken_url} hyperverge {command}", 3)
        self.shell("hyperverge monitors show shop")
