"""Tests that the Terraform provider protects secrets and other users' resources, despite errors."""

import base64
import json

from .terraform_case import TARGET, Expression, TerraformCase, monitor, resource
from .test_terraform import WINDOW

WEBHOOK = resource("channel", "ops", name="ops", kind="webhook", config={"url": TARGET})


class Safety(TerraformCase):
    def test_invalid_values_are_reported_on_their_attributes(self):
        def assert_errors(errors, *expected):
            found = sorted(
                (error["snippet"]["code"].split()[0], error["detail"]) for error in errors
            )
            self.assertEqual(len(found), len(expected), found)
            for (attribute, detail), path in zip(found, expected, strict=True):
                self.assertTrue(path.startswith(attribute) and detail.startswith(path), found)

        self.module.write(
            monitor("a", interval="soon"),
            monitor("b", kind="pigeon"),
            monitor("c", policy={"quorum": "most"}),
            monitor("d", expect={"schema": "{"}),
        )
        errors = self.module.errors("plan")
        assert_errors(errors, "expect.schema", "interval", "kind", "policy.quorum")

        # Only the control plane knows which resources exist.
        self.module.write(monitor("a", notify=["hook", "nobody"]), monitor("b", needs=["nothing"]))
        assert_errors(self.module.errors("apply", "-auto-approve"), "needs[0]", "notify[1]")
        self.assertEqual(self.names("monitors"), [])

    def test_long_terraform_never_overwrites_other_resources(self):
        self.create_monitor("by-hand")
        other = self.new_module("other", role="editor")
        other.apply(monitor("theirs"))
        self.module.apply(monitor("ours"))
        before = self.api.items("monitors")

        self.module.write(monitor("by-hand"), monitor("theirs"), monitor("ours", name="theirs"))
        errors = self.module.errors("apply", "-auto-approve")
        self.assertEqual([error["snippet"]["code"].split()[0] for error in errors], ["name"] * 3)
        self.assertEqual(self.api.items("monitors"), before)

        import_block = 'import {\n to = hyperverge_monitor.by-hand\n id = "by-hand"\n}'
        self.module.apply(monitor("by-hand"), import_block)
        self.assertEqual(self.api.call("GET", "monitors/by-hand")["source"], "provider:terraform")

    def test_long_terraform_secrets_stay_hidden_and_their_drift_is_found(self):
        def blocks(version):
            reference = Expression('"{{secret.${hyperverge_secret.key.name}}}"')
            value = Expression("var.key")
            http = {"auth": {"bearer": "hush-bearer"}, "headers": {"x-api-key": "hush-header"}}
            return (
                'variable "key" { ephemeral = true }',
                resource(
                    "secret",
                    "key",
                    name="KEY",
                    hosts=[TARGET[:-1]],
                    value=value,
                    value_version=version,
                ),
                resource(
                    "channel",
                    "ops",
                    name="ops",
                    kind="discord",
                    config={"url": f"{TARGET}api/webhooks/1/hush-url"},
                ),
                resource(
                    "channel", "signed", name="signed", kind="webhook", config={"url": TARGET}
                ),
                resource(
                    "status_page", "page", name="page", title="Shop", password="hush-password"
                ),
                monitor("inline", http=http),
                monitor(
                    "named",
                    http={"auth": {"basic": {"username": "hush-user", "password": reference}}},
                ),
                monitor("job", kind="heartbeat", target="a job"),
            )

        log = self.directory / "trace.txt"
        self.module.environment |= {
            "TF_VAR_key": "hush-named-1",
            "TF_LOG": "trace",
            "TF_LOG_PATH": str(log),
        }
        output = self.module.apply(*blocks(1))
        ping_url = self.module.state("job")["ping_url"]
        signing_secret = self.module.state("signed")["signing_secret"]
        self.assertEqual(ping_url, self.api.call("GET", "monitors/job/heartbeat")["url"])
        self.assertTrue(signing_secret.startswith("whsec_"))

        self.module.environment["TF_VAR_key"] = "hush-named-2"
        output += self.module.apply(*blocks(2))
        self.assertEqual(self.api.call("GET", "secrets/KEY")["revision"], 2)

        changes = {
            "secrets/KEY": {"value": "another value"},
            "channels/ops": {"config": {"url": f"{TARGET}api/webhooks/1/another"}},
            "status-pages/page": {"password": "another password"},
            "monitors/inline": {"http": {"auth": {"bearer": "another"}}},
        }
        revisions = {
            path: self.api.call("PATCH", path, body)["revision"] for path, body in changes.items()
        }
        new_ping_url = self.api.call("POST", "monitors/job/heartbeat/rotate-key")["url"]
        output += self.module.apply()
        self.assertIn("0 added, 4 changed", output)
        for path, revision in revisions.items():
            self.assertEqual(self.api.call("GET", path)["revision"], revision + 1, path)
        self.assertEqual(self.module.state("job")["ping_url"], new_ping_url)

        # Terraform would log the old value if a refresh replaced it.
        self.api.call("PATCH", "monitors/inline", {"http": {"auth": None, "headers": None}})
        output += self.module.apply()
        self.assertIn("x-api-key", self.api.call("GET", "monitors/inline")["http"]["headers"])

        state = self.module.state_text()
        instances = [item["instances"][0] for item in json.loads(state)["resources"]]
        private = "".join(base64.b64decode(item["private"]).decode() for item in instances)
        self.assertNotIn("hush-named", state)
        output += self.module.run("show") + self.module.run("destroy", "-auto-approve")
        token = self.module.environment["HYPERVERGE_TOKEN"]
        for secret in ("hush-", ping_url, new_ping_url, signing_secret, token):
            for text in (output, log.read_text(), private):
                self.assertEqual([line for line in text.splitlines() if secret in line], [])

    def test_long_terraform_lost_connection_leaves_no_duplicate_or_orphan(self):
        proxy = self.start_proxy()

        def fail_to_apply(fault, *blocks):
            proxy.fault = fault
            self.module.write(*blocks)
            self.module.run("apply", "-auto-approve", code=1)
            proxy.fault = None

        def blocks(name, **window):
            return (
                monitor("one", name=name),
                resource("maintenance_window", "work", name=name, **WINDOW | window),
                WEBHOOK,
            )

        def assert_stored(*names):
            self.assertEqual(self.names("monitors"), list(names))
            self.assertEqual(self.names("maintenance-windows"), list(names))
            self.assertEqual(self.names("channels"), ["hook", "ops"] if names else ["hook"])

        fail_to_apply("request", *blocks("one"))
        assert_stored()
        fail_to_apply("response", *blocks("one"))
        assert_stored("one")
        self.module.apply()
        assert_stored("one")
        self.assertTrue(self.module.state("ops")["signing_secret"])

        fail_to_apply("response", *blocks("two", starts_at="2099-01-04T01:00:00Z"))
        self.module.apply()
        assert_stored("two")

        proxy.fault = "404"
        self.module.run("plan", code=1)
        fail_to_apply("response", "")
        self.module.apply()
        assert_stored()

        # The resources are deleted even though the next configuration no longer has them.
        fail_to_apply("response", *blocks("three"))
        self.module.apply("")
        assert_stored()

        # A lost rejection doesn't make another module's monitor ours.
        self.new_module("other", role="editor").apply(monitor("theirs"))
        fail_to_apply("response", monitor("theirs"))
        self.module.apply("")
        self.assertEqual(self.names("monitors"), ["theirs"])

    def test_long_terraform_with_a_team_token(self):
        self.module.apply(monitor("shared"))
        team = self.new_module("billing", role="viewer", teams=["billing"])
        labels = {"team": "billing"}
        channel = resource(
            "channel", "ops", name="ops", kind="webhook", config={"url": TARGET}, **labels
        )
        notify = [Expression("hyperverge_channel.ops.name")]
        window = resource(
            "maintenance_window", "work", name="work", **WINDOW | {"matchers": {"labels": labels}}
        )
        for name in ("job", "renamed"):
            job = monitor("job", name=name, kind="heartbeat", labels=labels, notify=notify)
            team.apply(channel, job, window)
        self.assertIn("/ping/", team.state("job")["ping_url"])
        source = self.api.call("GET", "monitors/renamed")["source"]
        self.assertEqual(source, "provider:terraform-billing")

        team.write(channel, job, window, monitor("search", labels={"team": "search"}))
        (error,) = team.errors("apply", "-auto-approve")
        self.assertIn("team", error["detail"])
        team.run("destroy", "-auto-approve")
        self.assertEqual(self.names("monitors"), ["shared"])

    def test_long_terraform_provider_block_and_certificate(self):
        environment = self.module.environment
        del environment["HYPERVERGE_URL"]
        environment["TF_VAR_token"] = environment.pop("HYPERVERGE_TOKEN")
        self.module.write(monitor("one"))
        self.assertIn("HYPERVERGE_TOKEN", self.module.errors("plan")[0]["detail"])

        # Both URLs are unknown during the first plan.
        self.module.write(
            'variable "token" {}',
            f'resource "terraform_data" "url" {{ input = "https://{self.installation.address}" }}',
            'provider "hyperverge" {\n url = terraform_data.url.output\n token = var.token\n source_name = "shop"\n}',
            monitor("one", target=Expression(f'"{TARGET}${{terraform_data.url.id}}"')),
        )
        self.assertIn("not trusted", self.module.errors("apply", "-auto-approve")[0]["detail"])
        environment["HYPERVERGE_FINGERPRINT"] = self.control_plane.call(
            "fingerprint"
        ).stdout.strip()
        self.module.apply()
        self.assertEqual(self.api.call("GET", "monitors/one")["source"], "shop")
