"""What a pipeline gets from the command line: the deployment gate, the manual's canary, and true exit codes."""

import json
import threading
import time
from collections import Counter
from collections.abc import Mapping
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from xml.etree import ElementTree

import pytest

from harness.addresses import free_address, listens
from harness.api import OWNER
from harness.clock import wait_for
from harness.http_servers import PATH, Servers

from .case import DEADLINE, IS_CAMPAIGN
from .shell import ShellCase

MANUAL = Path(__file__).parents[3] / "docs/guides/deployments.md"
REGIONS = ("eu", "us", "asia")
GATE_MONITORS = 200 if IS_CAMPAIGN else 30
GATE_GOAL = 15


def block(language: str) -> str:
    """The manual's first block of code in this language."""
    return MANUAL.read_text().split(f"\n```{language}\n")[1].split("\n```")[0]


class Version:
    """A version of the shop. It logs each request, and fails after `good` checks."""

    def __init__(self, good: float = float("inf")) -> None:
        self.good = good
        self.checks: list[tuple[str, str]] = []
        self.visits = 0
        self.address = Servers().listen("127.0.0.1", self.answer)

    async def answer(self, headers: Mapping[str, str], _body: bytes) -> int:
        if check := headers.get("x-hyperverge-check"):
            self.checks.append((headers[PATH], check.split("/")[1]))
        else:
            self.visits += 1
        return 200 if len(self.checks) <= self.good else 500


class Redirector(BaseHTTPRequestHandler):
    """Redirects to the query of a request. Without one, it answers with 200."""

    def do_GET(self) -> None:
        location = self.path.partition("?")[2]
        self.send_response(302 if location else 200)
        self.send_header("Location", location)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


class Pipelines(ShellCase):
    def cases(self) -> dict[str, list[str]]:
        cases = ElementTree.parse(self.folder / "gate.xml").iter("testcase")
        return {case.attrib["name"]: [child.tag for child in case] for case in cases}

    def start_nginx(self, stable: Version) -> str:
        address, folder = free_address(self.host), self.folder
        kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        (folder / "shop-servers.conf").write_text(f"server {stable.address};")
        (folder / "nginx.conf").write_text(f"""
            daemon off; error_log stderr; pid {folder}/nginx.pid; events {{}}
            http {{ access_log off; {"".join(f"{kind}_temp_path {folder};" for kind in kinds)}
                {block("nginx")}
                server {{ listen {address}; location / {{ proxy_pass http://shop; }} }}
            }}""")
        nginx = self.site.spawn(
            ["nginx", "-e", "stderr", "-c", f"{folder}/nginx.conf"], "nginx.log"
        )
        # Killing it would leave its worker.
        self.addCleanup(lambda: (nginx.terminate(), nginx.wait()))
        wait_for("nginx", lambda: listens(address), DEADLINE)
        return address

    def wait_until_only(self, version: Version, front: str) -> None:
        def serves_all() -> bool:
            before = version.visits
            for _ in range(20):
                connection = HTTPConnection(front, timeout=DEADLINE)
                connection.request("GET", "/")
                connection.getresponse()
                connection.close()
            return version.visits - before == 20

        wait_for("one version to get all traffic", serves_all, DEADLINE)

    @pytest.mark.slow
    def test_manual_canary_rolls_a_broken_version_back(self) -> None:
        self.prepare(REGIONS)
        stable, broken, good = Version(), Version(good=len(REGIONS)), Version()
        front = self.start_nginx(stable)
        self.monitor(
            "shop",
            target=f"http://{front}/health",
            interval="1h",
            timeout="10s",
            labels={"service": "shop"},
        )
        (self.folder / "canary.sh").write_text(block("sh host"))

        done = self.shell(f"bash canary.sh {stable.address} {broken.address}", code=8)
        self.assertRegex(done.stdout, r"(?s)Round 1 passed.*500.*Round 2 failed")
        self.assertEqual(self.cases(), {"shop": ["failure"]})
        self.wait_until_only(stable, front)

        self.shell(f"bash canary.sh {stable.address} {good.address} 1s")
        self.assertEqual(self.cases(), {"shop": []})
        self.wait_until_only(good, front)

    def test_large_gate_checks_each_monitor_once_and_stores_nothing(self) -> None:
        self.prepare(REGIONS)
        paths = [f"/{number}" for number in range(GATE_MONITORS)]
        fields = {"interval": "1h", "timeout": "10s", "labels": {"service": "shop"}}
        names = {f"shop-{path[1:]}": f"http://{self.target}{path}" for path in paths}
        ids = {self.monitor(name, target=target, **fields): name for name, target in names.items()}
        waiting = set(ids)

        def all_are_checked() -> bool:
            waiting.difference_update(
                [one for one in waiting if len(self.results(one)) >= len(REGIONS)]
            )
            return not waiting

        wait_for("the first regular checks", all_are_checked, DEADLINE)
        for version, code in [(Version(), 0), (Version(good=0), 8)]:
            start = time.time()
            done = self.shell(
                f"hyperverge test --label service=shop --base-url http://{version.address} -o json",
                code,
            )
            took = time.time() - start
            print(f"a gate that exits with {code}: {took:.1f} s (goal {GATE_GOAL} s)", flush=True)
            self.assertLess(took, GATE_GOAL if IS_CAMPAIGN else DEADLINE)
            self.assertEqual(len(json.loads(done.stdout)["items"]), GATE_MONITORS)
            self.assertEqual(
                Counter(version.checks),
                Counter((path, region) for path in paths for region in REGIONS),
            )
        self.api.log_in()
        stored = Counter(
            (ids[one], result["region"], result["outcome"])
            for one in ids
            for result in self.results(one)
        )
        regular = Counter((name, region, "ok") for name, region, _ in self.checks)
        self.assertEqual(stored - regular, Counter())
        self.assertEqual(self.api.items("incidents"), [])
        for one in ids:
            history = self.api.call("GET", f"history?monitor={one}&days=1")["items"][0]["time"]
            self.assertEqual((history["down"], history["degraded"]), (0, 0))

    def test_gate_follows_redirects_only_within_the_base_url(self) -> None:
        self.prepare(("eu",))
        production, login = Version(), ThreadingHTTPServer((self.host, 0), Redirector)
        canary = ThreadingHTTPServer((self.host, 0), Redirector)
        for server in (login, canary):
            threading.Thread(target=server.serve_forever, daemon=True).start()
        old, base = f"http://{production.address}", f"http://{self.host}:{canary.server_port}/v2"
        monitors: list[dict[str, object]] = []

        def add_flow(name: str, step: dict[str, str]) -> None:
            steps = [{"name": "first", "path": "/"}, {"name": "second", **step}]
            monitors.append(
                {
                    "kind": "Monitor",
                    "name": name,
                    "type": "flow",
                    "target": old,
                    "flow": {"steps": steps},
                }
            )

        places = {
            "relative": "/v2/new",
            "absolute": f"{base}/new",
            "production": f"{old}/",
            "above": "/new",
            "later": f"/v2/a?{old}/",
        }
        for name, location in places.items():
            monitors.append(
                {"kind": "Monitor", "name": f"http-{name}", "target": f"{old}/a?{location}"}
            )
            add_flow(f"flow-{name}", {"path": f"/a?{location}"})
            add_flow(
                f"login-{name}", {"url": f"http://{self.host}:{login.server_port}/a?{location}"}
            )
        (self.folder / "shop.json").write_text(json.dumps(monitors))
        done = self.shell(f"hyperverge test -f shop.json --base-url {base} --junit gate.xml", 8)
        failed = {
            f"{kind}-{name}"
            for kind in ("http", "flow", "login")
            for name in ("production", "above", "later")
        } - {"login-above"}
        self.assertEqual(
            self.cases(), {one["name"]: ["failure"] * (one["name"] in failed) for one in monitors}
        )
        self.assertIn(f"that is outside {base}", done.stdout)
        self.assertEqual(production.checks, [])

    def test_gate_of_files_names_errors_and_needs_a_monitor(self) -> None:
        self.prepare(("eu",))
        (self.folder / "shop.yaml").write_text(f"""
            - {{ kind: Monitor, name: port, type: tcp, target: "{Version().address}", labels: {{ tier: 1 }} }}
            - {{ kind: Monitor, name: job, type: heartbeat, target: a job }}
            - {{ kind: Monitor, name: wrong, target: "http://{self.target}/", interval: often }}
        """)
        self.assertRegex(
            self.shell("hyperverge test -f shop.yaml --junit gate.xml", 8).stdout,
            r"shop.yaml:\d: interval",
        )
        self.assertEqual(self.cases(), {"port": [], "job": ["skipped"], "wrong": ["failure"]})
        self.shell("hyperverge test -f shop.yaml --label tier=1")
        for nothing in ["-f shop.yaml job", "--label tier=1", "port"]:
            self.shell(f"hyperverge test {nothing} --junit gate.xml", 4)
            self.assertEqual(self.cases()["hyperverge test"], ["error"])
        self.assertEqual(self.api.items("monitors"), [])

    def test_scripts_get_true_answers(self) -> None:
        self.prepare(("eu",))
        broken = f"http://{Version(good=-1).address}/"
        self.shell(
            f"hyperverge monitors create shop {broken} --set 'expect.body=Order #1' --set labels.tier=1.10"
        )
        [shop] = json.loads(
            self.shell("hyperverge monitors list --label tier=1.10 -o json").stdout
        )["items"]
        self.assertEqual(shop["expect"]["body"], "Order #1")
        self.assertIn("500", self.shell("hyperverge monitors check shop", 8).stdout)
        self.shell(
            "hyperverge silences create Known --monitor shop --from 2100-01-01 --for 90m | grep 2100-01-01T01:30"
        )

        self.shell(
            f"hyperverge channels create pager --type webhook --set config.url={broken} | grep whsec_"
        )
        self.shell("hyperverge channels test pager", 8)
        self.shell(
            f"hyperverge channels edit pager --set config.url=http://{self.site.webhook}/ && hyperverge channels test pager"
        )
        self.shell(
            "hyperverge channels disable pager && hyperverge channels show pager | grep 'enabled: false'"
        )
        self.shell(
            "hyperverge audit-log list --kind channel --limit 1 | grep 'token ci.*pager.*enabled'"
        )
        wait_for("a delivery", lambda: self.api.items("deliveries", state="delivered"), DEADLINE)
        self.shell("hyperverge deliveries list --channel hook | grep 'hook.*shop.*delivered'")

        for command in ["completion bash", "status --watch", "monitors list"]:
            self.assertEqual(self.shell(f"hyperverge {command} | true").stderr, "")
        self.shell("hyperverge monitors list > /dev/full", 1)

        self.environment |= {"HYPERVERGE_TOKEN": "", "HYPERVERGE_PASSWORD": OWNER["password"]}
        self.shell(
            f"hyperverge login --url $HYPERVERGE_URL --email {OWNER['email']} && hyperverge whoami"
        )
        for command in ["monitors delete shop", "logout"]:
            self.shell(f"HYPERVERGE_URL={broken} hyperverge {command}", 3)
        self.shell("hyperverge monitors show shop")
