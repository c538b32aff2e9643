"""What the ingress publishes, and what the network policies allow."""

import unittest

from chart import containers, env, render

AGENT = "agents: { eu: { tokenSecret: eu } }\n"


def network(number):
    return f"[{{ ipBlock: {{ cidr: 10.{number}.0.0/16 }} }}]"


def allowed(objects, name, direction):
    """The peers for each port of a policy, or None if the policy does not limit this direction."""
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
    """The number that `network` got, or the component of the chart."""
    if "ipBlock" in peer:
        return int(peer["ipBlock"]["cidr"].split(".")[1])
    return peer["podSelector"]["matchLabels"]["app.kubernetes.io/component"]


class Network(unittest.TestCase):
    def test_metrics_are_hidden_from_routes_outside_the_chart(self):
        for values, expected in (
            ("", "false"),
            ("controlPlane: { ingress: { metrics: true } }", None),
        ):
            variables = env(containers(render(values)["StatefulSet/hv-control-plane"])[0])
            self.assertEqual(variables.get("HYPERVERGE_SERVER__PROXIED_METRICS"), expected)

    def test_http_route_has_no_backend_for_metrics(self):
        objects = render(
            "controlPlane: { publicUrl: 'https://a.example', httpRoute: { enabled: true, parentRefs: [{ name: a }] } }"
        )
        route = objects["HTTPRoute/hv-control-plane"]["spec"]
        backends = {
            rule["matches"][0]["path"]["value"]: rule.get("backendRefs") for rule in route["rules"]
        }
        self.assertEqual(
            backends, {"/metrics": None, "/": [{"name": "hv-control-plane", "port": 4000}]}
        )
        self.assertEqual(route["hostnames"], ["a.example"])

    def test_env_replaces_the_listen_address(self):
        objects = render("controlPlane: { env: { HYPERVERGE_SERVER__LISTEN: '[::]:4000' } }")
        self.assertEqual(
            env(containers(objects["StatefulSet/hv-control-plane"])[0])[
                "HYPERVERGE_SERVER__LISTEN"
            ],
            "[::]:4000",
        )

    def test_container_port_follows_the_listen_address(self):
        objects = render("controlPlane: { env: { HYPERVERGE_SERVER__LISTEN: '0.0.0.0:8080' } }")
        self.assertEqual(
            containers(objects["StatefulSet/hv-control-plane"])[0]["ports"][0]["containerPort"],
            8080,
        )

    def test_routes_claim_only_the_path_in_the_public_url(self):
        routes = (
            "ingress: { enabled: true }, httpRoute: { enabled: true, parentRefs: [{ name: a }] }"
        )
        objects = render(f"controlPlane: {{ publicUrl: 'https://a.example/mon/', {routes} }}")
        paths = objects["Ingress/hv-control-plane"]["spec"]["rules"][0]["http"]["paths"]
        self.assertEqual([path["path"] for path in paths], ["/mon/metrics", "/mon"])
        rules = objects["HTTPRoute/hv-control-plane"]["spec"]["rules"]
        self.assertEqual(
            [rule["matches"][0]["path"]["value"] for rule in rules], ["/mon/metrics", "/mon"]
        )

    def test_assigned_groups_may_ping(self):
        for fixed, groups in (("true", "65532 65532"), ("false", "0 2147483647")):
            agent = render(f"{AGENT}fixedIds: {fixed}")["StatefulSet/hv-agent-eu"]
            self.assertEqual(
                agent["spec"]["template"]["spec"]["securityContext"]["sysctls"][0]["value"], groups
            )

    def test_ingress_leads_metrics_to_no_pod(self):
        for metrics, hidden in (("false", {"/metrics": "hv-nowhere"}), ("true", {})):
            objects = render(
                AGENT
                + f"controlPlane: {{ ingress: {{ enabled: true, host: a.example, metrics: {metrics} }} }}"
            )
            paths = objects["Ingress/hv-control-plane"]["spec"]["rules"][0]["http"]["paths"]
            self.assertEqual({path["pathType"] for path in paths}, {"Prefix"})
            services = {path["path"]: path["backend"]["service"]["name"] for path in paths}
            self.assertEqual(services, {"/": "hv-control-plane", **hidden})
            pods = [
                item["spec"]["template"] for item in objects.values() if "template" in item["spec"]
            ]
            for service in hidden.values():
                selector = objects[f"Service/{service}"]["spec"]["selector"].items()
                self.assertFalse(
                    [pod for pod in pods if selector <= pod["metadata"]["labels"].items()]
                )

    def test_defaults_open_the_control_plane_and_close_agents(self):
        objects = render(AGENT)
        self.assertEqual(
            allowed(objects, "control-plane", "ingress"), {"TCP http": {"all"}, "UDP link": {"all"}}
        )
        self.assertEqual(allowed(objects, "agents", "ingress"), {})
        self.assertIsNone(allowed(objects, "control-plane", "egress"))
        self.assertIsNone(allowed(objects, "agents", "egress"))

    def test_limited_sources_include_agents_and_prometheus(self):
        limits = f"controlPlane: {{ httpFrom: {network(1)}, linkFrom: {network(2)} }}"
        objects = render(AGENT + f"networkPolicy: {{ prometheusFrom: {network(3)}, {limits} }}")
        self.assertEqual(
            allowed(objects, "control-plane", "ingress"),
            {"TCP http": {1, 3, "agent"}, "UDP link": {2, "agent"}},
        )
        self.assertEqual(allowed(objects, "agents", "ingress"), {"TCP 4001": {3}})
        agent = containers(objects["StatefulSet/hv-agent-eu"])[-1]
        self.assertEqual(env(agent)["HYPERVERGE_SERVER__LISTEN"], "0.0.0.0:4001")
        self.assertEqual(agent["ports"], [{"name": "metrics", "containerPort": 4001}])

    def test_limited_egress_keeps_dns_and_the_link(self):
        egress = f"egress: [{{ to: {network(1)} }}]"
        objects = render(
            f"networkPolicy: {{ dnsTo: {network(2)}, controlPlane: {{ {egress} }}, agents: {{ {egress} }} }}"
        )
        common = {"TCP all": {1}, "UDP 53": {2}, "TCP 53": {2}}
        self.assertEqual(allowed(objects, "control-plane", "egress"), common)
        link = {"UDP 4433": {"control-plane"}, "TCP 4000": {"control-plane"}}
        self.assertEqual(allowed(objects, "agents", "egress"), common | link)

    def test_agents_alone_reach_quic_and_websocket_or_their_proxy(self):
        for ports, link in (
            ("[]", {"UDP 4433": {2}, "TCP 443": {2}}),
            ("[{ port: 3128 }]", {"TCP 3128": {2}}),
        ):
            agents = f"egress: [{{ to: {network(1)} }}], linkTo: {network(2)}, linkPorts: {ports}"
            objects = render(
                f"controlPlane: {{ enabled: false }}\nnetworkPolicy: {{ agents: {{ {agents} }} }}"
            )
            self.assertEqual(
                allowed(objects, "agents", "egress"),
                {"TCP all": {1}, "UDP 53": {"all"}, "TCP 53": {"all"}} | link,
            )
