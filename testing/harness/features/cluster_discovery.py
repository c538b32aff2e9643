"""`hyperverge discover` follows a real API server, with the rights that the chart gives. The exit code is 1 for a missed goal."""

import json
import subprocess
import time
from contextlib import closing
from pathlib import Path

from harness.clock import sleep, wait_for
from harness.limits import SETTLE_DEADLINE

from .cluster import Cluster
from .discoverer import Discoverer, run_with_installation

CHART = Path(__file__).resolve().parents[3] / "deploy/helm/hyperverge"
GOAL = 30.0
# New Ingresses are spread over the default interval of `discover`.
INTERVAL = 10.0
SAMPLES = 10
RESTARTS = 3
# Enough for several pages of a list, and several requests to the control plane.
MANY = 1_000
VERSIONS = {
    "Ingress": "networking.k8s.io/v1",
    "HTTPRoute": "gateway.networking.k8s.io/v1",
    "Service": "v1",
}
# No name is looked up, and every check stays on this machine.
TEMPLATE = "network: { addresses: [127.0.0.1] }\n"
# The real definition is in no package. This one stores the same objects, without checking them.
ROUTE_DEFINITION = """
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
VAULT = {
    "name": "vault",
    "image": "vault",
    "volumeMounts": [{"name": "token", "mountPath": "/run/vault"}],
}
HOSTED = {
    "publicUrl": "https://a.example",
    "ingress": {"enabled": True},
    "serviceAccount": {
        "create": True,
        "mountToken": True,
        "annotations": {"eks.amazonaws.com/role-arn": "made-up"},
    },
    "extraVolumes": [{"name": "token", "emptyDir": {}}],
    "extraVolumeMounts": VAULT["volumeMounts"],
    "extraInitContainers": [VAULT | {"name": "login"}],
    "extraContainers": [VAULT],
    "link": {
        "serviceType": "LoadBalancer",
        "sessionAffinity": "None",
        "loadBalancerClass": "service.k8s.aws/nlb",
    },
}


def chart_is_accepted(cluster: Cluster) -> None:
    """With the values for secret managers, EKS and OpenShift. The server checks a pod more strictly than its StatefulSet."""
    cluster.kubectl("create", "namespace", "hosted")
    values = json.dumps({"controlPlane": HOSTED, "fixedIds": False})
    command = ["helm", "template", "hosted", str(CHART), "--namespace=hosted", "--values=-"]
    cluster.kubectl(
        "create", "-f", "-", text=subprocess.check_output(command, input=values, text=True)
    )
    pod = json.loads(cluster.kubectl("get", "statefulset", "--namespace=hosted", "-o", "json"))[
        "items"
    ][0]["spec"]["template"]["spec"]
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


class Campaign:
    def __init__(self, discoverer: Discoverer, cluster: Cluster) -> None:
        self.discoverer, self.cluster = discoverer, cluster
        self.port = int(discoverer.address.split(":")[1])
        self.template, self.token = cluster.folder / "template.yaml", cluster.folder / "token"
        self.template.write_text(TEMPLATE)

    def install_chart(self, release: str, *namespaces: str) -> list[str]:
        """Returns the arguments of the chart's container, and those that replace its service account."""
        values = {
            "discovery": {
                "enabled": True,
                "source": release,
                "tokenSecret": "a",
                "namespaces": namespaces,
            }
        }
        command = [
            "helm",
            "template",
            release,
            str(CHART),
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
        access = [
            f"--server=https://{self.cluster.address}",
            f"--certificate-authority={self.cluster.authority}",
        ]
        own = [one for one in arguments if one not in ("discover", "--watch")]
        return [*own, *access, f"--token-file={self.token}", f"--template={self.template}"]

    def object(self, kind: str, name: str, namespace: str = "default") -> dict[str, object]:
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
            "apiVersion": VERSIONS[kind],
            "kind": kind,
            "metadata": metadata,
            "spec": specs[kind],
        }

    def seconds_until_checked(self, kind: str, name: str) -> float:
        start = time.time()
        self.cluster.create([self.object(kind, name)])
        return self.discoverer.wait_for_check(f"/{name}") - start

    def new_objects_are_checked(self, arguments: list[str]) -> None:
        with self.discoverer.watching(*arguments, "--grace=0s"):
            starts = {}
            for name in (f"new-{number}" for number in range(SAMPLES)):
                starts[name] = time.time()
                self.cluster.create([self.object("Ingress", name)])
                sleep(INTERVAL * (1 + 1 / SAMPLES))
            times = sorted(
                self.discoverer.wait_for_check(f"/{name}") - start for name, start in starts.items()
            )
            self.cluster.kubectl("create", "-f", "-", text=ROUTE_DEFINITION)
            self.cluster.kubectl("wait", "--for=condition=Established", "crd", "--all")
            others = [
                self.seconds_until_checked(kind, kind.lower()) for kind in ("HTTPRoute", "Service")
            ]
            states = self.discoverer.states("all")
            self.cluster.kubectl("delete", "ingress", "new-0")
            self.discoverer.wait_for_states(
                "all", {**states, f"http://new-0.test:{self.port}/new-0": False}
            )
        print("==> seconds until a new Ingress is checked:", *(f"{one:.1f}" for one in times))
        print("==> an HTTPRoute and a Service:", *(f"{one:.1f}" for one in others))
        assert max(times + others) <= GOAL

    def restarts_delete_nothing(self, arguments: list[str]) -> None:
        def revisions() -> set[tuple[str, int]]:
            return {(one["id"], one["revision"]) for one in self.discoverer.monitors("all")}

        with self.discoverer.watching(*arguments, "--prune", "--grace=0s", "--interval=1s"):
            self.discoverer.wait_for_line("deleted: new-0-test")
            before = revisions()
            for number in range(RESTARTS):
                failures = self.discoverer.log.read_text().count("failed: could not list")
                self.cluster.kill("kube-apiserver")
                self.discoverer.wait_for_line("failed: could not list", failures + 1)
                self.cluster.start_api_server()
                self.seconds_until_checked("Ingress", f"after-{number}")
            assert before <= revisions(), "a restart changed or deleted a monitor"
        print(f"==> {RESTARTS} restarts of the API server changed none of {len(before)} monitors")

    def namespace_needs_only_its_own_rights(self) -> None:
        self.cluster.kubectl("create", "namespace", "shop")
        arguments = self.install_chart("shop", "shop")
        self.cluster.create(
            [self.object("Ingress", f"many-{number}", "shop") for number in range(MANY)]
        )
        for what in ("new", "unchanged"):
            start = time.time()
            assert self.discoverer.run(*arguments).returncode == 0
            print(f"==> {MANY} {what} Ingresses take {time.time() - start:.1f} s")
        assert len(self.discoverer.monitors("shop")) == MANY
        self.cluster.kubectl("delete", "rolebinding", "--all", "--namespace=shop")
        wait_for(
            "the refusal",
            lambda: "403" in self.discoverer.run(*arguments, "--prune").stderr,
            SETTLE_DEADLINE,
        )
        assert sum(self.discoverer.states("shop").values()) == MANY


def play(discoverer: Discoverer) -> None:
    with closing(Cluster(discoverer.installation.folder)) as cluster:
        cluster.open()
        chart_is_accepted(cluster)
        campaign = Campaign(discoverer, cluster)
        arguments = campaign.install_chart("all")
        campaign.new_objects_are_checked(arguments)
        campaign.restarts_delete_nothing(arguments)
        campaign.namespace_needs_only_its_own_rights()


run_with_installation(play, __doc__)
