"""Tests for the CLI's conveniences: contexts, label selectors, standard input and summaries."""

import json
import os
import pty
import socket
import subprocess
from contextlib import suppress

from harness.addresses import split_address
from harness.api import OWNER_CREDENTIALS
from harness.clock import wait_for

from .case import TIMEOUT
from .shell import ShellCase

BULK_EDIT_SIZE = 200
OTHER_UID = 65532


class EverydayCli(ShellCase):
    def run_in_terminal(self, command):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        output = b""
        with subprocess.Popen(command.split(), env=self.environment, stdout=terminal) as process:
            os.close(terminal)
            # Reading fails once the command has closed the terminal.
            with suppress(OSError):
                while chunk := os.read(screen, 65536):
                    output += chunk
            self.assertEqual(process.wait(TIMEOUT), 0)
        return output.decode()

    def test_contexts_keep_separate_sessions(self):
        self.start_with_cli()
        url = self.environment.pop("HYPERVERGE_URL")
        del self.environment["HYPERVERGE_TOKEN"]
        email, password = OWNER_CREDENTIALS["email"], OWNER_CREDENTIALS["password"]
        login = f"echo '{password}' | hyperverge login {url} --email {email} --password-stdin"
        self.shell(login)
        self.shell(f"{login} --context staging")
        self.shell("hyperverge context use staging && hyperverge context rename staging test")
        self.assertEqual(self.shell("hyperverge context current").stdout, "test\n")

        # After signing out of one context, commands must not fall back to another.
        self.shell("hyperverge logout")
        self.assertIn("the context test has no session", self.shell("! hyperverge whoami").stderr)
        self.assertIn(email, self.shell("hyperverge whoami --context default").stdout)

    def test_root_leaves_the_session_to_the_owner_of_its_directory(self):
        self.start_with_cli()
        del self.environment["HYPERVERGE_TOKEN"]
        directory = self.directory / "user"
        directory.mkdir()
        os.chown(directory, OTHER_UID, OTHER_UID)
        self.environment["XDG_CONFIG_HOME"] = str(directory)
        email, password = OWNER_CREDENTIALS["email"], OWNER_CREDENTIALS["password"]
        login = f"hyperverge login $HYPERVERGE_URL --email {email} --password-stdin"
        self.shell(f"echo '{password}' | {login}")
        self.assertEqual({path.stat().st_uid for path in directory.rglob("*")}, {OTHER_UID})

    def test_files_are_imported_and_applied_outside_git(self):
        self.start_with_cli()
        (self.directory / "list.txt").write_text(f"http://{self.target}/health Shop\n")
        self.shell("hyperverge import list.txt --into files")
        self.assertIn("1 to create", self.shell("hyperverge diff -f files", code=7).stdout)
        self.assertIn("--source", self.shell("! hyperverge apply -f files --yes --prune").stderr)
        self.shell("hyperverge apply -f files --yes && hyperverge diff -f files")
        [monitor] = self.api.items("monitors")
        self.assertIsNone(monitor.get("source"))

        self.shell(
            "hyperverge export --into out && hyperverge apply -f out --source shop --yes --adopt"
        )
        self.assertEqual(self.api.items("monitors")[0]["source"], "shop")

    def test_selected_dependency_is_deleted_after_its_dependants(self):
        self.start_with_cli()
        self.create_monitor("database", labels={"team": "shop"})
        self.create_monitor("shop", labels={"team": "shop"}, depends_on=["database"])
        self.create_monitor("web", depends_on=["shop"])
        error = self.shell("! hyperverge monitors delete -l team=shop --yes").stderr
        self.assertIn("other monitors depend on this monitor", error)

        self.shell("hyperverge monitors delete --all --yes")
        self.assertEqual(self.api.items("monitors"), [])

    def test_labels_select_monitors_and_terminals_get_summaries(self):
        self.start_with_cli(regions=("eu",))
        monitor = self.create_monitor("shop", labels={"team": "shop"})
        self.create_monitor("blog")
        self.wait_for_new_result(monitor, 10, "the first result")
        for command in ("status", "export", "monitors results", "monitors changes"):
            output = self.shell(f"hyperverge {command} -l team=shop").stdout
            self.assertNotIn("blog", output, command)
        self.shell("hyperverge monitors label -l team=shop tier=1 --yes")
        self.assertEqual(
            [item["name"] for item in self.api.items("monitors", label="tier:1")], ["shop"]
        )

        summary = self.run_in_terminal("hyperverge monitors show shop")
        self.assertRegex(
            summary, r"(?s)\Ashop is .*RESPONSE TIME.*eu .* ms.*Last saved .* by token ci"
        )
        self.assertNotIn("created_at", summary)
        self.assertIn("Last saved", self.shell("hyperverge monitors show shop").stdout)
        self.assertNotIn("<html", self.run_in_terminal("hyperverge report --from 1d"))
        self.assertIn("<html", self.shell("hyperverge report --from 1d").stdout)
        self.assertIn("--limit", self.shell("hyperverge monitors changes shop --limit 1").stderr)
        watched = self.shell("hyperverge monitors list --watch | head -n 6").stdout
        self.assertEqual(watched.count("blog"), 2)

    def test_secret_is_read_from_standard_input(self):
        self.start_with_cli()
        url = f"http://{self.installation.webhook}/"
        self.shell(f"echo {url} | hyperverge channels create chat --type webhook --url -")
        self.shell("hyperverge channels test chat")

    def test_bulk_edit_finishes_after_its_client_disconnects(self):
        self.start_control_plane()
        ids = [self.create_monitor(f"m{index}", enabled=False) for index in range(BULK_EDIT_SIZE)]
        body = json.dumps({"select": {"ids": ids}, "change": {"labels": {"done": "yes"}}})
        request = (
            f"PATCH /api/v1/monitors HTTP/1.1\r\nHost: {self.installation.address}\r\n"
            f"Authorization: Bearer {self.api.token}\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(body)}\r\n\r\n{body}"
        )

        def count_edited():
            return len(self.api.items("monitors", label="done:yes"))

        with socket.create_connection(split_address(self.installation.address)) as client:
            client.sendall(request.encode())
            wait_for("the edit to start", count_edited)
        wait_for("the edit to finish", lambda: count_edited() == BULK_EDIT_SIZE)
