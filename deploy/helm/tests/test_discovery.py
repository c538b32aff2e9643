"""Tests for the discovery Deployment and its RBAC permissions."""

import unittest

import yaml
from chart import all_containers, env_vars, pod_spec, render_chart
from test_network import allowed_peers, ip_block_yaml

DISCOVERY_DEPLOYMENT = "Deployment/hv-discovery"


def render_with_discovery(discovery="", values="", fingerprint="ab"):
    required = f"enabled: true, source: prod, tokenSecret: api, fingerprint: '{fingerprint}'"
    return render_chart(f"{values}\ndiscovery: {{ {required}, {discovery} }}")


def rbac_permissions(objects):
    roles = [item for item in objects.values() if item["kind"] in ("Role", "ClusterRole")]
    return {
        (role["metadata"].get("namespace"), resource, *rule["verbs"])
        for role in roles
        for rule in role["rules"]
        for resource in rule["resources"]
    }


class Discovery(unittest.TestCase):
    def test_account_may_only_list_the_chosen_kinds_and_namespaces(self):
        self.assertEqual(rbac_permissions(render_chart("")), set())
        self.assertEqual(
            rbac_permissions(render_with_discovery()),
            {(None, kind, "list") for kind in ("ingresses", "httproutes", "gateways", "services")},
        )
        objects = render_with_discovery("kinds: [Ingress], namespaces: [shop]")
        self.assertEqual(rbac_permissions(objects), {("shop", "ingresses", "list")})
        self.assertEqual(
            all_containers(objects[DISCOVERY_DEPLOYMENT])[0]["args"][4:],
            ["--kind=Ingress", "--namespace=shop"],
        )

    def test_template_is_mounted_verbatim_and_changes_restart_the_pod(self):
        first_objects = render_with_discovery("template: { name: '{{target.name}}-a' }")
        second_objects = render_with_discovery("template: 'name: \"{{target.name}}-b\"'")
        for objects, name in (
            (first_objects, "{{target.name}}-a"),
            (second_objects, "{{target.name}}-b"),
        ):
            self.assertEqual(
                yaml.safe_load(objects["ConfigMap/hv-discovery"]["data"]["template.yaml"]),
                {"name": name},
            )
            self.assertEqual(
                pod_spec(objects[DISCOVERY_DEPLOYMENT])["volumes"],
                [{"name": "template", "configMap": {"name": "hv-discovery"}}],
            )

        self.assertNotEqual(
            first_objects[DISCOVERY_DEPLOYMENT]["spec"]["template"],
            second_objects[DISCOVERY_DEPLOYMENT]["spec"]["template"],
        )

    def test_pod_can_use_an_external_control_plane(self):
        objects = render_with_discovery(
            "url: 'https://a.example'",
            "controlPlane: { enabled: false }\nauthorities: { secret: ca }",
            fingerprint="",
        )
        expected = {
            "HYPERVERGE_URL": "https://a.example",
            "HYPERVERGE_TOKEN": {"secretKeyRef": {"name": "api", "key": "token"}},
            "HYPERVERGE_CA_FILE": "/etc/hyperverge-authorities/ca.crt",
        }
        self.assertEqual(env_vars(all_containers(objects[DISCOVERY_DEPLOYMENT])[0]), expected)

    def test_token_only_crosses_listed_networks_without_tls(self):
        for fingerprint, control_plane, expected in (
            ("ab", "", "https://hv-control-plane."),
            ("", "publicUrl: 'https://a.example'", "https://a.example"),
            ("", "plainHttpNetworks: [10.1.0.0/16]", "http://hv-control-plane."),
        ):
            objects = render_with_discovery("", f"controlPlane: {{ {control_plane} }}", fingerprint)
            variables = env_vars(all_containers(objects[DISCOVERY_DEPLOYMENT])[0])
            self.assertTrue(variables["HYPERVERGE_URL"].startswith(expected), variables)
            self.assertEqual(variables.get("HYPERVERGE_FINGERPRINT", ""), fingerprint)

    def test_restricted_ingress_still_allows_discovery(self):
        objects = render_with_discovery(
            values=f"networkPolicy: {{ controlPlane: {{ httpFrom: {ip_block_yaml(1)} }} }}"
        )
        self.assertEqual(
            allowed_peers(objects, "control-plane", "ingress")["TCP http"],
            {1, "agent", "discovery"},
        )
        self.assertEqual(allowed_peers(objects, "discovery", "ingress"), {})
