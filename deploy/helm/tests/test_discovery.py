"""The pod of discovery, and its rights."""

import unittest

import yaml
from chart import containers, env, pod, render
from test_network import allowed, network

DISCOVERY = "Deployment/hv-discovery"


def with_discovery(discovery="", values=""):
    return render(
        f"{values}\ndiscovery: {{ enabled: true, source: prod, tokenSecret: api, {discovery} }}"
    )


def rights(objects):
    roles = [item for item in objects.values() if item["kind"] in ("Role", "ClusterRole")]
    return {
        (role["metadata"].get("namespace"), resource, *rule["verbs"])
        for role in roles
        for rule in role["rules"]
        for resource in rule["resources"]
    }


class Discovery(unittest.TestCase):
    def test_account_may_only_list_the_chosen_kinds_and_namespaces(self):
        self.assertEqual(rights(render("")), set())
        self.assertEqual(
            rights(with_discovery()),
            {(None, kind, "list") for kind in ("ingresses", "httproutes", "gateways", "services")},
        )
        objects = with_discovery("kinds: [Ingress], namespaces: [shop]")
        self.assertEqual(rights(objects), {("shop", "ingresses", "list")})
        self.assertEqual(
            containers(objects[DISCOVERY])[0]["args"][4:], ["--kind=Ingress", "--namespace=shop"]
        )

    def test_template_arrives_unchanged_and_replaces_the_pod(self):
        first = with_discovery("template: { name: '{{target.name}}-a' }")
        second = with_discovery("template: 'name: \"{{target.name}}-b\"'")
        for objects, name in ((first, "{{target.name}}-a"), (second, "{{target.name}}-b")):
            self.assertEqual(
                yaml.safe_load(objects["ConfigMap/hv-discovery"]["data"]["template.yaml"]),
                {"name": name},
            )
            self.assertEqual(
                pod(objects[DISCOVERY])["volumes"],
                [{"name": "template", "configMap": {"name": "hv-discovery"}}],
            )
        self.assertNotEqual(
            first[DISCOVERY]["spec"]["template"], second[DISCOVERY]["spec"]["template"]
        )

    def test_pod_reaches_a_control_plane_elsewhere(self):
        objects = with_discovery(
            "url: 'https://a.example'",
            "controlPlane: { enabled: false }\nauthorities: { secret: ca }",
        )
        expected = {
            "HYPERVERGE_URL": "https://a.example",
            "HYPERVERGE_TOKEN": {"secretKeyRef": {"name": "api", "key": "token"}},
            "HYPERVERGE_CA_FILE": "/etc/hyperverge-authorities/ca.crt",
        }
        self.assertEqual(env(containers(objects[DISCOVERY])[0]), expected)

    def test_limited_sources_of_the_control_plane_include_the_pod(self):
        objects = with_discovery(
            values=f"networkPolicy: {{ controlPlane: {{ httpFrom: {network(1)} }} }}"
        )
        self.assertEqual(
            allowed(objects, "control-plane", "ingress")["TCP http"], {1, "agent", "discovery"}
        )
        self.assertEqual(allowed(objects, "discovery", "ingress"), {})
