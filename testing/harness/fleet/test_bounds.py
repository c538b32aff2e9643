"""Small requests that would take all memory or time. The control plane has 1 GiB, and must go on."""

import base64
import json
import resource
from pathlib import Path

from .case import FleetCase

# No agent runs, so nothing asks it.
TARGET = "http://127.0.0.1:1"


def gatus(*conditions):
    return {"endpoints": [{"name": "a", "url": TARGET, "conditions": conditions}]}


def job(targets, rules):
    static = [{"targets": [f"{TARGET}/{n}" for n in range(targets)]}]
    return {
        "scrape_configs": [
            {
                "job_name": "a",
                "metrics_path": "/probe",
                "static_configs": static,
                "relabel_configs": rules,
            }
        ]
    }


class Bounds(FleetCase):
    def setUp(self):
        super().setUp()
        self.open()
        resource.prlimit(self.plane.pid, resource.RLIMIT_DATA, (1 << 30, 1 << 30))

    def upload(self, kind, document):
        files = [
            {"name": "a.json", "content": base64.b64encode(json.dumps(document).encode()).decode()}
        ]
        status, body = self.api.exchange(
            "POST", "/api/v1/imports", {"format": kind, "files": files}
        )
        return status, body.decode()

    def test_upload_that_grows_ends_only_its_own_process(self):
        double = {"source_labels": ["a", "job"], "target_label": "a", "replacement": "$1$1"}
        copies = [{"source_labels": ["a"], "target_label": f"__copy_{n}"} for n in range(200)]
        status, body = self.upload("blackbox", job(2_000, [double] * 11 + copies))
        self.assertEqual(status, 422, body[:300])
        self.assertIn("too large to upload", body)
        tasks = Path(f"/proc/{self.plane.pid}/task").glob("*/children")
        self.assertEqual(self.upload("gatus", gatus("[STATUS] == 200"))[0], 200)
        self.assertEqual("".join(task.read_text() for task in tasks), "")

    def test_long_path_and_doubling_labels_are_left_out(self):
        status, body = self.upload("gatus", gatus("[BODY]" + ".a" * 50_000 + " == 1"))
        self.assertEqual((status, len(json.loads(body)["left_out"]) > 0), (200, True))
        status, body = self.upload(
            "blackbox",
            job(1, [{"action": "labelmap", "replacement": f"${{1}}_{n}"} for n in range(40)]),
        )
        self.assertEqual((status, json.loads(body)["resources"]), (200, []))

    def test_secret_that_is_named_too_often_is_refused(self):
        self.api.create("secrets", {"name": "K", "value": "k" * 16_000, "hosts": ["127.0.0.1"]})
        steps = [
            {"name": f"s{n}", "method": "POST", "path": "/", "body": "{{secret.K}}" * 3_500}
            for n in range(20)
        ]
        flow = {"name": "many", "kind": "flow", "target": TARGET, "flow": {"steps": steps}}
        status, body = self.api.exchange("POST", "/api/v1/monitors", flow)
        self.assertEqual(status, 422)
        self.assertIn(b"too many secret references", body)
