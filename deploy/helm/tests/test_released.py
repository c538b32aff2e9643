"""Checks that values from released charts still work, and that their workloads can be upgraded."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from chart import CHART, ROOT, containers, env_vars, pod_spec, render

RELEASES = (ROOT / "testing/scenarios/released/releases.txt").read_text().splitlines()
# The first release has no Helm chart.
RELEASE_COMMITS = [line.split()[1] for line in RELEASES if line.split()[0] not in ("#", "1")]
AGENT_VALUES = "agents: { eu: { tokenSecret: eu, allow: [10.0.0.0/8], nodeSelector: { zone: a } } }"
RELEASED_VALUES = (
    "",
    AGENT_VALUES,
    (
        "agents: []\ncontrolPlane: { env: [], link: { annotations: [] } }\n"
        "networkPolicy: { enabled: 'true' }"
    ),
    "agents:\nglobal: { region: eu }\nenabled: true\nx-anchors: [a]",
    (
        "image: { tag: 123, registry: null, pullSecrets: [pull] }\n"
        "agents: { '1': { tokenSecret: a, allow: 10.0.0.0/8 } }"
    ),
    (
        "controlPlane: { replicas: '1', trustedProxies: 10.0.0.0/8, resources: null, env: { A: "
        "2097152, B: true, C: c } }"
    ),
    (
        "controlPlane: { replicas: 0, env: null, storage: { size: 1Gi, className: fast } }\n"
        "networkPolicy: { enabled: false }"
    ),
    """
controlPlane:
  publicUrl: https://a.example.com
  advertise: [a.example.com:4433]
  replicas: 2
  database: { secret: database }
  keys: { secret: keys }
  mail: { secret: mail, from: a@example.com }
  link: { serviceType: NodePort, annotations: { a: b } }
  ingress: { enabled: true, className: nginx, host: b.example.com, tlsSecret: tls, annotations: null }
agent: { storage: { size: 2Gi, className: fast }, resources: { limits: { cpu: 1 } } }
agents: { eu: { tokenSecret: eu, allow: null, nodeSelector: null } }
""",
)


def stable_fields(item):
    """Returns the parts of a Kubernetes object that an upgrade must not change."""
    if item["kind"] != "StatefulSet":
        return item["spec"] if item["kind"] in ("Service", "PodDisruptionBudget") else None
    main = containers(item)[-1]
    spec = {key: value for key, value in item["spec"].items() if key != "template"}
    placement = [pod_spec(item).get(key) for key in ("nodeSelector", "imagePullSecrets", "volumes")]
    # This variable was added deliberately, to stop the ingress from exposing /metrics.
    variables = {
        name: value
        for name, value in env_vars(main).items()
        if name != "HYPERVERGE_SERVER__PROXIED_METRICS"
    }
    return (
        spec,
        placement,
        variables,
        main["image"].rsplit(":")[0],
        main["resources"],
        main.get("ports"),
    )


class Released(unittest.TestCase):
    def released_charts(self):
        for commit in RELEASE_COMMITS:
            directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
            archive = subprocess.check_output(["git", "archive", commit, "deploy/helm"], cwd=ROOT)
            subprocess.run(
                ["tar", "--extract", "--directory", directory], input=archive, check=True
            )
            yield commit, directory / "deploy/helm/hyperverge"

    def assert_upgrades(self, values, released_chart, chart):
        old_objects = render(values, released_chart)
        new_objects = render(values, chart)
        self.assertLessEqual(new_objects.keys() - old_objects.keys(), {"Service/hv-nowhere"})
        for name, item in old_objects.items():
            self.assertEqual(
                stable_fields(item), stable_fields(new_objects[name]), f"{name} with {values}"
            )

    def test_released_values_render_the_same_workloads(self):
        for commit, released_chart in self.released_charts():
            with self.subTest(commit):
                for values in RELEASED_VALUES:
                    self.assert_upgrades(values, released_chart, CHART)

    def test_reuse_values_works_without_the_new_defaults(self):
        for commit, released_chart in self.released_charts():
            with self.subTest(commit):
                chart = shutil.copytree(CHART, released_chart.parent / "reused")
                shutil.copy(released_chart / "values.yaml", chart)
                self.assert_upgrades(AGENT_VALUES, released_chart, chart)
