"""Renders the chart for the tests. scripts/campaigns/kubernetes runs them."""

import os
import re
import subprocess
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[3]
CHART = ROOT / "deploy/helm/hyperverge"
PLANE = "StatefulSet/hv-control-plane"


def helm_template(values, chart=CHART):
    command = [
        os.environ.get("HELM", "helm"),
        "template",
        "hv",
        chart,
        "--kube-version",
        "1.35",
        "--values",
        "-",
    ]
    return subprocess.run(command, input=values, text=True, capture_output=True, check=False)


def render(values, chart=CHART):
    """The objects by `Kind/name`."""
    done = helm_template(values, chart)
    assert done.returncode == 0, f"{values}\n{done.stderr}"
    return {
        f"{item['kind']}/{item['metadata']['name']}": item
        for item in yaml.safe_load_all(done.stdout)
        if item
    }


def pod(workload):
    return workload["spec"]["template"]["spec"]


def containers(workload):
    return pod(workload).get("initContainers", []) + pod(workload)["containers"]


def env(container):
    variables = {
        entry["name"]: entry.get("valueFrom", entry.get("value")) for entry in container["env"]
    }
    assert len(variables) == len(container["env"]), (
        "Kubernetes can refuse a variable that is set twice"
    )
    return variables


def examples():
    """The values files in the manual."""
    pages = (ROOT / "docs/operations/kubernetes.md").read_text() + (CHART / "README.md").read_text()
    guide = (ROOT / "docs/guides/discovery.md").read_text()
    discovery = re.findall(r"```yaml\n(# values.yaml.*?)```", guide, re.DOTALL)
    return re.findall(r"```yaml\n(.*?)```", pages, re.DOTALL) + discovery
