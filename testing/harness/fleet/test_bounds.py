"""Tests for small inputs that expand into huge data. Memory use must stay below 1 GiB."""

import base64
import json
import resource

from harness.clock import wait_for
from harness.programs import child_pids

from .case import FleetCase

# This URL is never requested, because no agent runs.
UNUSED_TARGET_URL = "http://127.0.0.1:1"


def gatus_config(*conditions):
    return {"endpoints": [{"name": "a", "url": UNUSED_TARGET_URL, "conditions": conditions}]}


def prometheus_config(targets, rules):
    static_configs = [{"targets": [f"{UNUSED_TARGET_URL}/{n}" for n in range(targets)]}]
    return {
        "scrape_configs": [
            {
                "job_name": "a",
                "metrics_path": "/probe",
                "static_configs": static_configs,
                "relabel_configs": rules,
            }
        ]
    }


class ResourceLimits(FleetCase):
    def setUp(self):
        super().setUp()
        self.start_control_plane()
        resource.prlimit(self.control_plane.pid, resource.RLIMIT_DATA, (1 << 30, 1 << 30))

    def upload_import(self, kind, document):
        files = [
            {"name": "a.json", "content": base64.b64encode(json.dumps(document).encode()).decode()}
        ]
        status, body = self.api.raw_request(
            "POST", "/api/v1/imports", {"format": kind, "files": files}
        )
        return status, body.decode()

    def test_expanding_upload_only_kills_import_process(self):
        doubling_rule = {"source_labels": ["a", "job"], "target_label": "a", "replacement": "$1$1"}
        copy_rules = [{"source_labels": ["a"], "target_label": f"__copy_{n}"} for n in range(200)]
        status, body = self.upload_import(
            "blackbox", prometheus_config(2_000, [doubling_rule] * 11 + copy_rules)
        )
        self.assertEqual(status, 422, body[:300])
        self.assertIn("too large to upload", body)
        self.assertEqual(self.upload_import("gatus", gatus_config("[STATUS] == 200"))[0], 200)
        # On a busy machine, the first process times out, and is reaped in the background.
        wait_for("the import processes to exit", lambda: not child_pids(self.control_plane.pid))

    def test_long_path_and_doubling_labels_are_left_out(self):
        status, body = self.upload_import("gatus", gatus_config("[BODY]" + ".a" * 50_000 + " == 1"))
        self.assertEqual((status, len(json.loads(body)["left_out"]) > 0), (200, True))
        status, body = self.upload_import(
            "blackbox",
            prometheus_config(
                1, [{"action": "labelmap", "replacement": f"${{1}}_{n}"} for n in range(40)]
            ),
        )
        self.assertEqual((status, json.loads(body)["resources"]), (200, []))

    def test_too_many_secret_references_are_rejected(self):
        self.api.create("secrets", {"name": "K", "value": "k" * 16_000, "hosts": ["127.0.0.1"]})
        steps = [
            {"name": f"s{n}", "method": "POST", "path": "/", "body": "{{secret.K}}" * 3_500}
            for n in range(20)
        ]
        flow = {
            "name": "many",
            "kind": "flow",
            "target": UNUSED_TARGET_URL,
            "flow": {"steps": steps},
        }
        status, body = self.api.raw_request("POST", "/api/v1/monitors", flow)
        self.assertEqual(status, 422)
        self.assertIn(b"too many secret references", body)
