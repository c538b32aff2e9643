"""Tests that a Terraform apply changes what its plan shows, and nothing else."""

import re

from .terraform_case import TARGET, Expression, TerraformCase, monitor, resource
from .test_terraform import WINDOW
from .test_terraform_safety import WEBHOOK

HTTP = {"auth": {"bearer": "first-token"}, "headers": {"x-api-key": "first-key"}}


def ignoring(block, *attributes):
    lifecycle = f"  lifecycle {{ ignore_changes = [{', '.join(attributes)}] }}\n"
    return block.removesuffix("}\n") + lifecycle + "}\n"


class Updates(TerraformCase):
    def get(self, path):
        return self.api.call("GET", path)

    def last_changes(self, path):
        """Returns the fields that the latest edit changed, including secrets."""
        entries = self.get(f"audit-log?subject={self.get(path)['id']}")["items"]
        return {field for entry in entries[:1] for field in entry["changes"]}

    def test_long_terraform_ignored_attributes_keep_their_stored_values(self):
        def blocks(title):
            page = resource("status_page", "page", name="page", title=title, password="first-word")
            secret = resource(
                "secret", "key", name="KEY", hosts=[f"{title.lower()}.example.com"], value="first"
            )
            plain = monitor("plain", title=title, interval="2m", labels={"a": "b"})
            return (
                ignoring(plain, "enabled", 'labels["owner"]', "interval"),
                ignoring(monitor("added", title=title), "http"),
                ignoring(monitor("rotated", title=title, http=HTTP), "http"),
                ignoring(monitor("removed", title=title, http=HTTP), "http"),
                ignoring(page, "password"),
                ignoring(resource("status_page", "open", name="open", title=title), "password"),
                ignoring(secret, "value_version"),
            )

        self.module.apply(*blocks("One"))
        edits = {
            "monitors/plain": {"enabled": False, "labels": {"owner": "x"}, "interval": "7m"},
            "monitors/added": {"http": HTTP},
            "monitors/rotated": {"http": {"auth": {"bearer": "second-token"}}},
            "monitors/removed": {"http": {"auth": None}},
            "status-pages/page": {"password": "second-word"},
            "status-pages/open": {"password": "second-word"},
            "secrets/KEY": {"value": "second"},
        }
        for path, edit in edits.items():
            self.api.call("PATCH", path, edit)
        self.module.assert_plan_is_empty()

        for title in ("Two", "Three"):
            self.module.apply(*blocks(title))
            for path in edits:
                expected = "hosts" if path == "secrets/KEY" else "title"
                self.assertEqual(self.last_changes(path), {expected}, path)

        self.module.apply(monitor("plain", enabled=True))
        self.module.apply(monitor("plain", enabled=False))
        self.assertFalse(self.get("monitors/plain")["enabled"])

    def test_long_terraform_saved_plan_keeps_later_edits(self):
        self.module.apply(monitor("one", http=HTTP))
        self.module.write(monitor("one", http=HTTP, title="New"))
        self.module.run("plan", "-out=saved")
        edit = {"enabled": False, "http": {"auth": {"bearer": "second-token"}}}
        self.api.call("PATCH", "monitors/one", edit)
        self.module.run("apply", "saved")
        self.assertEqual(self.last_changes("monitors/one"), {"title"})

        self.assertIn("changed_outside", self.module.apply())
        self.assertEqual(self.last_changes("monitors/one"), {"enabled", "secrets"})

    def test_long_terraform_undone_edit_is_not_drift(self):
        config = {"url": f"{TARGET}api/webhooks/1/a"}
        self.module.apply(
            monitor("one", http=HTTP),
            resource("channel", "ops", name="ops", kind="discord", config=config),
            resource("status_page", "page", name="page", title="Shop", password="first-word"),
        )
        for is_enabled in (False, True):
            self.api.call("PATCH", "monitors/one", {"enabled": is_enabled})
            self.api.call("PATCH", "channels/ops", {"enabled": is_enabled})
            self.api.call("PATCH", "status-pages/page", {"published": not is_enabled})
        self.module.assert_plan_is_empty()

    def test_long_terraform_generated_configuration_keeps_secrets(self):
        login = [{"expect": "Password:"}, {"send": "first-word\n"}]
        step = {"name": "first", "url": TARGET, "method": "POST", "body": "a=b", **HTTP}
        channel = {"url": f"{TARGET}?token=first-token"}
        resources = {
            "monitors/web": {"target": TARGET, "http": HTTP | {"method": "POST", "body": "a=b"}},
            "monitors/tcp": {"kind": "tcp", "target": "127.0.0.1:9", "tcp": {"steps": login}},
            "monitors/flow": {"kind": "flow", "target": TARGET, "flow": {"steps": [step]}},
            "channels/ops": {"kind": "webhook", "config": channel},
            "status-pages/page": {"title": "Shop", "password": "first-word"},
        }
        imports = []
        for path, body in resources.items():
            collection, name = path.split("/")
            self.api.create(collection, body | {"name": name})
            address = f"hyperverge_{collection[:-1].replace('-', '_')}.{name}"
            imports.append(f'import {{\n to = {address}\n id = "{name}"\n}}')
        self.module.write(*imports)
        self.module.run("plan", "-generate-config-out=generated.tf")
        self.assertIn("5 imported, 0 added, 0 changed", self.module.apply())

        file = self.module.directory / "generated.tf"
        for old, new in [("", "-a"), ("-a", "-b")]:
            text = file.read_text()
            for name in ("web", "tcp", "flow", "ops", "page"):
                text = re.sub(rf'(\n  name += "{name}){old}"', rf'\1{new}"', text)
            file.write_text(text)
            self.assertIn("5 changed", self.module.apply(""))
        for path in resources:
            self.assertEqual(self.last_changes(f"{path}-b"), {"name"}, path)

        file.write_text(file.read_text().replace('"first"', '"renamed"'))
        (error,) = self.module.errors("plan")
        self.assertIn("flow.steps has secrets that aren't in the configuration", error["detail"])

    def test_long_terraform_wrong_settings_are_errors(self):
        self.module.apply(monitor("one"))
        environment = self.module.environment
        url = environment["HYPERVERGE_URL"]
        proxy = self.start_proxy()
        for wrong_url, fault in [
            (f"{url}/api/v1", None),
            (f"{url}/wrong", None),
            (proxy.url, "other service"),
            (proxy.url, "empty object"),
        ]:
            environment["HYPERVERGE_URL"] = wrong_url
            proxy.fault = fault
            self.module.errors("apply", "-auto-approve")
            self.module.errors("destroy", "-auto-approve")
            self.assertEqual(self.module.state("one")["name"], "one")

        environment["HYPERVERGE_URL"] = url
        for name, value, expected in [
            ("CA_FILE", "wrong", "CA certificates"),
            ("FINGERPRINT", "wrong", "HYPERVERGE_FINGERPRINT"),
            ("TOKEN", "wrong", "check HYPERVERGE_TOKEN"),
            ("URL", url.replace("http:", "https:"), "with HYPERVERGE_CA_FILE"),
        ]:
            self.module.environment = environment | {f"HYPERVERGE_{name}": value}
            self.assertIn(expected, str(self.module.errors("plan")))

        self.module.environment = environment
        self.module.write(
            f'resource "terraform_data" "url" {{ input = "{url}" }}',
            'provider "hyperverge" { url = terraform_data.url.output }',
            monitor("one"),
        )
        (error,) = self.module.errors("plan")
        self.assertTrue(error["detail"].startswith("the provider block depends on"), error)

    def test_long_terraform_warns_about_a_replaced_signing_secret(self):
        self.module.apply(WEBHOOK)
        self.module.execute("hyperverge", "channels", "new-secret", "ops")
        self.assertIn("signing secret was replaced", self.module.apply())

    def test_long_terraform_resources_survive_prune(self):
        self.module.apply(monitor("default"))
        named = self.new_module("named", role="editor")
        named.apply('provider "hyperverge" { source_name = "shop" }', monitor("named"))
        for name in ("terraform", "shop"):
            repository = self.directory / name
            (repository / ".git").mkdir(parents=True)
            (repository / "a.yaml").write_text(f"kind: Monitor\nname: {name}\ntarget: {TARGET}\n")
            self.module.execute("hyperverge", "apply", "--prune", "--yes", "-f", repository)
        self.assertEqual(self.names("monitors"), ["default", "named", "shop", "terraform"])

    def test_long_terraform_page_with_posts_is_not_deleted(self):
        self.module.apply(resource("status_page", "page", name="page", title="Shop"))
        post = {"page": "page", "kind": "incident", "title": "Outage"}
        self.api.create("status-posts", post | {"updates": [{"state": "looking", "text": "Down"}]})
        (error,) = self.module.errors("destroy", "-auto-approve")
        self.assertIn("posts (1)", error["detail"])
        self.assertEqual(self.names("status-pages"), ["page"])

    def test_long_terraform_window_moves_to_the_past(self):
        past = {"starts_at": "2024-01-07T02:00:00Z", "ends_at": "2024-01-07T04:00:00Z"}
        for times in ({}, past):
            self.module.apply(resource("maintenance_window", "work", name="work", **WINDOW | times))
        self.assertEqual(self.names("maintenance-windows"), [])

    def test_long_terraform_explains_changes_that_need_two_steps(self):
        def blocks(name="KEY", host=TARGET[:-1], kind="webhook", names="ab"):
            bearer = Expression('"{{secret.${hyperverge_secret.key.name}}}"')
            config = {"url": f"{TARGET}api/webhooks/1/a"}
            return (
                resource("secret", "key", name=name, hosts=[host], value="first"),
                resource("channel", "ops", name="ops", kind=kind, config=config),
                monitor("a", name=names[0], http={"auth": {"bearer": bearer}}),
                monitor("b", name=names[1]),
            )

        self.module.apply(*blocks())
        self.module.write(*blocks(name="OTHER"))
        self.assertIn("while the secret is in use", self.module.errors("plan")[0]["detail"])
        self.module.write(*blocks(host="a.example.com", kind="discord"))
        output = self.module.run("plan", "-json")
        self.assertIn("list both hosts", output)
        self.assertIn("create_before_destroy", output)
        self.module.write(*blocks(names="ba"))
        self.assertIn("temporary name", self.module.errors("apply", "-auto-approve")[0]["detail"])

        self.module.write(*blocks(), monitor("c", http={"method": "no method"}))
        self.assertIn("http.method", self.module.errors("plan")[0]["detail"])
