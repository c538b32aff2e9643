"""Which workloads the chart creates, and what their pods get."""

import unittest

from chart import PLANE, containers, env, examples, pod, render

EU, US = "StatefulSet/hv-agent-eu", "Deployment/hv-agent-us"


def with_agents(values="", eu="", us=""):
    agents = f"eu: {{ tokenSecret: eu, {eu} }}, us: {{ tokenSecret: us, ephemeral: true, replicas: 3, {us} }}"
    return render(f"{values}\nagents: {{ {agents} }}")


class Pods(unittest.TestCase):
    def test_agents_install_alone(self):
        objects = with_agents(
            "controlPlane: { enabled: false, replicas: 2, ingress: { enabled: true } }"
        )
        self.assertEqual(
            objects.keys(), {EU, US, "PodDisruptionBudget/hv-agent-us", "NetworkPolicy/hv-agents"}
        )

    def test_ephemeral_agents_need_no_volume_and_start_before_others_stop(self):
        agents = with_agents()[US]
        self.assertEqual(agents["spec"]["replicas"], 3)
        self.assertEqual(
            pod(agents)["volumes"], [{"name": "state", "emptyDir": {"sizeLimit": "1Gi"}}]
        )
        self.assertEqual(
            agents["spec"]["strategy"]["rollingUpdate"], {"maxSurge": 1, "maxUnavailable": 0}
        )
        enroll, agent = containers(agents)
        self.assertEqual(env(enroll)["TOKEN"], {"secretKeyRef": {"name": "us", "key": "token"}})
        self.assertNotIn("TOKEN", env(agent))
        self.assertEqual(agent["readinessProbe"]["httpGet"], {"path": "/ready", "port": "metrics"})
        self.assertEqual(env(agent)["HYPERVERGE_SERVER__LISTEN"], "0.0.0.0:4001")

    def test_agents_scale_to_zero(self):
        self.assertEqual(with_agents(eu="replicas: 0")[EU]["spec"]["replicas"], 0)

    def test_agents_have_time_to_hand_over(self):
        objects = with_agents()
        for name in (EU, US):
            self.assertGreaterEqual(pod(objects[name])["terminationGracePeriodSeconds"], 30)

    def test_canary_changes_only_its_own_agents(self):
        values = "image: { tag: new }\nagent: { imageTag: old }"
        before, after = with_agents(values), with_agents(values, eu="imageTag: new")
        self.assertEqual([name for name in before if before[name] != after[name]], [EU])
        for name, tag in ((PLANE, "new"), (EU, "new"), (US, "old")):
            self.assertEqual(
                {container["image"].split(":")[1] for container in containers(after[name])}, {tag}
            )

    def test_environment_reaches_enrolment_and_agent(self):
        values = "agent: { env: { A: 2097152, B: b, C: c }, envSecrets: [proxy] }"
        objects = with_agents(values, eu="env: { B: { secretKeyRef: { name: b, key: b } }, C: '' }")
        secret = {"secretKeyRef": {"name": "b", "key": "b"}}
        for name, expected in ((EU, ["2097152", secret, ""]), (US, ["2097152", "b", "c"])):
            for container in containers(objects[name]):
                self.assertEqual([env(container)[key] for key in "ABC"], expected)
                self.assertEqual(container["envFrom"], [{"secretRef": {"name": "proxy"}}])

    def test_control_plane_reads_existing_secrets(self):
        objects = render(
            "controlPlane: { envSecrets: [sso], env: { A: { secretKeyRef: { name: a, key: b } } } }"
        )
        (container,) = containers(objects[PLANE])
        self.assertEqual(container["envFrom"], [{"secretRef": {"name": "sso"}}])
        self.assertEqual(env(container)["A"], {"secretKeyRef": {"name": "a", "key": "b"}})

    def test_every_container_trusts_the_authorities(self):
        for kind, field in (("configMap", "name"), ("secret", "secretName")):
            objects = with_agents(f"authorities: {{ {kind}: company, key: root.pem }}")
            source = {field: "company", "items": [{"key": "root.pem", "path": "ca.crt"}]}
            for name in (PLANE, EU, US):
                self.assertIn({"name": "authorities", kind: source}, pod(objects[name])["volumes"])
                for container in containers(objects[name]):
                    mounts = {
                        mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]
                    }
                    self.assertEqual(
                        env(container)["HYPERVERGE_TLS__CA_FILE"], mounts["authorities"] + "/ca.crt"
                    )

    def test_tolerations_have_defaults_that_an_agent_can_clear(self):
        values = "controlPlane: { tolerations: [{ key: a }] }\nagent: { tolerations: [{ key: b }] }"
        objects = with_agents(values, eu="tolerations: []")
        found = [pod(objects[name]).get("tolerations") for name in (PLANE, US, EU)]
        self.assertEqual(found, [[{"key": "a"}], [{"key": "b"}], None])

    def test_replicas_prefer_different_nodes(self):
        objects = with_agents()
        for name in (PLANE, US):
            (rule,) = pod(objects[name])["affinity"]["podAntiAffinity"][
                "preferredDuringSchedulingIgnoredDuringExecution"
            ]
            self.assertEqual(
                rule["podAffinityTerm"]["labelSelector"], objects[name]["spec"]["selector"]
            )

    def test_anti_affinity_is_required_removed_or_replaced(self):
        own = "controlPlane: { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [] } } }"
        objects = with_agents(own, eu="antiAffinity: none", us="antiAffinity: required")
        self.assertNotIn("affinity", pod(objects[EU]))
        self.assertEqual(list(pod(objects[PLANE])["affinity"]["podAntiAffinity"].values()), [[]])
        (term,) = pod(objects[US])["affinity"]["podAntiAffinity"][
            "requiredDuringSchedulingIgnoredDuringExecution"
        ]
        self.assertEqual(term["topologyKey"], "kubernetes.io/hostname")
        self.assertEqual(objects[US]["spec"]["strategy"]["rollingUpdate"]["maxUnavailable"], 1)

    def test_examples_of_the_manual_render(self):
        self.assertTrue(examples())
        for values in examples():
            render(values)
