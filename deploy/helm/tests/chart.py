"""Renders the chart for the tests. scripts/campaigns/kubernetes runs them."""

import os
import re
import subprocess
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[3]
CHART = ROOT / "deploy/helm/hyperverge"
CONTROL_PLANE = "StatefulSet/hv-control-plane"


def helm_template(values, chart=CHART, options=()):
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


def render(values, chart=CHART, options=()):
    """Renders the chart, and returns the Kubernetes objects keyed by `Kind/name`."""
    result = helm_template(values, chart, options)
    assert result.returncode == 0, f"{values}\n{result.stderr}"
    return {
        f"{item['kind']}/{item['metadata']['name']}": item
        for item in yaml.safe_load_all(result.stdout)
        if item
    }


def pod_spec(workload):
    return workload["spec"]["template"]["spec"]


def containers(workload):
    return pod_spec(workload).get("initContainers", []) + pod_spec(workload)["containers"]


def env_vars(container):
    variables = {
        entry["name"]: entry.get("valueFrom", entry.get("value")) for entry in container["env"]
    }
    assert len(variables) == len(container["env"]), (
        "Kubernetes can refuse a variable that is set twice"
    )
    return variables


def documented_values():
    """Returns every example values file in the documentation."""
    docs_text = (ROOT / "docs/operations/kubernetes.md").read_text() + (
        CHART / "README.md"
    ).read_text()
    guide = (ROOT / "docs/guides/discovery.md").read_text()
    discovery_examples = re.findall(r"```yaml\n(# values.yaml.*?)```", guide, re.DOTALL)
    return re.findall(r"```yaml\n(.*?)```", docs_text, re.DOTALL) + discovery_examples
