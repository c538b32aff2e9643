"""The base class for request rate tests. The monitors check an nginx that has a rate limit."""

import time
from dataclasses import dataclass

from harness.addresses import free_address, is_listening
from harness.clock import wait_for

from .shell import ShellCase

REGIONS = ("eu", "us", "ap")


@dataclass(frozen=True)
class Request:
    at: float
    status: int
    monitor: str
    region: str
    authorization: str


class PacingCase(ShellCase):
    def start_servers(self, burst: int = 30) -> None:
        del self.control_plane.settings["correlator.group_wait"]
        self.start_with_cli()
        self.nginx_address = free_address(self.host)
        self.start_nginx(burst)
        secret = {"name": "key", "hosts": [f"http://{self.nginx_address}"], "value": "first-value"}
        self.api.create("secrets", secret)

    def start_nginx(self, burst: int) -> None:
        """Starts nginx with a limit of 10 requests per second.

        To make nginx return HTTP 503, create a file called `broken` in the test directory.
        """
        temp_path_kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        temp_paths = "".join(f"{kind}_temp_path {self.directory};" for kind in temp_path_kinds)
        config = self.directory / "nginx.conf"
        config.write_text(f"""
            daemon off; master_process off; pid {self.directory}/nginx.pid; events {{}}
            http {{
                {temp_paths}
                log_format checks '$msec $status $http_x_hyperverge_check $http_authorization';
                access_log {self.directory}/requests.txt checks;
                limit_req_zone $server_port zone=api:1m rate=10r/s;
                limit_req_status 429;
                server {{
                    listen {self.nginx_address};
                    if (-f {self.directory}/broken) {{ return 503; }}
                    location / {{ limit_req zone=api burst={burst} nodelay; proxy_pass http://{self.target}; }}
                }}
            }}""")

        self.nginx = self.installation.spawn(
            ["nginx", "-e", "stderr", "-c", str(config)], "nginx.log"
        )
        wait_for("nginx", lambda: is_listening(self.nginx_address))

    def import_monitors(self, count: int, **fields: object) -> None:
        self.apply_monitors(count, **fields)
        self.wait_for_checks(0)
        wait_for("the monitors to be up", lambda: self.verdicts() == {"up"})

    def apply_monitors(self, count: int, **fields: object) -> None:
        common_fields = {
            "kind": "Monitor",
            "http": {"auth": {"bearer": "{{secret.key}}"}},
            **fields,
        }
        resources = [
            {**common_fields, "name": f"api-{n}", "target": f"http://{self.nginx_address}/{n}"}
            for n in range(count)
        ]
        self.api.call("POST", "apply", {"source": "api", "resources": resources})
        self.monitor_ids = [monitor["id"] for monitor in self.api.items("monitors")]
        self.assertEqual(len(self.monitor_ids), count)

    def edit_all_monitors(self, **change: object) -> None:
        self.api.call("PATCH", "monitors", {"select": {"ids": self.monitor_ids}, "change": change})

    def verdicts(self) -> set[str]:
        return {monitor["state"]["verdict"] for monitor in self.api.items("monitors")}

    def requests(self, since: float = 0) -> list[Request]:
        requests = []
        for line in (self.directory / "requests.txt").read_text().split("\n")[:-1]:
            at, status, check, authorization = line.split(" ", 3)
            monitor, region, _slot = check.split("/")
            requests.append(Request(float(at), int(status), monitor, region, authorization))
        return [request for request in requests if request.at >= since]

    def wait_for_checks(self, since: float | None = None) -> None:
        """Waits until every region has checked every monitor.

        Only checks after the time `since` count. The default is the current time.
        """
        start = time.time() if since is None else since

        def all_regions_have_checked() -> bool:
            checked_pairs = {(request.monitor, request.region) for request in self.requests(start)}
            return len(checked_pairs) >= len(self.monitor_ids) * len(self.installation.agents)

        wait_for("a check of each monitor", all_regions_have_checked)

    def peak_request_count(self, seconds: float, since: float = 0) -> int:
        """Returns the highest number of requests in any window of `seconds`."""
        times = [request.at for request in self.requests(since)]
        return max(sum(start <= at < start + seconds for at in times) for start in times)

    def assert_no_errors_or_alerts(self, step: str) -> None:
        self.assertEqual(
            [request for request in self.requests() if request.status != 200], [], step
        )
        self.assertEqual(self.notifications, [], step)
        print(
            f"{step}: {len(self.requests())} requests so far, "
            f"at most {self.peak_request_count(1)} in a second",
            flush=True,
        )
