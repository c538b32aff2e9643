"""Tests for importing monitors from API descriptions: trial runs, re-imports and safeguards."""

import json
from collections.abc import Mapping, Sequence

from harness.http_servers import PATH_HEADER

from .shell import ShellCase

IMPORT_COMMAND = "hyperverge import openapi api.json --into m"
APPLY_COMMAND = "hyperverge apply -f m --yes --prune --source shop"


class ApiFiles(ShellCase):
    async def handle_request(self, headers: Mapping[str, str], _body: bytes) -> int:
        self.checks.append((headers[PATH_HEADER], headers.get("authorization", "")))
        return 404 if headers[PATH_HEADER] in {"/orders/1", *self.failing} else 200

    def write_openapi(
        self, operations: dict[str, str], server: str = "", title: str = "Shop"
    ) -> None:
        parameters = [{"name": "id", "in": "path", "example": 1}]
        paths = {
            path: {"get": {"operationId": name, "parameters": parameters}}
            for path, name in operations.items()
        }
        document = {
            "openapi": "3.0.3",
            "info": {"title": title},
            "servers": [{"url": server or f"http://{self.target}"}],
            "paths": paths,
        }
        (self.directory / "api.json").write_text(json.dumps(document))

    def apply_and_get_enabled(self) -> dict[str, bool]:
        self.shell(APPLY_COMMAND)
        return {monitor["name"]: monitor["enabled"] for monitor in self.api.items("monitors")}

    def test_try_pauses_only_new_monitors_that_fail(self) -> None:
        self.start_with_cli(("eu",))
        self.write_openapi({"/health": "health", "/orders/{id}": "order", "/logout": "bye"})
        self.assertIn("paused: shop-order: eu: fail", self.shell(f"{IMPORT_COMMAND} --try").stderr)
        self.assertEqual(sorted(path for path, _ in self.checks), ["/health", "/orders/1"])
        self.assertIn("404", (self.directory / "m/shop-order.yaml").read_text().splitlines()[0])

        self.shell(IMPORT_COMMAND)
        self.assertEqual(self.apply_and_get_enabled(), {"shop-health": True, "shop-order": False})
        self.failing.add("/health")
        stderr = self.shell(f"{IMPORT_COMMAND} --try --value id=2").stderr
        self.assertIn("resumed: shop-order", stderr)
        self.assertNotIn("#", (self.directory / "m/shop-order.yaml").read_text())
        self.assertEqual(self.apply_and_get_enabled(), {"shop-health": True, "shop-order": True})
        self.assertNotIn("enabled", self.shell("hyperverge import openapi api.json --try").stdout)

    def test_second_import_keeps_choices_and_edits_and_follows_the_api(self) -> None:
        self.start_with_cli()
        self.write_openapi(
            {"/a/{id}": "one", "/b": "two", "/c": "three", "/d": "four", "/own": "own"}
        )
        self.shell(f"{IMPORT_COMMAND} --value id=7 --exclude /own --prefix s && rm m/s-four.yaml")
        self.shell("echo 'interval: 5m # It is slow.' >> m/s-one.yaml")
        self.apply_and_get_enabled()
        original_id = self.api.call("GET", "monitors/s-one")["id"]
        self.write_openapi(
            {"/a/{id}": "first", "/v2/b": "two", "/d": "four", "/e": "five", "/own": "own"}
        )

        report = self.shell(IMPORT_COMMAND).stderr
        for line in (
            "renamed: s-one to s-first",
            "changed: s-two: target",
            "removed: s-three",
            "added: s-five",
        ):
            self.assertIn(line, report)
        self.assertEqual(
            self.apply_and_get_enabled(),
            {"s-first": True, "s-two": True, "s-three": False, "s-five": True},
        )

        renamed_monitor = self.api.call("GET", "monitors/s-first")
        self.assertEqual(
            (renamed_monitor["id"], renamed_monitor["interval"], renamed_monitor["target"]),
            (original_id, "5m", f"http://{self.target}/a/7"),
        )
        self.assertIn("# It is slow.", (self.directory / "m/s-first.yaml").read_text())

        self.shell(f"cp -r m before && {IMPORT_COMMAND} && diff -r m before")
        self.write_openapi({"/a/{id}": "first", "/c": "three", "/e": "five"})
        self.shell(IMPORT_COMMAND)
        self.assertTrue(self.apply_and_get_enabled()["s-three"])

    def test_second_import_follows_moved_files_and_unapplied_renames(self) -> None:
        self.start_with_cli()
        self.write_openapi({"/a": "one"})
        self.shell(
            f"{IMPORT_COMMAND} --prefix s && {APPLY_COMMAND} && "
            "mkdir m/team && mv m/s-one.yaml m/team/mine.yml"
        )
        original_id = self.api.call("GET", "monitors/s-one")["id"]
        for name in ("two", "three"):
            self.write_openapi({"/a": name})
            self.shell("mv api.json moved.json && hyperverge import openapi moved.json --into m")
        self.assertEqual(self.apply_and_get_enabled(), {"s-three": True})
        self.assertEqual(self.api.call("GET", "monitors/s-three")["id"], original_id)
        self.assertIn("s-three", (self.directory / "m/team/mine.yml").read_text())

    def test_second_list_import_keeps_names_and_active_monitors(self) -> None:
        self.start_with_cli()
        url = f"http://{self.target}"
        for text in (
            f"7001,{url}/a\nb,{url}/b",
            f"ID,Name,URL,Method\n7001,Shop,{url}/a,\n7002,b,{url}/b,DELETE",
        ):
            (self.directory / "list.csv").write_text(text)
            self.shell("hyperverge import urls list.csv --into m")
            self.assertEqual(self.apply_and_get_enabled(), {"7001": True, "b": True})
        self.assertEqual(self.api.call("GET", "monitors/7001")["title"], "Shop")
        self.assertEqual(self.api.call("GET", "monitors/b")["http"]["method"], "GET")

    def test_second_import_rejects_different_server_or_api(self) -> None:
        self.start_with_cli()
        self.write_openapi({"/a": "one"})
        self.shell(f"{IMPORT_COMMAND} && cp -r m before")
        self.write_openapi({"/a": "one"}, "https://other.invalid")
        self.assertIn("--confirm https://other.invalid", self.shell(IMPORT_COMMAND, 1).stderr)

        self.write_openapi({"/b": "two"})
        stderr = self.shell(f"{IMPORT_COMMAND} --base-url https://other.invalid", 1).stderr
        self.assertIn("--prefix", stderr)

        self.shell("diff -r m before")
        self.write_openapi({"/a": "one"}, "https://other.invalid")
        self.shell(
            f"{IMPORT_COMMAND} --confirm https://other.invalid && "
            "grep other.invalid m/shop-one.yaml"
        )

    def test_import_does_not_overwrite_files_from_another_api(self) -> None:
        self.start_with_cli()
        self.write_openapi({"/a": "adminUsers"}, title="Billing")
        self.shell(f"{IMPORT_COMMAND} && cp m/billing-admin-users.yaml before")
        self.write_openapi({"/b": "users"}, title="Billing Admin")
        stderr = self.shell(f"{IMPORT_COMMAND} && diff before m/billing-admin-users.yaml").stderr
        self.assertIn("already exists and is not part of this import", stderr)

        self.shell(f"{IMPORT_COMMAND} --prefix one && mkdir other")
        self.write_openapi({"/c": "third"}, title="Billing Admin")
        stderr = self.shell(
            "mv api.json other && hyperverge import openapi other/api.json --into m"
        ).stderr
        self.assertNotIn("one-users", stderr)

    def test_renamed_request_keeps_its_edits(self) -> None:
        self.start_with_cli()
        for name in ("Old", "New"):
            collection = {
                "info": {"name": "a"},
                "item": [{"name": name, "request": f"http://{self.target}/a"}],
            }
            (self.directory / "a.json").write_text(json.dumps(collection))
            self.shell(
                "hyperverge import postman a.json --into m && "
                "if [ -f m/a-old.yaml ]; then echo 'interval: 5m' >> m/a-old.yaml; fi"
            )
        self.assertEqual(self.apply_and_get_enabled(), {"a-new": True})
        self.assertEqual(self.api.call("GET", "monitors/a-new")["interval"], "5m")

    def import_requests(self, items: Sequence[object], options: str = "") -> str:
        (self.directory / "a.json").write_text(json.dumps({"info": {"name": "a"}, "item": items}))
        return self.shell(f"hyperverge import postman a.json --into m {options}").stderr

    def postman_request(
        self, name: str, method: str = "GET", query: str = "", script: str = ""
    ) -> dict[str, object]:
        request = {"method": method, "url": f"http://{self.target}/{name}{query}"}
        return {
            "name": name,
            "request": request,
            "event": [{"listen": "test", "script": {"exec": script}}],
        }

    def test_repeated_import_keeps_names_and_active_monitors_but_adds_no_write(self) -> None:
        self.start_with_cli()
        login = self.postman_request("login", "POST")
        report = self.import_requests([login, *map(self.postman_request, "bcd")], "--all-methods")
        self.assertIn("every check sends login (POST /login)", report)

        changed_requests = [
            self.postman_request("b", script="eval(tests)"),
            self.postman_request("c", query="?{{id}}"),
            self.postman_request("d", "DELETE"),
        ]
        added_folder = {"name": "Admin", "item": [self.postman_request("b", "POST")]}
        self.assertIn(
            "kept active: a-b", self.import_requests([login, *changed_requests, added_folder])
        )
        self.assertEqual(
            {name for name, enabled in self.apply_and_get_enabled().items() if enabled},
            {"a-login", "a-b", "a-c", "a-d"},
        )
        self.assertNotIn("DELETE", (self.directory / "m/a-d.yaml").read_text())

    def read_enabled_monitor_files(self) -> dict[str, str]:
        files = {path.stem: path.read_text() for path in (self.directory / "m").glob("a-*.yaml")}
        return {name: text for name, text in files.items() if "enabled: false" not in text}

    def test_write_approval_stays_with_its_request(self) -> None:
        self.start_with_cli()
        pay_request, search_request, delete_request = (
            self.postman_request(path, "POST") | {"name": "New"}
            for path in ("pay", "rpc?search", "rpc?delete")
        )
        self.import_requests(
            [pay_request, search_request, delete_request], "--allow-write 'New #2'"
        )
        approved_files = self.read_enabled_monitor_files()
        self.assertEqual(["rpc?search" in text for text in approved_files.values()], [True])
        for items in (
            [search_request, pay_request, delete_request],
            [pay_request, delete_request, search_request],
        ):
            self.assertNotIn("not written", self.import_requests(items))
            self.assertEqual(self.read_enabled_monitor_files(), approved_files)

        self.import_requests([self.postman_request("login", "POST")], "--allow-write login")
        approved_files = self.read_enabled_monitor_files()
        header = [{"key": "x-http-method-override", "value": "DELETE"}]
        override_request = {
            "name": "b",
            "request": {"url": f"http://{self.target}/b", "header": header},
        }
        self.assertIn(
            "would now send POST /pay",
            self.import_requests([pay_request | {"name": "login"}, override_request]),
        )
        self.assertEqual(self.read_enabled_monitor_files(), approved_files)

    def test_renamed_flow_keeps_its_history_and_cleanup(self) -> None:
        self.start_with_cli()
        create_request = self.postman_request(
            "orders", "POST", script="pm.environment.set('id', pm.response.json().id)"
        )
        read_request, delete_request = (
            self.postman_request("orders/{{id}}", method) | {"name": method}
            for method in ("GET", "DELETE")
        )
        self.import_requests([create_request, read_request, delete_request], "--all-methods")

        renamed_requests = [
            create_request,
            read_request | {"name": "Read"},
            delete_request | {"name": "Tidy"},
        ]
        self.assertIn("renamed: a-get to a-read", self.import_requests(renamed_requests))
        files = self.read_enabled_monitor_files()
        self.assertEqual(
            {name for name, text in files.items() if "Tidy" in text}, {"a-orders", "a-read"}
        )

        self.assertIn(
            "would no longer delete what it creates", self.import_requests(renamed_requests[:2])
        )
        self.assertEqual(self.read_enabled_monitor_files(), files)

    def test_repeated_list_import_keeps_a_manual_pause(self) -> None:
        self.start_with_cli()
        (self.directory / "a.csv").write_text(f"name,url\nblog,http://{self.target}/\n")
        command = "hyperverge import urls a.csv --into m"
        stderr = self.shell(
            f"{command} && echo 'enabled: false' >> m/blog.yaml && {command}"
        ).stderr
        self.assertIn("kept paused", stderr)
        self.assertEqual(self.apply_and_get_enabled(), {"blog": False})

    def test_repeated_list_import_resumes_only_after_a_passing_check(self) -> None:
        self.start_with_cli(("eu",))
        (self.directory / "a.csv").write_text(f"name,url\nblog,http://{self.target}/blog\n")
        command = "hyperverge import urls a.csv --into m"
        self.failing.add("/blog")
        self.shell(f"{command} --try && {command}")
        self.assertIn("1 tested, 1 paused", self.shell(f"{command} --try").stderr)
        self.assertEqual(self.apply_and_get_enabled(), {"blog": False})

        self.failing.clear()
        self.assertIn("resumed: blog", self.shell(f"{command} --try").stderr)
        self.assertNotIn("#", (self.directory / "m/blog.yaml").read_text())
        self.assertEqual(self.apply_and_get_enabled(), {"blog": True})

    def test_repeated_import_warns_about_a_combined_flow(self) -> None:
        self.start_with_cli()
        steps = [{"name": name, "method": "POST", "path": f"/{name}"} for name in ("login", "pay")]
        flow = {
            "kind": "Monitor",
            "type": "flow",
            "name": "a-login",
            "labels": {"api": "a"},
            "target": f"http://{self.target}",
        }
        (self.directory / "m").mkdir()
        (self.directory / "m/a-login.yaml").write_text(
            json.dumps(flow | {"flow": {"steps": steps}})
        )
        (self.directory / "m/.import-a.yaml").write_text("choices: { all_methods: true }")

        report = self.import_requests(
            [self.postman_request("login", "POST"), self.postman_request("pay", "POST")]
        )
        self.assertIn("sends these writes on every check: POST /login, POST /pay", report)
        self.assertEqual(self.apply_and_get_enabled(), {"a-login": True, "a-pay": False})
        self.assertIn("export the collection", self.shell("hyperverge import postman m", 1).stderr)

    def test_prune_rejects_empty_file_from_failed_import(self) -> None:
        self.start_with_cli()
        self.write_openapi({"/a": "one"})
        self.shell(
            f"{IMPORT_COMMAND} && "
            f"hyperverge import openapi api.json --prefix b > m/b.yaml && {APPLY_COMMAND}"
        )
        stderr = self.shell(
            f"hyperverge import openapi gone.json > m/b.yaml; ! {APPLY_COMMAND}"
        ).stderr
        self.assertIn("b.yaml", stderr)
        self.assertEqual(len(self.api.items("monitors")), 2)

    def test_gate_uses_secret_from_files_without_storing_it(self) -> None:
        self.start_with_cli(("eu",))
        monitor = {
            "kind": "Monitor",
            "name": "a",
            "target": f"http://{self.target}/",
            "http": {"auth": {"bearer": "{{secret.KEY}}"}},
        }
        secret = {
            "kind": "Secret",
            "name": "KEY",
            "hosts": ["other.invalid"],
            "value": "made-up-value",
        }

        def run_test_command(*resources: object, code: int = 8) -> str:
            (self.directory / "a.json").write_text(json.dumps(resources))
            return self.shell("hyperverge test -f a.json", code).stdout

        self.assertIn("`kind: Secret`", run_test_command(monitor))
        self.assertIn("the secret's `hosts`", run_test_command(monitor, secret))
        run_test_command(monitor, secret | {"hosts": [self.target]}, code=0)
        self.assertEqual(
            (self.checks, self.api.items("secrets")), ([("/", "Bearer made-up-value")], [])
        )

        self.api.create(
            "secrets", {"name": "KEY", "hosts": ["other.invalid"], "value": "stored-value"}
        )
        self.assertIn(
            "the secret's `hosts`",
            run_test_command(monitor, secret | {"hosts": [self.target], "value": "__redacted__"}),
        )

    def test_misspelt_keyword_gets_a_warning(self) -> None:
        self.start_with_cli()
        monitor = {
            "name": "a",
            "target": f"http://{self.target}/",
            "warn": {"schema": {"requried": ["id"]}},
        }
        self.assertIn(
            "did you mean `required`?", self.api.call("POST", "monitors", monitor)["warnings"][0]
        )
        (self.directory / "a.json").write_text(json.dumps(monitor | {"kind": "Monitor"}))
        for command in ("validate -f a.json", "apply -f a.json --yes --source a --adopt"):
            self.assertIn("`requried`", self.shell(f"hyperverge {command}").stderr)
