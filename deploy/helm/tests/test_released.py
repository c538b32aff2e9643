"""Values of the released chart still work, and Kubernetes can upgrade its workloads."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from chart import CHART, ROOT, containers, env, pod, render

# Version 0.2.0, the first with a chart.
RELEASE = "d621ca6"
AGENT = "agents: { eu: { tokenSecret: eu, allow: [10.0.0.0/8], nodeSelector: { zone: a } } }"
VALUES = (
    "",
    AGENT,
    "agents: []\ncontrolPlane: { env: [], link: { annotations: [] } }\nnetworkPolicy: { enabled: 'true' }",
    "agents:\nglobal: { region: eu }\nenabled: true\nx-anchors: [a]",
    "image: { tag: 123, registry: null, pullSecrets: [pull] }\nagents: { '1': { tokenSecret: a, allow: 10.0.0.0/8 } }",
    "controlPlane: { replicas: '1', trustedProxies: 10.0.0.0/8, resources: null, env: { A: 2097152, B: true, C: c } }",
    "controlPlane: { replicas: 0, env: null, storage: { size: 1Gi, className: fast } }\nnetworkPolicy: { enabled: false }",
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


def kept(item):
    """What an upgrade must not change."""
    if item["kind"] != "StatefulSet":
        return item["spec"] if item["kind"] in ("Service", "PodDisruptionBudget") else None
    main = containers(item)[-1]
    spec = {key: value for key, value in item["spec"].items() if key != "template"}
    placement = [pod(item).get(key) for key in ("nodeSelector", "imagePullSecrets", "volumes")]
    return spec, placement, env(main), main["image"].rsplit(":")[0], main["resources"], main.get("ports")


class Released(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        archive = subprocess.check_output(["git", "archive", RELEASE, "deploy/helm"], cwd=ROOT)
        subprocess.run(["tar", "--extract", "--directory", self.folder], input=archive, check=True)
        self.released = self.folder / "deploy/helm/hyperverge"

    def assert_upgrades(self, values, chart):
        old, new = render(values, self.released), render(values, chart)
        self.assertLessEqual(new.keys() - old.keys(), {"Service/hv-nowhere"})
        for name, item in old.items():
            self.assertEqual(kept(item), kept(new[name]), f"{name} with {values}")

    def test_released_values_render_the_same_workloads(self):
        for values in VALUES:
            self.assert_upgrades(values, CHART)

    def test_reuse_values_works_without_the_new_defaults(self):
        chart = shutil.copytree(CHART, self.folder / "reused")
        shutil.copy(self.released / "values.yaml", chart)
        self.assert_upgrades(AGENT, chart)
