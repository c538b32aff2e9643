"""Tests `hyperverge discover` against a real Kubernetes API server, with the chart's RBAC rules."""

import json
import subprocess
import time
from contextlib import closing
from pathlib import Path

from harness.clock import sleep, wait_for
from harness.limits import SETTLE_TIMEOUT

from .cluster import Cluster
from .discovery_runner import DiscoveryRunner, run_with_installation

CHART_DIR = Path(__file__).resolve().parents[3] / "deploy/helm/hyperverge"
MAX_DISCOVERY_SECONDS = 30.0
# By default, `discover` polls Kubernetes this often. The test creates each Ingress at a different
# point in the polling cycle.
DISCOVERY_INTERVAL_SECONDS = 10.0
TIMED_INGRESS_COUNT = 10
API_SERVER_RESTART_COUNT = 3
# With this many Ingresses, discovery must read several pages from Kubernetes. It must also split
# its changes across several requests to the control plane.
BULK_INGRESS_COUNT = 1_000
API_VERSIONS = {
    "Ingress": "networking.k8s.io/v1",
    "HTTPRoute": "gateway.networking.k8s.io/v1",
    "Service": "v1",
}
# Sets a fixed IP address, so that checks skip DNS and never leave this machine.
MONITOR_TEMPLATE = "network: { addresses: [127.0.0.1] }\n"
# A minimal definition of the HTTPRoute resource. The official definition isn't available as a
# package.
HTTP_ROUTE_CRD = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: httproutes.gateway.networking.k8s.io
  annotations: { api-approved.kubernetes.io: "unapproved, for a test" }
spec:
  group: gateway.networking.k8s.io
  scope: Namespaced
  names: { kind: HTTPRoute, plural: httproutes }
  versions:
    - { name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } } }
"""
VAULT_SIDECAR = {
    "name": "vault",
    "image": "vault",
    "volumeMounts": [{"name": "token", "mountPath": "/run/vault"}],
}
MANAGED_CLUSTER_HELM_VALUES = {
    "publicUrl": "https://a.example",
    "ingress": {"enabled": True},
    "serviceAccount": {
        "create": True,
        "mountToken": True,
        "annotations": {"eks.amazonaws.com/role-arn": "made-up"},
    },
    "extraVolumes": [{"name": "token", "emptyDir": {}}],
    "extraVolumeMounts": VAULT_SIDECAR["volumeMounts"],
    "extraInitContainers": [VAULT_SIDECAR | {"name": "login"}],
    "extraContainers": [VAULT_SIDECAR],
    "link": {
        "serviceType": "LoadBalancer",
        "sessionAffinity": "None",
        "loadBalancerClass": "service.k8s.aws/nlb",
    },
}


def check_chart_is_accepted(cluster: Cluster) -> None:
    """Checks that Kubernetes accepts the chart with values for secret managers, EKS and OpenShift.

    Kubernetes validates a pod more strictly than a StatefulSet, so this test also creates the pod.
    """
    cluster.kubectl("create", "namespace", "hosted")
    values = json.dumps({"controlPlane": MANAGED_CLUSTER_HELM_VALUES, "fixedIds": False})
    command = ["helm", "template", "hosted", str(CHART_DIR), "--namespace=hosted", "--values=-"]
    cluster.kubectl(
        "create", "-f", "-", text=subprocess.check_output(command, input=values, text=True)
    )

    output = cluster.kubectl("get", "statefulset", "--namespace=hosted", "-o", "json")
    pod = json.loads(output)["items"][0]["spec"]["template"]["spec"]
    assert (
        "runAsUser" not in pod["securityContext"]
        and pod["serviceAccountName"] == "hosted-control-plane"
    )
    pod["volumes"].append({"name": "data", "emptyDir": {}})
    cluster.create(
        [
            {
                "apiVersion": "v1",
                "kind": "Pod",
                "metadata": {"name": "a", "namespace": "hosted"},
                "spec": pod,
            }
        ]
    )
    cluster.kubectl("delete", "ingress", "--all", "--namespace=hosted")
    print("==> the API server accepts the chart and its pod", flush=True)


class DiscoveryScenarios:
    def __init__(self, discovery: DiscoveryRunner, cluster: Cluster) -> None:
        self.discovery = discovery
        self.cluster = cluster
        self.port = int(discovery.address.split(":")[1])
        self.template = cluster.directory / "template.yaml"
        self.token = cluster.directory / "token"
        self.template.write_text(MONITOR_TEMPLATE)

    def install_chart(self, release: str, *namespaces: str) -> list[str]:
        """Installs the chart's discovery resources.

        Returns the arguments for `hyperverge discover`.
        """
        values = {
            "discovery": {
                "enabled": True,
                "source": release,
                "tokenSecret": "a",
                "fingerprint": "ab",
                "namespaces": namespaces,
            }
        }
        command = [
            "helm",
            "template",
            release,
            str(CHART_DIR),
            "--show-only=templates/discovery.yaml",
            "--values=-",
        ]
        command += ["--show-only=templates/discovery-rights.yaml", "--namespace=default"]
        self.cluster.kubectl(
            "create",
            "-f",
            "-",
            text=subprocess.check_output(command, input=json.dumps(values), text=True),
        )
        self.token.write_text(self.cluster.kubectl("create", "token", f"{release}-discovery"))

        deployment = json.loads(
            self.cluster.kubectl("get", "deployment", f"{release}-discovery", "-o", "json")
        )
        arguments = deployment["spec"]["template"]["spec"]["containers"][0]["args"]
        connection_arguments = [
            f"--server=https://{self.cluster.address}",
            f"--certificate-authority={self.cluster.ca_file}",
        ]
        chart_arguments = [
            argument for argument in arguments if argument not in ("discover", "--watch")
        ]
        return [
            *chart_arguments,
            *connection_arguments,
            f"--token-file={self.token}",
            f"--template={self.template}",
        ]

    def build_manifest(self, kind: str, name: str, namespace: str = "default") -> dict[str, object]:
        annotations = {
            "hyperverge/port": str(self.port),
            "hyperverge/path": f"/{name}",
            "hyperverge/discover": "true",
        }
        specs = {
            "Ingress": {"rules": [{"host": f"{name}.test"}]},
            "HTTPRoute": {
                "hostnames": [f"{name}.test"],
                "parentRefs": [{"name": "edge", "sectionName": "http"}],
            },
            "Service": {"ports": [{"port": self.port}]},
        }
        metadata = {"name": name, "namespace": namespace, "annotations": annotations}
        return {
            "apiVersion": API_VERSIONS[kind],
            "kind": kind,
            "metadata": metadata,
            "spec": specs[kind],
        }

    def seconds_until_checked(self, kind: str, name: str) -> float:
        start = time.time()
        self.cluster.create([self.build_manifest(kind, name)])
        return self.discovery.wait_for_check(f"/{name}") - start

    def check_new_objects_are_monitored(self, arguments: list[str]) -> None:
        with self.discovery.watch_in_background(*arguments, "--grace=0s"):
            created_at = {}
            for name in (f"new-{number}" for number in range(TIMED_INGRESS_COUNT)):
                created_at[name] = time.time()
                self.cluster.create([self.build_manifest("Ingress", name)])
                sleep(DISCOVERY_INTERVAL_SECONDS * (1 + 1 / TIMED_INGRESS_COUNT))

            ingress_delays = sorted(
                self.discovery.wait_for_check(f"/{name}") - start
                for name, start in created_at.items()
            )
            self.cluster.kubectl("create", "-f", "-", text=HTTP_ROUTE_CRD)
            self.cluster.kubectl("wait", "--for=condition=Established", "crd", "--all")

            other_delays = [
                self.seconds_until_checked(kind, kind.lower()) for kind in ("HTTPRoute", "Service")
            ]
            states = self.discovery.enabled_by_target("all")
            self.cluster.kubectl("delete", "ingress", "new-0")
            self.discovery.wait_for_enabled_states(
                "all", {**states, f"http://new-0.test:{self.port}/new-0": False}
            )

        print(
            "==> seconds until a new Ingress is checked:",
            *(f"{delay:.1f}" for delay in ingress_delays),
        )
        print("==> an HTTPRoute and a Service:", *(f"{delay:.1f}" for delay in other_delays))
        assert max(ingress_delays + other_delays) <= MAX_DISCOVERY_SECONDS

    def check_restarts_delete_nothing(self, arguments: list[str]) -> None:
        def fetch_monitor_revisions() -> set[tuple[str, int]]:
            return {
                (monitor["id"], monitor["revision"]) for monitor in self.discovery.monitors("all")
            }

        with self.discovery.watch_in_background(
            *arguments, "--prune", "--grace=0s", "--interval=1s"
        ):
            self.discovery.wait_for_output("deleted: new-0-test")
            revisions_before = fetch_monitor_revisions()
            for number in range(API_SERVER_RESTART_COUNT):
                failure_count = self.discovery.log.read_text().count("failed: could not list")
                self.cluster.kill("kube-apiserver")
                self.discovery.wait_for_output("failed: could not list", failure_count + 1)
                self.cluster.start_api_server()
                self.seconds_until_checked("Ingress", f"after-{number}")
            assert revisions_before <= fetch_monitor_revisions(), (
                "a restart changed or deleted a monitor"
            )
        print(
            f"==> {API_SERVER_RESTART_COUNT} restarts of the API server changed none of {len(revisions_before)} monitors"
        )

    def check_namespaced_role_is_sufficient(self) -> None:
        self.cluster.kubectl("create", "namespace", "shop")
        arguments = self.install_chart("shop", "shop")
        self.cluster.create(
            [
                self.build_manifest("Ingress", f"many-{number}", "shop")
                for number in range(BULK_INGRESS_COUNT)
            ]
        )

        for label in ("new", "unchanged"):
            start = time.time()
            assert self.discovery.run(*arguments).returncode == 0
            print(f"==> {BULK_INGRESS_COUNT} {label} Ingresses take {time.time() - start:.1f} s")

        assert len(self.discovery.monitors("shop")) == BULK_INGRESS_COUNT
        self.cluster.kubectl("delete", "rolebinding", "--all", "--namespace=shop")
        wait_for(
            "the refusal",
            lambda: "403" in self.discovery.run(*arguments, "--prune").stderr,
            SETTLE_TIMEOUT,
        )
        assert sum(self.discovery.enabled_by_target("shop").values()) == BULK_INGRESS_COUNT


def run_scenario(discovery: DiscoveryRunner) -> None:
    with closing(Cluster(discovery.installation.directory)) as cluster:
        cluster.open()
        check_chart_is_accepted(cluster)
        scenarios = DiscoveryScenarios(discovery, cluster)
        arguments = scenarios.install_chart("all")
        scenarios.check_new_objects_are_monitored(arguments)
        scenarios.check_restarts_delete_nothing(arguments)
        scenarios.check_namespaced_role_is_sufficient()


run_with_installation(run_scenario, __doc__)
