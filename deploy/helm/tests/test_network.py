"""Tests for the Helm chart's ingress paths and network policies."""

import unittest

from chart import all_containers, env_vars, render_chart

AGENT_HELM_VALUES = "agents: { eu: { tokenSecret: eu } }\n"


def ip_block_yaml(number):
    return f"[{{ ipBlock: {{ cidr: 10.{number}.0.0/16 }} }}]"


def allowed_peers(objects, name, direction):
    """Maps each port to its allowed peers. Returns None if this direction is unrestricted."""
    spec = objects[f"NetworkPolicy/hv-{name}"]["spec"]
    if direction.title() not in spec["policyTypes"]:
        return None
    ports = {}
    for rule in spec.get(direction, []):
        peers = {peer_name(peer) for peer in rule.get("from", rule.get("to", []))} or {"all"}
        for port in rule.get("ports", [{"port": "all"}]):
            ports.setdefault(f"{port.get('protocol', 'TCP')} {port['port']}", set()).update(peers)
    return ports


def peer_name(peer):
    """Returns a short name for a NetworkPolicy peer.

    An IP block is named by the second number of its address. A pod is named by its component label.
    """
    if "ipBlock" in peer:
        return int(peer["ipBlock"]["cidr"].split(".")[1])
    return peer["podSelector"]["matchLabels"]["app.kubernetes.io/component"]


class Network(unittest.TestCase):
    def test_metrics_are_hidden_from_routes_outside_the_chart(self):
        for values, expected in (
            ("", "false"),
            ("controlPlane: { ingress: { metrics: true } }", None),
        ):
            variables = env_vars(
                all_containers(render_chart(values)["StatefulSet/hv-control-plane"])[0]
            )
            self.assertEqual(variables.get("HYPERVERGE_SERVER__PROXIED_METRICS"), expected)

    def test_only_listed_networks_are_exempt_from_tokens_and_https(self) -> None:
        discovery = "discovery: { enabled: true, source: eu, tokenSecret: api, fingerprint: ab }"
        for values, name, expected in (
            ("", "METRICS", ""),
            ("", "PLAIN_HTTP", ""),
            ("controlPlane: { metricsNetworks: [10.1.0.0/16] }", "METRICS", "10.1.0.0/16"),
            ("controlPlane: { plainHttpNetworks: [10.1.0.0/16] }", "PLAIN_HTTP", "10.1.0.0/16"),
            (discovery, "PLAIN_HTTP", ""),
        ):
            container = all_containers(render_chart(values)["StatefulSet/hv-control-plane"])[0]
            networks = env_vars(container).get(f"HYPERVERGE_SERVER__{name}_NETWORKS", "")
            self.assertEqual(networks.split(",")[0], expected, values)

    def test_http_route_has_no_backend_for_metrics(self):
        objects = render_chart(
            "controlPlane: { publicUrl: 'https://a.example', httpRoute: { enabled: true, "
            "parentRefs: [{ name: a }] } }"
        )
        route = objects["HTTPRoute/hv-control-plane"]["spec"]
        backends = {
            rule["matches"][0]["path"]["value"]: rule.get("backendRefs") for rule in route["rules"]
        }
        self.assertEqual(
            backends, {"/metrics": None, "/": [{"name": "hv-control-plane", "port": 4000}]}
        )
        self.assertEqual(route["hostnames"], ["a.example"])

    def test_route_has_a_timeout_unless_the_gateway_rejects_it(self):
        gke_options = ["--api-versions", "networking.gke.io/v1/GCPBackendPolicy"]
        for timeout, options, expected in (
            ("null", [], {"request": "15m"}),
            ("gateway", [], None),
            ("''", gke_options, None),
            ("1m30s", gke_options, {"request": "1m30s"}),
        ):
            route = f"{{ enabled: true, parentRefs: [{{ name: a }}], timeout: {timeout} }}"
            values = f"controlPlane: {{ publicUrl: 'https://a.example', httpRoute: {route} }}"
            objects = render_chart(values, options=options)
            rules = objects["HTTPRoute/hv-control-plane"]["spec"]["rules"]
            self.assertEqual(rules[-1].get("timeouts"), expected, timeout)

    def test_env_replaces_the_listen_address(self):
        objects = render_chart("controlPlane: { env: { HYPERVERGE_SERVER__LISTEN: '[::]:4000' } }")
        variables = env_vars(all_containers(objects["StatefulSet/hv-control-plane"])[0])
        self.assertEqual(
            variables["HYPERVERGE_SERVER__LISTEN"],
            "[::]:4000",
        )

    def test_container_port_follows_the_listen_address(self):
        objects = render_chart(
            "controlPlane: { env: { HYPERVERGE_SERVER__LISTEN: '0.0.0.0:8080' } }"
        )
        self.assertEqual(
            all_containers(objects["StatefulSet/hv-control-plane"])[0]["ports"][0]["containerPort"],
            8080,
        )

    def test_routes_claim_only_the_path_in_the_public_url(self):
        routing_values = (
            "ingress: { enabled: true }, httpRoute: { enabled: true, parentRefs: [{ name: a }] }"
        )
        objects = render_chart(
            f"controlPlane: {{ publicUrl: 'https://a.example/mon/', {routing_values} }}"
        )
        paths = objects["Ingress/hv-control-plane"]["spec"]["rules"][0]["http"]["paths"]
        self.assertEqual([path["path"] for path in paths], ["/mon/metrics", "/mon"])
        rules = objects["HTTPRoute/hv-control-plane"]["spec"]["rules"]
        self.assertEqual(
            [rule["matches"][0]["path"]["value"] for rule in rules], ["/mon/metrics", "/mon"]
        )

    def test_ping_group_range_covers_the_agent_group(self):
        for has_fixed_ids, group_range in (("true", "65532 65532"), ("false", "0 2147483647")):
            objects = render_chart(f"{AGENT_HELM_VALUES}fixedIds: {has_fixed_ids}")
            agent = objects["StatefulSet/hv-agent-eu"]
            self.assertEqual(
                agent["spec"]["template"]["spec"]["securityContext"]["sysctls"][0]["value"],
                group_range,
            )

    def test_ingress_routes_metrics_to_an_empty_service(self):
        for metrics, hidden_paths in (("false", {"/metrics": "hv-nowhere"}), ("true", {})):
            objects = render_chart(
                AGENT_HELM_VALUES
                + f"controlPlane: {{ ingress: {{ enabled: true, host: a.example, metrics: "
                f"{metrics} }} }}"
            )
            paths = objects["Ingress/hv-control-plane"]["spec"]["rules"][0]["http"]["paths"]
            self.assertEqual({path["pathType"] for path in paths}, {"Prefix"})

            services = {path["path"]: path["backend"]["service"]["name"] for path in paths}
            self.assertEqual(services, {"/": "hv-control-plane", **hidden_paths})
            pods = [
                item["spec"]["template"] for item in objects.values() if "template" in item["spec"]
            ]
            for service in hidden_paths.values():
                selector = objects[f"Service/{service}"]["spec"]["selector"].items()
                self.assertFalse(
                    [pod for pod in pods if selector <= pod["metadata"]["labels"].items()]
                )

    def test_default_policy_allows_ingress_only_to_the_control_plane(self):
        objects = render_chart(AGENT_HELM_VALUES)
        self.assertEqual(
            allowed_peers(objects, "control-plane", "ingress"),
            {"TCP http": {"all"}, "UDP link": {"all"}},
        )
        self.assertEqual(allowed_peers(objects, "agents", "ingress"), {})
        self.assertIsNone(allowed_peers(objects, "control-plane", "egress"))
        self.assertIsNone(allowed_peers(objects, "agents", "egress"))

    def test_restricted_ingress_still_allows_agents_and_prometheus(self):
        source_restrictions = (
            f"controlPlane: {{ httpFrom: {ip_block_yaml(1)}, linkFrom: {ip_block_yaml(2)} }}"
        )
        objects = render_chart(
            AGENT_HELM_VALUES
            + f"networkPolicy: {{ prometheusFrom: {ip_block_yaml(3)}, {source_restrictions} }}"
        )
        self.assertEqual(
            allowed_peers(objects, "control-plane", "ingress"),
            {"TCP http": {1, 3, "agent"}, "UDP link": {2, "agent"}},
        )
        self.assertEqual(allowed_peers(objects, "agents", "ingress"), {"TCP 4001": {3}})
        agent = all_containers(objects["StatefulSet/hv-agent-eu"])[-1]
        self.assertEqual(env_vars(agent)["HYPERVERGE_SERVER__LISTEN"], "0.0.0.0:4001")
        self.assertEqual(agent["ports"], [{"name": "metrics", "containerPort": 4001}])

    def test_restricted_egress_still_allows_dns_and_the_agent_link(self):
        egress = f"egress: [{{ to: {ip_block_yaml(1)} }}]"
        objects = render_chart(
            f"networkPolicy: {{ dnsTo: {ip_block_yaml(2)}, controlPlane: {{ {egress} }}, agents: "
            f"{{ {egress} }} }}"
        )
        common_egress = {"TCP all": {1}, "UDP 53": {2}, "TCP 53": {2}}
        self.assertEqual(allowed_peers(objects, "control-plane", "egress"), common_egress)
        control_plane_egress = {"UDP 4433": {"control-plane"}, "TCP 4000": {"control-plane"}}
        self.assertEqual(
            allowed_peers(objects, "agents", "egress"), common_egress | control_plane_egress
        )

    def test_standalone_agents_may_reach_link_or_proxy_ports(self):
        for ports, link_egress in (
            ("[]", {"UDP 4433": {2}, "TCP 443": {2}}),
            ("[{ port: 3128 }]", {"TCP 3128": {2}}),
        ):
            egress = f"egress: [{{ to: {ip_block_yaml(1)} }}]"
            agents = f"{egress}, linkTo: {ip_block_yaml(2)}, linkPorts: {ports}"
            objects = render_chart(
                f"controlPlane: {{ enabled: false }}\nnetworkPolicy: {{ agents: {{ {agents} }} }}"
            )
            self.assertEqual(
                allowed_peers(objects, "agents", "egress"),
                {"TCP all": {1}, "UDP 53": {"all"}, "TCP 53": {"all"}} | link_egress,
            )
