"""From an API's document to monitors: the first try, later imports, and what guards a pipeline."""

import json
from collections.abc import Mapping, Sequence

from harness.http_servers import PATH

from .shell import ShellCase

IMPORT = "hyperverge import openapi api.json --into m"
APPLY = "hyperverge apply -f m --yes --prune --source shop"


class ApiFiles(ShellCase):
    async def answer(self, headers: Mapping[str, str], _body: bytes) -> int:
        self.checks.append((headers[PATH], headers.get("authorization", "")))
        return 404 if headers[PATH] in {"/orders/1", *self.failing} else 200

    def describe(self, operations: dict[str, str], server: str = "", title: str = "Shop") -> None:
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
        (self.folder / "api.json").write_text(json.dumps(document))

    def stored(self) -> dict[str, bool]:
        self.shell(APPLY)
        return {one["name"]: one["enabled"] for one in self.api.items("monitors")}

    def test_try_pauses_only_new_monitors_that_fail(self) -> None:
        self.prepare(("eu",))
        self.describe({"/health": "health", "/orders/{id}": "order", "/logout": "bye"})
        self.assertIn("paused: shop-order: eu: fail", self.shell(f"{IMPORT} --try").stderr)
        self.assertEqual(sorted(path for path, _ in self.checks), ["/health", "/orders/1"])
        self.assertIn("404", (self.folder / "m/shop-order.yaml").read_text().splitlines()[0])
        self.shell(IMPORT)
        self.assertEqual(self.stored(), {"shop-health": True, "shop-order": False})
        self.failing.add("/health")
        self.assertIn("resumed: shop-order", self.shell(f"{IMPORT} --try --value id=2").stderr)
        self.assertNotIn("#", (self.folder / "m/shop-order.yaml").read_text())
        self.assertEqual(self.stored(), {"shop-health": True, "shop-order": True})
        self.assertNotIn("enabled", self.shell("hyperverge import openapi api.json --try").stdout)

    def test_second_import_keeps_choices_and_edits_and_follows_the_api(self) -> None:
        self.prepare()
        self.describe({"/a/{id}": "one", "/b": "two", "/c": "three", "/d": "four", "/own": "own"})
        self.shell(f"{IMPORT} --value id=7 --exclude /own --prefix s && rm m/s-four.yaml")
        self.shell("echo 'interval: 5m # It is slow.' >> m/s-one.yaml")
        self.stored()
        before = self.api.call("GET", "monitors/s-one")["id"]
        self.describe(
            {"/a/{id}": "first", "/v2/b": "two", "/d": "four", "/e": "five", "/own": "own"}
        )
        report = self.shell(IMPORT).stderr
        for line in (
            "renamed: s-one to s-first",
            "changed: s-two: target",
            "removed: s-three",
            "added: s-five",
        ):
            self.assertIn(line, report)
        self.assertEqual(
            self.stored(), {"s-first": True, "s-two": True, "s-three": False, "s-five": True}
        )
        renamed = self.api.call("GET", "monitors/s-first")
        self.assertEqual(
            (renamed["id"], renamed["interval"], renamed["target"]),
            (before, "5m", f"http://{self.target}/a/7"),
        )
        self.assertIn("# It is slow.", (self.folder / "m/s-first.yaml").read_text())
        self.shell(f"cp -r m before && {IMPORT} && diff -r m before")
        self.describe({"/a/{id}": "first", "/c": "three", "/e": "five"})
        self.shell(IMPORT)
        self.assertTrue(self.stored()["s-three"])

    def test_second_import_follows_moved_files_and_unapplied_renames(self) -> None:
        self.prepare()
        self.describe({"/a": "one"})
        self.shell(
            f"{IMPORT} --prefix s && {APPLY} && mkdir m/team && mv m/s-one.yaml m/team/mine.yml"
        )
        before = self.api.call("GET", "monitors/s-one")["id"]
        for name in ("two", "three"):
            self.describe({"/a": name})
            self.shell("mv api.json moved.json && hyperverge import openapi moved.json --into m")
        self.assertEqual(self.stored(), {"s-three": True})
        self.assertEqual(self.api.call("GET", "monitors/s-three")["id"], before)
        self.assertIn("s-three", (self.folder / "m/team/mine.yml").read_text())

    def test_second_list_import_keeps_names_and_active_monitors(self) -> None:
        self.prepare()
        url = f"http://{self.target}"
        for text in (
            f"7001,{url}/a\nb,{url}/b",
            f"ID,Name,URL,Method\n7001,Shop,{url}/a,\n7002,b,{url}/b,DELETE",
        ):
            (self.folder / "list.csv").write_text(text)
            self.shell("hyperverge import urls list.csv --into m")
            self.assertEqual(self.stored(), {"7001": True, "b": True})
        self.assertEqual(self.api.call("GET", "monitors/7001")["title"], "Shop")
        self.assertEqual(self.api.call("GET", "monitors/b")["http"]["method"], "GET")

    def test_second_import_refuses_another_server_and_another_api(self) -> None:
        self.prepare()
        self.describe({"/a": "one"})
        self.shell(f"{IMPORT} && cp -r m before")
        self.describe({"/a": "one"}, "https://other.invalid")
        self.assertIn("--confirm https://other.invalid", self.shell(IMPORT, 1).stderr)
        self.describe({"/b": "two"})
        self.assertIn(
            "--prefix", self.shell(f"{IMPORT} --base-url https://other.invalid", 1).stderr
        )
        self.shell("diff -r m before")
        self.describe({"/a": "one"}, "https://other.invalid")
        self.shell(
            f"{IMPORT} --confirm https://other.invalid && grep other.invalid m/shop-one.yaml"
        )

    def test_import_takes_no_file_of_another_api(self) -> None:
        self.prepare()
        self.describe({"/a": "adminUsers"}, title="Billing")
        self.shell(f"{IMPORT} && cp m/billing-admin-users.yaml before")
        self.describe({"/b": "users"}, title="Billing Admin")
        self.assertIn(
            "already exists and is not part of this import",
            self.shell(f"{IMPORT} && diff before m/billing-admin-users.yaml").stderr,
        )
        self.shell(f"{IMPORT} --prefix one && mkdir other")
        self.describe({"/c": "third"}, title="Billing Admin")
        self.assertNotIn(
            "one-users",
            self.shell(
                "mv api.json other && hyperverge import openapi other/api.json --into m"
            ).stderr,
        )

    def test_renamed_request_keeps_its_edits(self) -> None:
        self.prepare()
        for name in ("Old", "New"):
            collection = {
                "info": {"name": "a"},
                "item": [{"name": name, "request": f"http://{self.target}/a"}],
            }
            (self.folder / "a.json").write_text(json.dumps(collection))
            self.shell(
                "hyperverge import postman a.json --into m && if [ -f m/a-old.yaml ]; then echo 'interval: 5m' >> m/a-old.yaml; fi"
            )
        self.assertEqual(self.stored(), {"a-new": True})
        self.assertEqual(self.api.call("GET", "monitors/a-new")["interval"], "5m")

    def import_requests(self, items: Sequence[object], options: str = "") -> str:
        (self.folder / "a.json").write_text(json.dumps({"info": {"name": "a"}, "item": items}))
        return self.shell(f"hyperverge import postman a.json --into m {options}").stderr

    def request(
        self, name: str, method: str = "GET", query: str = "", script: str = ""
    ) -> dict[str, object]:
        request = {"method": method, "url": f"http://{self.target}/{name}{query}"}
        return {
            "name": name,
            "request": request,
            "event": [{"listen": "test", "script": {"exec": script}}],
        }

    def test_repeated_import_keeps_names_and_active_monitors_but_adds_no_write(self) -> None:
        self.prepare()
        login = self.request("login", "POST")
        report = self.import_requests([login, *map(self.request, "bcd")], "--all-methods")
        self.assertIn("every check sends login (POST /login)", report)

        changed = [
            self.request("b", script="eval(tests)"),
            self.request("c", query="?{{id}}"),
            self.request("d", "DELETE"),
        ]
        added = {"name": "Admin", "item": [self.request("b", "POST")]}
        self.assertIn("kept active: a-b", self.import_requests([login, *changed, added]))
        self.assertEqual(
            {name for name, enabled in self.stored().items() if enabled},
            {"a-login", "a-b", "a-c", "a-d"},
        )
        self.assertNotIn("DELETE", (self.folder / "m/a-d.yaml").read_text())

    def active_files(self) -> dict[str, str]:
        files = {path.stem: path.read_text() for path in (self.folder / "m").glob("a-*.yaml")}
        return {name: text for name, text in files.items() if "enabled: false" not in text}

    def test_write_approval_stays_with_its_request(self) -> None:
        self.prepare()
        pay, search, delete = (
            self.request(path, "POST") | {"name": "New"}
            for path in ("pay", "rpc?search", "rpc?delete")
        )
        self.import_requests([pay, search, delete], "--allow-write 'New #2'")
        approved = self.active_files()
        self.assertEqual(["rpc?search" in text for text in approved.values()], [True])
        for items in ([search, pay, delete], [pay, delete, search]):
            self.assertNotIn("not written", self.import_requests(items))
            self.assertEqual(self.active_files(), approved)

        self.import_requests([self.request("login", "POST")], "--allow-write login")
        approved = self.active_files()
        header = [{"key": "x-http-method-override", "value": "DELETE"}]
        override = {"name": "b", "request": {"url": f"http://{self.target}/b", "header": header}}
        self.assertIn(
            "would now send POST /pay", self.import_requests([pay | {"name": "login"}, override])
        )
        self.assertEqual(self.active_files(), approved)

    def test_renamed_flow_keeps_its_history_and_cleanup(self) -> None:
        self.prepare()
        create = self.request(
            "orders", "POST", script="pm.environment.set('id', pm.response.json().id)"
        )
        read, delete = (
            self.request("orders/{{id}}", method) | {"name": method} for method in ("GET", "DELETE")
        )
        self.import_requests([create, read, delete], "--all-methods")
        renamed = [create, read | {"name": "Read"}, delete | {"name": "Tidy"}]
        self.assertIn("renamed: a-get to a-read", self.import_requests(renamed))
        files = self.active_files()
        self.assertEqual(
            {name for name, text in files.items() if "Tidy" in text}, {"a-orders", "a-read"}
        )

        self.assertIn("would no longer delete what it creates", self.import_requests(renamed[:2]))
        self.assertEqual(self.active_files(), files)

    def test_repeated_list_import_keeps_a_manual_pause(self) -> None:
        self.prepare()
        (self.folder / "a.csv").write_text(f"name,url\nblog,http://{self.target}/\n")
        command = "hyperverge import urls a.csv --into m"
        self.assertIn(
            "kept paused",
            self.shell(f"{command} && echo 'enabled: false' >> m/blog.yaml && {command}").stderr,
        )
        self.assertEqual(self.stored(), {"blog": False})

    def test_repeated_import_warns_about_a_combined_flow(self) -> None:
        self.prepare()
        steps = [{"name": name, "method": "POST", "path": f"/{name}"} for name in ("login", "pay")]
        flow = {
            "kind": "Monitor",
            "type": "flow",
            "name": "a-login",
            "labels": {"api": "a"},
            "target": f"http://{self.target}",
        }
        (self.folder / "m").mkdir()
        (self.folder / "m/a-login.yaml").write_text(json.dumps(flow | {"flow": {"steps": steps}}))
        (self.folder / "m/.import-a.yaml").write_text("choices: { all_methods: true }")

        report = self.import_requests([self.request("login", "POST"), self.request("pay", "POST")])
        self.assertIn("sends these writes on every check: POST /login, POST /pay", report)
        self.assertEqual(self.stored(), {"a-login": True, "a-pay": False})
        self.assertIn("export the collection", self.shell("hyperverge import postman m", 1).stderr)

    def test_prune_refuses_the_empty_file_of_a_failed_import(self) -> None:
        self.prepare()
        self.describe({"/a": "one"})
        self.shell(
            f"{IMPORT} && hyperverge import openapi api.json --prefix b > m/b.yaml && {APPLY}"
        )
        self.assertIn(
            "b.yaml",
            self.shell(f"hyperverge import openapi gone.json > m/b.yaml; ! {APPLY}").stderr,
        )
        self.assertEqual(len(self.api.items("monitors")), 2)

    def test_gate_takes_a_secret_of_its_files_and_stores_nothing(self) -> None:
        self.prepare(("eu",))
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

        def refusal(*resources: object, code: int = 8) -> str:
            (self.folder / "a.json").write_text(json.dumps(resources))
            return self.shell("hyperverge test -f a.json", code).stdout

        self.assertIn("`kind: Secret`", refusal(monitor))
        self.assertIn("the secret's `hosts`", refusal(monitor, secret))
        refusal(monitor, secret | {"hosts": [self.target]}, code=0)
        self.assertEqual(
            (self.checks, self.api.items("secrets")), ([("/", "Bearer made-up-value")], [])
        )
        self.api.create(
            "secrets", {"name": "KEY", "hosts": ["other.invalid"], "value": "stored-value"}
        )
        self.assertIn(
            "the secret's `hosts`",
            refusal(monitor, secret | {"hosts": [self.target], "value": "__redacted__"}),
        )

    def test_misspelt_keyword_gets_a_warning(self) -> None:
        self.prepare()
        monitor = {
            "name": "a",
            "target": f"http://{self.target}/",
            "warn": {"schema": {"requried": ["id"]}},
        }
        self.assertIn(
            "did you mean `required`?", self.api.call("POST", "monitors", monitor)["warnings"][0]
        )
        (self.folder / "a.json").write_text(json.dumps(monitor | {"kind": "Monitor"}))
        for command in ("validate -f a.json", "apply -f a.json --yes --source a"):
            self.assertIn("`requried`", self.shell(f"hyperverge {command}").stderr)
