"""Tests that saved install and upgrade commands verify the scripts that they download.

To test the scripts themselves on hosts with systemd, run `make campaign NAME=agent-upgrades`.
"""

import hashlib
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, HTTPServer

from harness.clock import wait_for

from .shell import ShellCase

# This argument makes the install and upgrade scripts exit before they change the host. Their error
# message repeats the argument, which proves that the script ran.
INVALID_ARGUMENT = "--nothing"
LINK_KEY = "07" * 32
# Never update this command. Users have saved commands like it, and those must keep working. The
# last hex string is the ID of LINK_KEY.
SAVED_COMMAND = (
    "f=$(mktemp) && curl -fsSgo \"$f\" '{url}/install/bootstrap-v1.sh' && "
    'echo "bf0c290ccab0a402240ab12bb4550de0c8799d57a5301422a420ba123e1d2b3a  $f" | '
    "sha256sum -c >/dev/null && echo token | sh \"$f\" '{url}' "
    "6592ab31ab1a62d49c3e4247f8bc474257a371b4564b7febaa36d9f191128e50 agent.sh"
)


class SavedCommands(ShellCase):
    def start_with_package(self) -> None:
        self.packages_dir = self.directory / "packages"
        self.packages_dir.mkdir()
        (self.packages_dir / "hyperverge-agent_1.0.0-1_amd64.deb").write_text("first")
        self.control_plane.configure({"server.agent_packages": str(self.packages_dir)})
        self.start_with_cli()
        self.environment["TMPDIR"] = str(self.directory)

    def create_install_command(self) -> str:
        return self.shell("hyperverge regions enrol east --line").stdout.strip()

    def run_with_invalid_argument(self, command: str) -> str:
        return self.shell(f"{command} {INVALID_ARGUMENT}", 1).stderr

    def assert_runs_script(self, command: str) -> None:
        self.assertIn(INVALID_ARGUMENT, self.run_with_invalid_argument(command))

    def fetch_signed_script(self, command: str) -> bytes:
        key_id, name = command.split()[-2:]
        return self.api.raw_request("GET", f"/install/signed/{key_id}/{name}")[1]

    def route_through_proxy(self, command: str, path: str, modify: Callable[[bytes], bytes]) -> str:
        """Rewrites `command` to download through a proxy. The proxy applies `modify` to `path`."""
        api = self.api

        class Proxy(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                status, body = api.raw_request("GET", self.path)
                self.send_response(status)
                self.end_headers()
                self.wfile.write(modify(body) if path in self.path else body)

        server = self.enterContext(HTTPServer(("127.0.0.1", 0), Proxy))
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.shutdown)
        return command.replace(api.address, f"127.0.0.1:{server.server_port}")

    def test_saved_commands_survive_upgrades_and_new_packages(self):
        self.control_plane.configure({"keys.link": LINK_KEY})
        self.start_with_package()
        commands = [
            SAVED_COMMAND.format(url=f"http://{self.api.address}"),
            self.create_install_command(),
            self.shell("hyperverge agents upgrade-command").stdout.strip(),
        ]
        for flags in ("--rollback", "--version 1.0.0"):
            printed = self.shell(f"hyperverge agents upgrade-command {flags}").stdout
            self.assertEqual(printed, f"{commands[-1]} {flags}\n")
        self.shell("hyperverge agents upgrade-command --version '1; true'", code=2)

        name = "hyperverge-agent_1.0.1-1_amd64.deb"
        with self.installation.control_plane_stopped(kill=False):
            (self.packages_dir / name).write_text("second")
            self.control_plane.configure({"server.public_url": "http://localhost:1"})

        entry = f"{hashlib.sha256(b'second').hexdigest()}  {name}"
        for command in commands:
            self.assert_runs_script(command)
            self.assertIn(entry.encode(), self.fetch_signed_script(command))
        self.assertEqual(list(self.directory.glob("tmp.*")), [])

    def test_install_command_works_until_its_link_key_is_retired(self):
        self.start_with_package()
        old_command = self.create_install_command()
        new_command = self.rotate_key_and_create_command(old_command)
        self.assert_runs_script(old_command)

        self.control_plane.run("keys", "retire", "link", "--force")
        wait_for(
            "the retirement",
            lambda: "Generate a new command" in self.run_with_invalid_argument(old_command),
        )
        self.assert_runs_script(new_command)

    def rotate_key_and_create_command(self, old_command: str) -> str:
        self.control_plane.run("keys", "rotate", "link")
        old_key_id = old_command.split()[-2]
        wait_for("the new key", lambda: old_key_id not in self.create_install_command())
        return self.create_install_command()

    def test_modified_scripts_are_rejected(self):
        self.start_with_package()
        command = self.create_install_command()
        self.assert_runs_script(self.route_through_proxy(command, "/", lambda body: body))
        modified_bootstrap = self.route_through_proxy(
            command, "bootstrap", lambda body: body + b"\n"
        )
        self.assertIn("did NOT match", self.run_with_invalid_argument(modified_bootstrap))

        checksum = hashlib.sha256(b"first").hexdigest().encode()
        other_script = self.fetch_signed_script(command.replace(" agent.sh", " upgrade.sh"))
        signed_by_other_key = self.fetch_signed_script(self.rotate_key_and_create_command(command))
        modifications = {
            "an extra line": lambda body: body + b"true\n",
            "another package checksum": lambda body: body.replace(checksum, b"0" * len(checksum)),
            "no signature": lambda body: body.split(b"\n", 2)[2],
            "an empty response": lambda _body: b"",
            "another script": lambda _body: other_script,
            "another key": lambda _body: signed_by_other_key,
        }
        for description, modify in modifications.items():
            error = self.run_with_invalid_argument(
                self.route_through_proxy(command, "/signed/", modify)
            )
            self.assertIn("Invalid signature", error, description)
            self.assertNotIn(INVALID_ARGUMENT, error, description)
