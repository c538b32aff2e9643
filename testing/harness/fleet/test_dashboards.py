"""Each query of deploy/grafana has an answer in a Prometheus that scrapes a running installation."""

import json
import math
import re
from contextlib import ExitStack
from string import Template
from urllib.parse import urlencode

from harness.addresses import free_address
from harness.api import Api
from harness.clock import wait_for

from .browser import ROOT
from .case import DEADLINE, FleetCase
from .edge import DOMAIN, Authority, Edge, Treatment

DASHBOARDS = [
    json.loads(file.read_text()) for file in sorted((ROOT / "deploy/grafana").glob("*.json"))
]
BUILT_IN = {"__rate_interval": "5m", "__range": "6h"}
ONE_TEAM = {"label": "label_team", "value": "payments"}


def expressions(panel):
    yield from (target["expr"] for target in panel.get("targets", []))
    for inner in panel.get("panels", []):
        yield from expressions(inner)


def queries(chosen):
    """Those of all panels and variables. A variable that is not chosen has its default."""
    for dashboard in DASHBOARDS:
        variables = [one for one in dashboard["templating"]["list"] if one["type"] == "query"]
        defaults = {one["name"]: one.get("allValue", one["current"]["value"]) for one in variables}
        for query in [*(one["query"]["query"] for one in variables), *expressions(dashboard)]:
            yield Template(query).substitute(BUILT_IN | defaults | chosen)


class Dashboards(FleetCase):
    def start_prometheus(self, agent):
        """With the jobs of docs/operations/monitoring.md."""
        own = {
            "job_name": "hyperverge",
            "static_configs": [{"targets": [self.site.address, agent.settings["server.listen"]]}],
        }
        probes = {
            "job_name": "hyperverge-probes",
            "metrics_path": "/api/v1/metrics/probes",
            "authorization": {"credentials": self.api.token},
            "static_configs": [{"targets": [self.site.address]}],
        }
        config, self.prometheus = self.folder / "prometheus.yml", Api(free_address(self.host))
        config.write_text(
            json.dumps({"global": {"scrape_interval": "1s"}, "scrape_configs": [own, probes]})
        )
        files = [f"--config.file={config}", f"--storage.tsdb.path={self.folder}/series"]
        self.site.spawn(
            ["prometheus", *files, f"--web.listen-address={self.prometheus.address}"],
            "prometheus.log",
        )

    def ask(self, query):
        """The options of a variable, or the labels of the series that have a number."""
        if variable := re.fullmatch(r"label_(?:names|values)\((.+?)(?:, (\w+))?\)", query):
            path = f"label/{variable[2]}/values" if variable[2] else "labels"
            return self.prometheus.call("GET", f"{path}?{urlencode({'match[]': variable[1]})}")[
                "data"
            ]
        found = self.prometheus.call("GET", f"query?{urlencode({'query': query})}")["data"][
            "result"
        ]
        return [one["metric"] for one in found if math.isfinite(float(one["value"][1]))]

    def test_each_query_has_an_answer(self):
        self.open()
        authority, edge = (
            Authority(self.folder),
            Edge(self.enterContext(ExitStack()), self.host, dns_port=0),
        )
        edge.clients[self.host] = Treatment(self.host, authority.issue("shop", 90))
        self.start_prometheus(
            self.site.connect_agent("eu-west", {"tls.ca_file": str(authority.pem)})
        )
        self.target = self.site.servers.listen(self.host, self.answer, b'{"orders": 42}')
        team = {"labels": {"team": "payments"}}
        self.monitor(
            "tls",
            kind="tls",
            target=f"{self.host}:{edge.port}",
            tls={"server_name": f"www.{DOMAIN}"},
            **team,
        )
        self.monitor("failing", notify=["hook"], **team)
        for name in ("payments", "other-team"):
            self.monitor(name, labels={"team": name}, measure={"orders": "response.json().orders"})
            self.api.create("objectives", {"name": name, "labels": {"team": name}, "target": 99.9})
        wait_for("Prometheus", lambda: self.prometheus.accepts("/-/ready"), DEADLINE)
        # A rate needs a sample from before the notification.
        wait_for("the first scrape", lambda: self.ask("hyperverge_build_info"), DEADLINE)
        self.failing.add("failing")

        for query in [*queries({}), *queries(ONE_TEAM)]:
            # A fallback must not answer in place of the series.
            strict = query.removesuffix(" or vector(0)")
            wait_for(f"an answer to {strict}", lambda strict=strict: self.ask(strict), DEADLINE)
        for query in queries(ONE_TEAM):
            if not query.endswith(", label_team)"):
                self.assertNotIn("other-team", str(self.ask(query)), query)
