"""Tests for upgrading from the latest release of the Helm chart. Its values files must still work."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from chart import CHART_DIR, REPOSITORY_ROOT, all_containers, env_vars, pod_spec, render_chart

RELEASE_LIST_LINES = (
    (REPOSITORY_ROOT / "testing/scenarios/released/releases.txt").read_text().splitlines()
)
RELEASE_COMMIT = RELEASE_LIST_LINES[-1].split()[1]
AGENT_HELM_VALUES = (
    "agents: { eu: { tokenSecret: eu, allow: [10.0.0.0/8], nodeSelector: { zone: a } } }"
)
RELEASED_HELM_VALUES = (
    "",
    AGENT_HELM_VALUES,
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


def fields_preserved_by_upgrade(item):
    if item["kind"] != "StatefulSet":
        return item["spec"] if item["kind"] in ("Service", "PodDisruptionBudget") else None
    main_container = all_containers(item)[-1]
    spec = {key: value for key, value in item["spec"].items() if key != "template"}
    placement = [pod_spec(item).get(key) for key in ("nodeSelector", "imagePullSecrets", "volumes")]
    return (
        spec,
        placement,
        env_vars(main_container),
        main_container["image"].rsplit(":")[0],
        main_container["resources"],
        main_container.get("ports"),
    )


class Released(unittest.TestCase):
    def setUp(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        archive = subprocess.check_output(
            ["git", "archive", RELEASE_COMMIT, "deploy/helm"], cwd=REPOSITORY_ROOT
        )
        subprocess.run(["tar", "--extract", "--directory", directory], input=archive, check=True)
        self.released_chart = directory / "deploy/helm/hyperverge"

    def assert_upgrades(self, values, chart):
        old_objects = render_chart(values, self.released_chart)
        new_objects = render_chart(values, chart)
        self.assertEqual(new_objects.keys(), old_objects.keys())
        for name, item in old_objects.items():
            self.assertEqual(
                fields_preserved_by_upgrade(item),
                fields_preserved_by_upgrade(new_objects[name]),
                f"{name} with {values}",
            )

    def test_released_values_render_the_same_workloads(self):
        for values in RELEASED_HELM_VALUES:
            self.assert_upgrades(values, CHART_DIR)

    def test_reuse_values_works_without_the_new_defaults(self):
        chart = shutil.copytree(CHART_DIR, self.released_chart.parent / "reused")
        shutil.copy(self.released_chart / "values.yaml", chart)
        self.assert_upgrades(AGENT_HELM_VALUES, chart)
