"""Tests the life cycle of resources that OpenTofu manages."""

import json
import time

from harness.clock import format_timestamp, wait_for

from .terraform_case import TARGET, TOFU, Expression, TerraformCase, monitor, resource

WINDOW = {
    "matchers": {"monitors": ["*"]},
    "starts_at": "2099-01-04T03:00:00+01:00",
    "ends_at": "2099-01-04T04:00:00Z",
}
# For each type: its attributes, and a change to make by hand.
KINDS = {
    "monitor": ({"target": TARGET, "interval": "60s"}, {"policy": {"fail_after": 5}}),
    "channel": ({"kind": "email", "config": {"to": ["a@example.com"]}}, {"enabled": False}),
    "secret": (
        {"hosts": ["API.example.com"], "value": "the first value"},
        {"hosts": ["other.example.com"]},
    ),
    "route": (
        {"channels": ["hook"], "escalate": [{"after": "600s", "channels": ["hook"]}]},
        {"match": {"severity": ["critical"]}},
    ),
    "maintenance_window": (WINDOW, {"ends_at": "2099-01-04T05:00:00Z"}),
    "status_page": ({"title": "Shop", "outage_delay": "300s"}, {"published": True}),
    "objective": ({"target": 99.9, "labels": {"team": "shop"}}, {"target": 99}),
    "report_schedule": ({"to": ["a@example.com"], "every": "week"}, {"every": "day"}),
}
VOLATILE_FIELDS = {"id", "revision", "created_at", "updated_at", "value_changed_at", "state"}


def collection(resource_type):
    return resource_type.replace("_", "-") + "s"


class LifeCycle(TerraformCase):
    def stored(self, resource_type, name="one"):
        return self.api.call("GET", f"{collection(resource_type)}/{name}")

    def settings(self, types):
        return [
            {key: value for key, value in self.stored(name).items() if key not in VOLATILE_FIELDS}
            for name in types
        ]

    def assert_plans(self, types, action):
        expected = {f"hyperverge_{name}.one": action for name in types}
        self.assertEqual(self.module.planned_actions(), expected)

    def check_life_cycle(self, *types):
        def blocks(name):
            return [resource(kind, "one", name=name, **KINDS[kind][0]) for kind in types]

        self.module.apply(*blocks("one"))
        original = self.settings(types)

        for kind in types:
            self.api.call("PATCH", f"{collection(kind)}/one", KINDS[kind][1])
        self.assert_plans(types, "update")
        self.module.apply()
        self.assertEqual(self.settings(types), original)

        for kind in types:
            self.api.call("DELETE", f"{collection(kind)}/one")
        self.assert_plans(types, "create")
        self.module.apply()
        self.assertEqual(self.settings(types), original)
        ids = [self.stored(kind)["id"] for kind in types]

        (self.module.directory / "terraform.tfstate").unlink()
        imports = [f'import {{\n to = hyperverge_{kind}.one\n id = "one"\n}}' for kind in types]
        self.assertIn(
            f"{len(types)} imported, 0 added", self.module.apply(*blocks("one"), *imports)
        )

        self.module.apply(*blocks("two"))
        self.assertEqual([self.stored(kind, "two")["id"] for kind in types], ids)

        self.module.run("destroy", "-auto-approve")
        for kind in types:
            self.assertEqual(self.names(collection(kind)), ["hook"] if kind == "channel" else [])

    def test_life_cycle_of_monitors_and_channels(self):
        self.check_life_cycle("monitor", "channel")

    def test_long_terraform_life_cycle_of_other_kinds(self):
        self.check_life_cycle(*(kind for kind in KINDS if kind not in ("monitor", "channel")))

    def test_long_terraform_renames_and_replacements(self):
        def blocks(channel, parent, kind="webhook"):
            notify = [Expression("hyperverge_channel.ops.name")]
            return (
                resource(
                    "channel",
                    "ops",
                    name=channel,
                    kind=kind,
                    config={"url": f"{TARGET}api/webhooks/1/a"},
                ),
                monitor("parent", name=parent, notify=notify),
                monitor("child", needs=[Expression("hyperverge_monitor.parent.name")]),
            )

        self.module.apply(*blocks("ops", "Old Name"))
        before = self.stored("monitor", "old-name")
        self.module.apply(*blocks("alerts", "new-name"))
        after = self.stored("monitor", "new-name")
        self.assertEqual((after["id"], after["notify"]), (before["id"], ["alerts"]))
        self.assertEqual(self.stored("monitor", "child")["depends_on"], ["new-name"])
        self.assertGreater(len(self.api.items(f"monitors/{after['id']}/revisions")), 1)

        self.module.write(*blocks("alerts", "new-name", "discord"))
        self.assertEqual(self.module.planned_actions(), {"hyperverge_channel.ops": "replace"})
        (error,) = self.module.errors("apply", "-auto-approve")
        self.assertIn("create_before_destroy", error["detail"])
        channel, *monitors = blocks("chat", "new-name", "discord")
        lifecycle = "  lifecycle { create_before_destroy = true }\n}\n"
        self.module.apply(channel.removesuffix("}\n") + lifecycle, *monitors)
        self.assertEqual(self.names("channels"), ["chat", "hook"])

    def test_long_terraform_removed_attributes_are_reset(self):
        rotation = {"channels": ["hook"], "starts": "2020-01-06T09:00", "time_zone": "UTC"}
        override = {
            "channel": "hook",
            "from": "2099-01-01T00:00:00Z",
            "until": "2099-01-02T00:00:00Z",
        }

        def blocks(page, channel, overrides):
            return (
                resource("status_page", "one", name="one", title="Shop", **page),
                resource("channel", "one", name="one", **KINDS["channel"][0], **channel),
                resource(
                    "route", "one", name="one", channels=["hook"], rotation=rotation | overrides
                ),
            )

        page = {"password": "a page password", "team": "shop"}
        self.module.apply(
            *blocks(page, {"team": "shop", "enabled": False}, {"overrides": [override]})
        )
        self.module.apply(*blocks({}, {}, {}))
        page, channel, route = map(self.stored, ("status_page", "channel", "route"))
        self.assertEqual([page.get("password"), page.get("team"), channel.get("team")], [None] * 3)
        self.assertTrue(channel["enabled"])
        self.assertFalse(route["rotation"].get("overrides"))

        self.api.call("POST", "routes/one/overrides", override)
        self.module.assert_plan_is_empty()

    def test_long_terraform_finds_drift_in_a_field_that_the_api_moved(self):
        self.module.apply(
            monitor("one", target="https://127.0.0.1:9/", warn={"certificate_days": "20%"})
        )
        self.api.call("PATCH", "monitors/one", {"warn": {"certificate_share": None}})
        self.assert_plans(["monitor"], "update")
        self.module.apply()
        self.assertEqual(self.stored("monitor")["warn"]["certificate_share"], "20%")

    def test_long_terraform_maintenance_windows(self):
        def window(label, **attributes):
            return resource("maintenance_window", label, name=label, **WINDOW | attributes)

        past = {"starts_at": "2024-01-07T02:00:00Z", "ends_at": "2024-01-07T04:00:00Z"}
        weekly = window("weekly", repeats={"on": ["sunday"], "time_zone": "UTC"}, **past)
        monthly = window("monthly", repeats={"monthly": [1], "time_zone": "UTC"}, **past)
        others = (weekly, monthly, window("past", **past))
        self.module.apply(window("later"), *others)
        first_id = self.module.state("later")["id"]
        self.module.apply(window("later", starts_at="2099-01-04T01:00:00Z"), *others)
        self.assertNotEqual(self.module.state("later")["id"], first_id)

        self.api.call("PUT", "maintenance-windows/later", {"name": "later", **WINDOW})
        self.assertEqual(
            self.module.planned_actions(), {"hyperverge_maintenance_window.later": "update"}
        )
        self.module.apply()
        self.assertEqual(self.names("maintenance-windows"), ["later", "monthly", "weekly"])

        self.module.apply(
            window("short", starts_at=None, ends_at=format_timestamp(time.time() + 30))
        )
        path = f"maintenance-windows/{self.module.state('short')['id']}"
        wait_for("the window to end", lambda: self.api.call("GET", path)["state"] == "expired")
        self.module.apply()
        self.assertEqual(self.names("maintenance-windows"), [])
        self.module.apply(window("short"))
        self.assertEqual(self.names("maintenance-windows"), ["short"])
        self.module.run("destroy", "-auto-approve")
        self.assertEqual(self.names("maintenance-windows"), [])

    def test_every_api_field_is_an_attribute(self):
        document = self.api.call("GET", "openapi.json")
        output = self.module.execute(TOFU, "providers", "schema", "-json")
        (provider,) = json.loads(output)["provider_schemas"].values()
        self.assertEqual(
            set(provider["resource_schemas"]), {f"hyperverge_{kind}" for kind in KINDS}
        )

        fields, attributes = set(), set()
        for kind in KINDS:
            body = document["paths"][f"/api/v1/{collection(kind)}"]["post"]["requestBody"]
            fields.update(api_fields(document, body["content"]["application/json"]["schema"], kind))
            block = provider["resource_schemas"][f"hyperverge_{kind}"]["block"]
            attributes.update(attribute_paths(block, kind))
        self.assertGreater(len(fields), 300)
        self.assertEqual(
            fields - attributes - {f"{kind}.revision" for kind in KINDS},
            {"monitor.depends_on", "monitor.policy.quorum.count", "status_page.remove_password"},
        )


def api_fields(document, schema, path):
    """Yields the path of every writable field."""
    if "$ref" in schema:
        schema = document["components"]["schemas"][schema["$ref"].rsplit("/", 1)[1]]
    members = [member for union in ("oneOf", "anyOf", "allOf") for member in schema.get(union, [])]
    for member in [*members, schema.get("items"), schema.get("additionalProperties")]:
        if isinstance(member, dict):
            yield from api_fields(document, member, path)
    for name, field in schema.get("properties", {}).items():
        if not field.get("readOnly"):
            yield f"{path}.{name}"
            yield from api_fields(document, field, f"{path}.{name}")


def attribute_paths(block, path):
    for name, attribute in block.get("attributes", {}).items():
        yield f"{path}.{name}"
        yield from attribute_paths(attribute.get("nested_type", {}), f"{path}.{name}")
