"""Renders the Helm chart for tests. scripts/campaigns/kubernetes runs those tests."""

import os
import re
import subprocess
from pathlib import Path

import yaml

REPOSITORY_ROOT = Path(__file__).resolve().parents[3]
CHART_DIR = REPOSITORY_ROOT / "deploy/helm/hyperverge"
CONTROL_PLANE_STATEFUL_SET = "StatefulSet/hv-control-plane"


def run_helm_template(values, chart=CHART_DIR, options=()):
    command = [
        os.environ.get("HELM", "helm"),
        "template",
        "hv",
        chart,
        "--kube-version",
        "1.35",
        "--values",
        "-",
        *options,
    ]
    return subprocess.run(command, input=values, text=True, capture_output=True, check=False)


def render_chart(values, chart=CHART_DIR, options=()):
    """Renders the chart, and returns the Kubernetes objects keyed by `Kind/name`."""
    result = run_helm_template(values, chart, options)
    assert result.returncode == 0, f"{values}\n{result.stderr}"
    return {
        f"{item['kind']}/{item['metadata']['name']}": item
        for item in yaml.safe_load_all(result.stdout)
        if item
    }


def pod_spec(workload):
    return workload["spec"]["template"]["spec"]


def all_containers(workload):
    return pod_spec(workload).get("initContainers", []) + pod_spec(workload)["containers"]


def env_vars(container):
    variables = {
        entry["name"]: entry.get("valueFrom", entry.get("value")) for entry in container["env"]
    }
    assert len(variables) == len(container["env"]), (
        "Kubernetes can refuse a variable that is set twice"
    )
    return variables


def read_documented_helm_values():
    """Returns every example values file in the documentation."""
    docs_text = (REPOSITORY_ROOT / "docs/operations/kubernetes.md").read_text() + (
        CHART_DIR / "README.md"
    ).read_text()
    guide = (REPOSITORY_ROOT / "docs/guides/discovery.md").read_text()
    discovery_examples = re.findall(r"```yaml\n(# values.yaml.*?)```", guide, re.DOTALL)
    return re.findall(r"```yaml\n(.*?)```", docs_text, re.DOTALL) + discovery_examples
