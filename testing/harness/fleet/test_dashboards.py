"""Runs the Grafana dashboard queries against Prometheus, which scrapes a real installation."""

import json
import math
import re
from contextlib import ExitStack
from string import Template
from urllib.parse import urlencode

from harness.addresses import free_address
from harness.api import Api
from harness.clock import wait_for

from .case import REPO_ROOT, FleetCase
from .edge import DOMAIN, CertificateAuthority, ClientProfile, EdgeServer

DASHBOARDS = [
    json.loads(file.read_text()) for file in sorted((REPO_ROOT / "deploy/grafana").glob("*.json"))
]
BUILT_IN_VARIABLES = {"__rate_interval": "5m", "__range": "6h"}
TEAM_FILTER = {"label": "label_team", "value": "payments"}


def panel_queries(panel):
    yield from (target["expr"] for target in panel.get("targets", []))
    for child in panel.get("panels", []):
        yield from panel_queries(child)


def dashboard_queries(overrides):
    """Yields every query in the dashboards, including the queries that define variables.

    `overrides` sets the values of dashboard variables. Other variables keep their defaults.
    """
    for dashboard in DASHBOARDS:
        variables = [
            variable for variable in dashboard["templating"]["list"] if variable["type"] == "query"
        ]
        defaults = {
            variable["name"]: variable.get("allValue", variable["current"]["value"])
            for variable in variables
        }
        for query in [
            *(variable["query"]["query"] for variable in variables),
            *panel_queries(dashboard),
        ]:
            yield Template(query).substitute(BUILT_IN_VARIABLES | defaults | overrides)


class Dashboards(FleetCase):
    def start_prometheus(self, agent):
        """Starts Prometheus with the scrape jobs from docs/operations/monitoring.md."""
        service_job = {
            "job_name": "hyperverge",
            "static_configs": [
                {"targets": [self.installation.address, agent.settings["server.listen"]]}
            ],
        }
        probe_job = {
            "job_name": "hyperverge-probes",
            "metrics_path": "/api/v1/metrics/probes",
            "authorization": {"credentials": self.api.token},
            "static_configs": [{"targets": [self.installation.address]}],
        }
        config = self.directory / "prometheus.yml"
        self.prometheus = Api(free_address(self.host))
        config.write_text(
            json.dumps(
                {"global": {"scrape_interval": "1s"}, "scrape_configs": [service_job, probe_job]}
            )
        )

        files = [f"--config.file={config}", f"--storage.tsdb.path={self.directory}/series"]
        self.installation.spawn(
            ["prometheus", *files, f"--web.listen-address={self.prometheus.address}"],
            "prometheus.log",
        )

    def run_query(self, query):
        """Runs a dashboard query in Prometheus.

        A query that defines a variable returns the variable's options. Any other query returns the
        labels of each series, skipping series whose value is NaN or infinite.
        """
        if variable := re.fullmatch(r"label_(?:names|values)\((.+?)(?:, (\w+))?\)", query):
            path = f"label/{variable[2]}/values" if variable[2] else "labels"
            return self.prometheus.call("GET", f"{path}?{urlencode({'match[]': variable[1]})}")[
                "data"
            ]
        results = self.prometheus.call("GET", f"query?{urlencode({'query': query})}")["data"][
            "result"
        ]
        return [series["metric"] for series in results if math.isfinite(float(series["value"][1]))]

    def test_all_dashboard_queries_return_data(self):
        self.start_control_plane()
        ca = CertificateAuthority(self.directory)
        edge_server = EdgeServer(self.enterContext(ExitStack()), self.host, dns_port=0)
        edge_server.clients[self.host] = ClientProfile(self.host, ca.issue("shop", 90))
        self.start_prometheus(
            self.installation.connect_agent("eu-west", {"tls.ca_file": str(ca.certificate_path)})
        )

        self.target = self.installation.servers.listen(
            self.host, self.handle_request, b'{"orders": 42}'
        )
        team_fields = {"labels": {"team": "payments"}}
        self.create_monitor(
            "tls",
            kind="tls",
            target=f"{self.host}:{edge_server.port}",
            tls={"server_name": f"www.{DOMAIN}"},
            **team_fields,
        )
        self.create_monitor("failing", notify=["hook"], **team_fields)

        for name in ("payments", "other-team"):
            self.create_monitor(
                name, labels={"team": name}, measure={"orders": "response.json().orders"}
            )
            self.api.create("objectives", {"name": name, "labels": {"team": name}, "target": 99.9})
        wait_for("Prometheus", lambda: self.prometheus.responds_ok("/-/ready"))
        # Wait for one scrape before causing a notification. Prometheus needs an earlier sample to
        # calculate the notification rate.
        wait_for("the first scrape", lambda: self.run_query("hyperverge_build_info"))

        self.failing.add("failing")

        for query in [*dashboard_queries({}), *dashboard_queries(TEAM_FILTER)]:
            # Remove the query's fallback to 0. The fallback would hide a missing series.
            bare_query = query.removesuffix(" or vector(0)")
            wait_for(
                f"an answer to {bare_query}",
                lambda bare_query=bare_query: self.run_query(bare_query),
            )

        for query in dashboard_queries(TEAM_FILTER):
            if not query.endswith(", label_team)"):
                self.assertNotIn("other-team", str(self.run_query(query)), query)
