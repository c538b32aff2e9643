"""Tests the chart's workloads and their pod specs."""

import unittest

from chart import (
    CONTROL_PLANE_STATEFUL_SET,
    all_containers,
    env_vars,
    pod_spec,
    read_documented_helm_values,
    render_chart,
)

EU_AGENT_STATEFUL_SET = "StatefulSet/hv-agent-eu"
US_AGENT_DEPLOYMENT = "Deployment/hv-agent-us"


def render_with_agents(values="", eu="", us=""):
    agents = (
        f"eu: {{ tokenSecret: eu, {eu} }}, us: {{ tokenSecret: us, ephemeral: true, replicas: 3, "
        f"{us} }}"
    )
    return render_chart(f"{values}\nagents: {{ {agents} }}")


class Pods(unittest.TestCase):
    def test_agents_install_without_a_control_plane(self):
        objects = render_with_agents(
            "controlPlane: { enabled: false, replicas: 2, ingress: { enabled: true } }"
        )
        self.assertEqual(
            objects.keys(),
            {
                EU_AGENT_STATEFUL_SET,
                US_AGENT_DEPLOYMENT,
                "PodDisruptionBudget/hv-agent-us",
                "NetworkPolicy/hv-agents",
            },
        )

    def test_ephemeral_agents_need_no_volume_and_start_before_others_stop(self):
        agents = render_with_agents()[US_AGENT_DEPLOYMENT]
        self.assertEqual(agents["spec"]["replicas"], 3)
        self.assertEqual(
            pod_spec(agents)["volumes"], [{"name": "state", "emptyDir": {"sizeLimit": "1Gi"}}]
        )
        self.assertEqual(
            agents["spec"]["strategy"]["rollingUpdate"], {"maxSurge": 1, "maxUnavailable": 0}
        )

        enrol_container, agent = all_containers(agents)
        self.assertEqual(
            env_vars(enrol_container)["TOKEN"], {"secretKeyRef": {"name": "us", "key": "token"}}
        )
        self.assertNotIn("TOKEN", env_vars(agent))
        self.assertEqual(agent["readinessProbe"]["httpGet"], {"path": "/ready", "port": "metrics"})
        self.assertEqual(env_vars(agent)["HYPERVERGE_SERVER__LISTEN"], "0.0.0.0:4001")

    def test_agents_scale_to_zero(self):
        self.assertEqual(
            render_with_agents(eu="replicas: 0")[EU_AGENT_STATEFUL_SET]["spec"]["replicas"], 0
        )

    def test_ephemeral_agents_leave_their_number_to_an_autoscaler(self):
        resources = render_with_agents(eu="ephemeral: true, replicas: null")
        deployment = resources[EU_AGENT_STATEFUL_SET.replace("StatefulSet", "Deployment")]
        self.assertNotIn("replicas", deployment["spec"])

    def test_agents_have_time_to_hand_over(self):
        objects = render_with_agents()
        for name in (EU_AGENT_STATEFUL_SET, US_AGENT_DEPLOYMENT):
            self.assertGreaterEqual(pod_spec(objects[name])["terminationGracePeriodSeconds"], 30)

    def test_canary_changes_only_its_own_agents(self):
        values = "image: { tag: new }\nagent: { imageTag: old }"
        objects_before = render_with_agents(values)
        objects_after = render_with_agents(values, eu="imageTag: new")
        self.assertEqual(
            [name for name in objects_before if objects_before[name] != objects_after[name]],
            [EU_AGENT_STATEFUL_SET],
        )
        for name, tag in (
            (CONTROL_PLANE_STATEFUL_SET, "new"),
            (EU_AGENT_STATEFUL_SET, "new"),
            (US_AGENT_DEPLOYMENT, "old"),
        ):
            self.assertEqual(
                {
                    container["image"].split(":")[1]
                    for container in all_containers(objects_after[name])
                },
                {tag},
            )

    def test_environment_reaches_enrolment_and_agent(self):
        values = "agent: { env: { A: 2097152, B: b, C: c }, envSecrets: [proxy] }"
        objects = render_with_agents(
            values, eu="env: { B: { secretKeyRef: { name: b, key: b } }, C: '' }"
        )
        secret = {"secretKeyRef": {"name": "b", "key": "b"}}
        for name, expected in (
            (EU_AGENT_STATEFUL_SET, ["2097152", secret, ""]),
            (US_AGENT_DEPLOYMENT, ["2097152", "b", "c"]),
        ):
            for container in all_containers(objects[name]):
                self.assertEqual([env_vars(container)[key] for key in "ABC"], expected)
                self.assertEqual(container["envFrom"], [{"secretRef": {"name": "proxy"}}])

    def test_control_plane_reads_existing_secrets(self):
        objects = render_chart(
            "controlPlane: { envSecrets: [sso], env: { A: { secretKeyRef: { name: a, key: b } } } }"
        )
        (container,) = all_containers(objects[CONTROL_PLANE_STATEFUL_SET])
        self.assertEqual(container["envFrom"], [{"secretRef": {"name": "sso"}}])
        self.assertEqual(env_vars(container)["A"], {"secretKeyRef": {"name": "a", "key": "b"}})

    def test_every_container_trusts_the_custom_ca(self):
        for kind, field in (("configMap", "name"), ("secret", "secretName")):
            objects = render_with_agents(f"authorities: {{ {kind}: company, key: root.pem }}")
            source = {field: "company", "items": [{"key": "root.pem", "path": "ca.crt"}]}
            for name in (CONTROL_PLANE_STATEFUL_SET, EU_AGENT_STATEFUL_SET, US_AGENT_DEPLOYMENT):
                self.assertIn(
                    {"name": "authorities", kind: source}, pod_spec(objects[name])["volumes"]
                )
                for container in all_containers(objects[name]):
                    mounts = {
                        mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]
                    }
                    self.assertEqual(
                        env_vars(container)["HYPERVERGE_TLS__CA_FILE"],
                        mounts["authorities"] + "/ca.crt",
                    )

    def test_tolerations_have_defaults_that_an_agent_can_clear(self):
        values = "controlPlane: { tolerations: [{ key: a }] }\nagent: { tolerations: [{ key: b }] }"
        objects = render_with_agents(values, eu="tolerations: []")
        tolerations = [
            pod_spec(objects[name]).get("tolerations")
            for name in (CONTROL_PLANE_STATEFUL_SET, US_AGENT_DEPLOYMENT, EU_AGENT_STATEFUL_SET)
        ]
        self.assertEqual(tolerations, [[{"key": "a"}], [{"key": "b"}], None])

    def test_replicas_prefer_different_nodes(self):
        objects = render_with_agents()
        for name in (CONTROL_PLANE_STATEFUL_SET, US_AGENT_DEPLOYMENT):
            anti_affinity = pod_spec(objects[name])["affinity"]["podAntiAffinity"]
            (rule,) = anti_affinity["preferredDuringSchedulingIgnoredDuringExecution"]
            self.assertEqual(
                rule["podAffinityTerm"]["labelSelector"], objects[name]["spec"]["selector"]
            )

    def test_anti_affinity_is_required_removed_or_replaced(self):
        custom_affinity = (
            "controlPlane: { affinity: { podAntiAffinity: "
            "{ requiredDuringSchedulingIgnoredDuringExecution: [] } } }"
        )
        objects = render_with_agents(
            custom_affinity, eu="antiAffinity: none", us="antiAffinity: required"
        )
        self.assertNotIn("affinity", pod_spec(objects[EU_AGENT_STATEFUL_SET]))
        self.assertEqual(
            list(
                pod_spec(objects[CONTROL_PLANE_STATEFUL_SET])["affinity"][
                    "podAntiAffinity"
                ].values()
            ),
            [[]],
        )
        anti_affinity = pod_spec(objects[US_AGENT_DEPLOYMENT])["affinity"]["podAntiAffinity"]
        (term,) = anti_affinity["requiredDuringSchedulingIgnoredDuringExecution"]
        self.assertEqual(term["topologyKey"], "kubernetes.io/hostname")
        self.assertEqual(
            objects[US_AGENT_DEPLOYMENT]["spec"]["strategy"]["rollingUpdate"]["maxUnavailable"], 1
        )

    def test_documented_examples_render(self):
        self.assertTrue(read_documented_helm_values())
        for values in read_documented_helm_values():
            render_chart(values)
