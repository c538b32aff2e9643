"""Tests `hyperverge discover` with Prometheus file and HTTP service discovery."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from .discovery_runner import DiscoveryRunner, run_with_installation


def check_file_discovery(discovery: DiscoveryRunner) -> None:
    file = discovery.installation.directory / "targets.json"
    first_url = discovery.url("/first")
    second_url = discovery.url("/second")

    def discover(text: str, *options: str) -> int:
        file.write_text(text)
        return discovery.run("file-sd", str(file), "--source", "file", *options).returncode

    both_targets, first_target_only = (
        json.dumps([{"targets": urls}]) for urls in ([first_url, second_url], [first_url])
    )
    assert discover(both_targets, "--dry-run") == 7 and not discovery.enabled_by_target("file")
    assert discover(both_targets) == 0 and discover(both_targets, "--dry-run") == 0
    discovery.wait_for_check("/first")

    ids = {monitor["id"] for monitor in discovery.monitors("file")}
    for invalid_content in ("", "[]", first_target_only[:-3]):
        assert discover(invalid_content, "--prune") == 1, invalid_content
        assert discovery.enabled_by_target("file") == {first_url: True, second_url: True}

    file.write_text(first_target_only)
    with discovery.watch_in_background("file-sd", str(file), "--source", "file"):
        discovery.wait_for_output("the target is no longer listed")
        assert discovery.enabled_by_target("file") == {first_url: True, second_url: True}, (
            "it has a grace by default"
        )

    assert discover(first_target_only) == 0 and discovery.enabled_by_target("file") == {
        first_url: True,
        second_url: False,
    }
    assert discover(first_target_only, "--dry-run") == 0
    assert discover(both_targets) == 0 and discovery.enabled_by_target("file") == {
        first_url: True,
        second_url: True,
    }
    assert ids == {monitor["id"] for monitor in discovery.monitors("file")}, (
        "a monitor lost its history"
    )
    assert discover(first_target_only, "--prune") == 0 and discovery.enabled_by_target("file") == {
        first_url: True
    }
    assert discover("[]", "--allow-empty") == 0 and discovery.enabled_by_target("file") == {
        first_url: False
    }


def check_invalid_targets_are_skipped(discovery: DiscoveryRunner) -> None:
    api = discovery.installation.api
    directory = discovery.installation.directory
    file = directory / "teams.json"
    template = directory / "template.yaml"
    template.write_text('name: "{{target.label.id}}"\nnotify: ["{{target.label.channel|}}"]\n')

    urls = {name: discovery.url(f"/{name}") for name in ("by-hand", "in-git", "wrong", "good")}
    api.create("monitors", {"name": "by-hand", "target": discovery.url("/own")})
    managed_monitor = {"kind": "Monitor", "name": "in-git", "target": discovery.url("/own")}
    api.call("POST", "apply", {"source": "teams", "resources": [managed_monitor]})

    for channel, skipped_count in (("hook", 2), ("missing", 3)):
        groups = [
            {"targets": [url], "labels": {"id": name, "round": channel}}
            for name, url in urls.items()
        ]
        groups[2]["labels"] = {"id": "wrong", "channel": channel}
        file.write_text(json.dumps(groups))

        result = discovery.run(
            "file-sd",
            str(file),
            "--source",
            "teams",
            "--template",
            str(template),
            "--prune",
            "--json",
        )
        assert (
            result.returncode == 5 and len(json.loads(result.stdout)["skipped"]) == skipped_count
        ), result
        assert discovery.enabled_by_target("teams") == {urls["wrong"]: True, urls["good"]: True}

        monitors = {monitor["name"]: monitor for monitor in api.items("monitors")}
        assert monitors["good"]["labels"]["round"] == channel
        assert (
            monitors["by-hand"]["target"] == monitors["in-git"]["target"] == discovery.url("/own")
        )


def check_invalid_replacement_keeps_old_monitor(discovery: DiscoveryRunner) -> None:
    file, template = (
        discovery.installation.directory / name for name in ("moves.json", "moves.yaml")
    )
    template.write_text('name: "{{target.label.id}}"\nnotify: ["{{target.label.channel|}}"]\n')

    unchanged_url = discovery.url("/kept")
    relabelled_url = discovery.url("/moving")

    def discover(labels: dict[str, str], *options: str) -> tuple[int, list[str]]:
        file.write_text(
            json.dumps(
                [
                    {"targets": [unchanged_url], "labels": {"id": "kept"}},
                    {"targets": [relabelled_url], "labels": labels},
                ]
            )
        )

        result = discovery.run(
            "file-sd", str(file), "--source", "moves", "--template", str(template), *options
        )
        return result.returncode, sorted(
            monitor["name"] for monitor in discovery.monitors("moves") if monitor["enabled"]
        )

    assert discover({"id": "old"}) == (0, ["kept", "old"])
    invalid_labels: list[dict[str, str]] = [{}, {"id": "new", "channel": "missing"}]
    for labels in invalid_labels:
        assert discover(labels) == discover(labels, "--prune") == (5, ["kept", "old"]), labels
    assert discover({"id": "new"}) == (0, ["kept", "new"])


class HttpSdHandler(BaseHTTPRequestHandler):
    """An HTTP service discovery endpoint that returns HTTP 503 while `targets` is empty."""

    targets: tuple[str, ...] = ()

    def do_GET(self) -> None:
        is_allowed = self.headers["authorization"] == "Bearer made-up"
        self.send_response(200 if is_allowed and self.targets else 503)
        self.end_headers()
        self.wfile.write(
            b'[{"targets": %b, "labels": {"version": 1.10}}]' % json.dumps(self.targets).encode()
        )

    def log_message(self, *_: object) -> None:
        pass


def check_http_discovery(discovery: DiscoveryRunner) -> None:
    server = ThreadingHTTPServer(("127.0.0.1", 0), HttpSdHandler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    token = discovery.installation.directory / "token"
    token.write_text("made-up\n")

    first_url, second_url, third_url = (discovery.url(f"/listed-{number}") for number in range(3))
    HttpSdHandler.targets = (first_url, second_url)
    options = [
        "--token-file",
        str(token),
        "--source",
        "server",
        "--interval",
        "1s",
        "--grace",
        "2s",
    ]

    with discovery.watch_in_background(
        "http-sd", f"http://127.0.0.1:{server.server_port}/", *options
    ):
        discovery.wait_for_enabled_states("server", {first_url: True, second_url: True})
        assert all(
            monitor["labels"]["version"] == "1.10" for monitor in discovery.monitors("server")
        )
        HttpSdHandler.targets = ()
        discovery.wait_for_output("the server returned HTTP 503")
        assert discovery.enabled_by_target("server") == {first_url: True, second_url: True}
        with discovery.installation.control_plane_stopped(kill=True):
            HttpSdHandler.targets = (first_url, third_url)
            discovery.wait_for_output("is not reachable")
        discovery.wait_for_output("the target is no longer listed")
        discovery.wait_for_enabled_states(
            "server", {first_url: True, second_url: False, third_url: True}
        )


def run_scenario(discovery: DiscoveryRunner) -> None:
    check_file_discovery(discovery)
    check_invalid_targets_are_skipped(discovery)
    check_invalid_replacement_keeps_old_monitor(discovery)
    check_http_discovery(discovery)


run_with_installation(run_scenario, __doc__)
