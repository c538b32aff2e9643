"""`hyperverge discover` follows lists of Prometheus against a real control plane. The exit code is 1 for a wrong result."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from .discoverer import Discoverer, run_with_installation


def follows_a_file(discoverer: Discoverer) -> None:
    file = discoverer.installation.folder / "targets.json"
    first, second = discoverer.url("/first"), discoverer.url("/second")

    def discover(text: str, *options: str) -> int:
        file.write_text(text)
        return discoverer.run("file-sd", str(file), "--source", "file", *options).returncode

    both, one = (json.dumps([{"targets": urls}]) for urls in ([first, second], [first]))
    assert discover(both, "--dry-run") == 7 and not discoverer.states("file")
    assert discover(both) == 0 and discover(both, "--dry-run") == 0
    discoverer.wait_for_check("/first")
    ids = {monitor["id"] for monitor in discoverer.monitors("file")}
    for damaged in ("", "[]", one[:-3]):
        assert discover(damaged, "--prune") == 1, damaged
        assert discoverer.states("file") == {first: True, second: True}
    file.write_text(one)
    with discoverer.watching("file-sd", str(file), "--source", "file"):
        discoverer.wait_for_line("the target is no longer listed")
        assert discoverer.states("file") == {first: True, second: True}, "it has a grace by default"
    assert discover(one) == 0 and discoverer.states("file") == {first: True, second: False}
    assert discover(one, "--dry-run") == 0
    assert discover(both) == 0 and discoverer.states("file") == {first: True, second: True}
    assert ids == {monitor["id"] for monitor in discoverer.monitors("file")}, (
        "a monitor lost its history"
    )
    assert discover(one, "--prune") == 0 and discoverer.states("file") == {first: True}
    assert discover("[]", "--allow-empty") == 0 and discoverer.states("file") == {first: False}


def skips_only_bad_targets(discoverer: Discoverer) -> None:
    api, folder = discoverer.installation.api, discoverer.installation.folder
    file, template = folder / "teams.json", folder / "template.yaml"
    template.write_text('name: "{{target.label.id}}"\nnotify: ["{{target.label.channel|}}"]\n')
    urls = {name: discoverer.url(f"/{name}") for name in ("by-hand", "in-git", "wrong", "good")}
    api.create("monitors", {"name": "by-hand", "target": discoverer.url("/own")})
    in_git = {"kind": "Monitor", "name": "in-git", "target": discoverer.url("/own")}
    api.call("POST", "apply", {"source": "teams", "resources": [in_git]})
    for channel, skipped in (("hook", 2), ("missing", 3)):
        groups = [
            {"targets": [url], "labels": {"id": name, "round": channel}}
            for name, url in urls.items()
        ]
        groups[2]["labels"] = {"id": "wrong", "channel": channel}
        file.write_text(json.dumps(groups))
        done = discoverer.run(
            "file-sd",
            str(file),
            "--source",
            "teams",
            "--template",
            str(template),
            "--prune",
            "--json",
        )
        assert done.returncode == 5 and len(json.loads(done.stdout)["skipped"]) == skipped, done
        assert discoverer.states("teams") == {urls["wrong"]: True, urls["good"]: True}
        monitors = {monitor["name"]: monitor for monitor in api.items("monitors")}
        assert monitors["good"]["labels"]["round"] == channel
        assert (
            monitors["by-hand"]["target"] == monitors["in-git"]["target"] == discoverer.url("/own")
        )


def retires_nothing_while_a_successor_is_unknown(discoverer: Discoverer) -> None:
    file, template = (
        discoverer.installation.folder / name for name in ("moves.json", "moves.yaml")
    )
    template.write_text('name: "{{target.label.id}}"\nnotify: ["{{target.label.channel|}}"]\n')
    kept, moving = discoverer.url("/kept"), discoverer.url("/moving")

    def discover(labels: dict[str, str], *options: str) -> tuple[int, list[str]]:
        file.write_text(
            json.dumps(
                [
                    {"targets": [kept], "labels": {"id": "kept"}},
                    {"targets": [moving], "labels": labels},
                ]
            )
        )
        done = discoverer.run(
            "file-sd", str(file), "--source", "moves", "--template", str(template), *options
        )
        return done.returncode, sorted(
            one["name"] for one in discoverer.monitors("moves") if one["enabled"]
        )

    assert discover({"id": "old"}) == (0, ["kept", "old"])
    unsure: list[dict[str, str]] = [{}, {"id": "new", "channel": "missing"}]
    for labels in unsure:
        assert discover(labels) == discover(labels, "--prune") == (5, ["kept", "old"]), labels
    assert discover({"id": "new"}) == (0, ["kept", "new"])


class ListServer(BaseHTTPRequestHandler):
    """It fails while it has no targets."""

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


def watches_a_server(discoverer: Discoverer) -> None:
    server = ThreadingHTTPServer(("127.0.0.1", 0), ListServer)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    token = discoverer.installation.folder / "token"
    token.write_text("made-up\n")
    first, second, third = (discoverer.url(f"/listed-{number}") for number in range(3))
    ListServer.targets = (first, second)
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
    with discoverer.watching("http-sd", f"http://127.0.0.1:{server.server_port}/", *options):
        discoverer.wait_for_states("server", {first: True, second: True})
        assert all(
            monitor["labels"]["version"] == "1.10" for monitor in discoverer.monitors("server")
        )
        ListServer.targets = ()
        discoverer.wait_for_line("the server returned HTTP 503")
        assert discoverer.states("server") == {first: True, second: True}
        with discoverer.installation.control_plane_absent(kill=True):
            ListServer.targets = (first, third)
            discoverer.wait_for_line("is not reachable")
        discoverer.wait_for_line("the target is no longer listed")
        discoverer.wait_for_states("server", {first: True, second: False, third: True})


def play(discoverer: Discoverer) -> None:
    follows_a_file(discoverer)
    skips_only_bad_targets(discoverer)
    retires_nothing_while_a_successor_is_unknown(discoverer)
    watches_a_server(discoverer)


run_with_installation(play, __doc__)
