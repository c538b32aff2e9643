"""Runs the Terraform guide and the manual's monitors, and measures the time of large plans."""

import json
import re
import shlex
import statistics
import subprocess
import time

import pytest
import yaml

from harness.clients.monitors import SAMPLE_MONITORS

from .case import REPO_ROOT, FleetCase
from .terraform_case import (
    TARGET,
    TOFU,
    Expression,
    Module,
    TerraformCase,
    monitor,
    resource,
    to_hcl,
)

GUIDE = REPO_ROOT / "docs/guides/terraform.md"
PAGES = [REPO_ROOT / "README.md", *sorted((REPO_ROOT / "docs").rglob("*.md"))]
# The API allows this many requests per second by default.
RATE_LIMIT = 1000


def code_blocks(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```", page.read_text(), re.DOTALL | re.MULTILINE)


def documented_monitors():
    """Yields the manual's JSON and YAML monitors, except for templates without a target."""
    for page in PAGES:
        for block in code_blocks(page, "json"):
            if re.match(r'\{\s*"name"', block) and '"target"' in block:
                yield json.loads(block)
        for block in code_blocks(page, "yaml"):
            if re.search(r"^kind: Monitor", block, re.MULTILINE):
                yield from monitors_in_file(block)


def monitors_in_file(text):
    for document in yaml.safe_load_all(text):
        if document.pop("kind") == "Monitor" and "target" in document:
            yield {"kind" if name == "type" else name: value for name, value in document.items()}


def to_attributes(name, value):
    """Applies the differences that the guide lists to a field of the API."""
    match name, value:
        case "schema" | "variables", _:
            return Expression(f"jsonencode({to_hcl(value)})")
        case "status", str() | int():
            return [value]
        case "quorum", {"count": count}:
            return count
        case "failure_rate", bool():
            return {"enabled": value}
        case "steps", "starttls":
            return {"starttls": True}
        case _, list() if name != "status":
            return [to_attributes(name, item) for item in value]
        case _, dict():
            fields = {key: to_attributes(key, item) for key, item in value.items()}
            return {"needs" if key == "depends_on" else key: item for key, item in fields.items()}
    return value


class Manual(TerraformCase):
    def monitors_of_documented_commands(self):
        """Runs each `monitors create` example, and returns the exported monitors."""
        monitors = []
        for page in PAGES:
            text = page.read_text().replace("\\\n", " ")
            for command in re.findall(r"^hyperverge monitors create .*", text, re.MULTILINE):
                self.module.execute(*shlex.split(command))
                (created,) = self.api.items("monitors")
                monitors += monitors_in_file(self.module.execute("hyperverge", "export"))
                self.api.call("DELETE", f"monitors/{created['id']}")
        return monitors

    def test_long_terraform_monitor_examples_give_an_empty_second_plan(self):
        for region in ("eu-west", "us-east", "ap-south", "east", "west"):
            self.api.create("regions", {"name": region})
        for name in ("SHOP_TOKEN", "STOCK_TOKEN"):
            self.api.create(
                "secrets", {"name": name, "value": "a-token", "hosts": ["*.example.com"]}
            )
        self.api.create("channels", {"name": "ops", "kind": "webhook", "config": {"url": TARGET}})
        from_commands = self.monitors_of_documented_commands()
        from_files = list(documented_monitors())
        self.assertGreaterEqual(len(from_commands), 10)
        self.assertGreaterEqual(len(from_files), 25)
        self.create_monitor("shop")

        examples = [*from_commands, *from_files, *SAMPLE_MONITORS]
        examples = [example | {"name": f"m{index}"} for index, example in enumerate(examples)]
        blocks = [resource("monitor", item["name"], **to_attributes("", item)) for item in examples]
        self.module.apply(*blocks)
        print(f"{len(from_commands)} commands, {len(from_files)} files, {len(examples)} in total")

        # The API stores the same monitors as it does for the original JSON.
        for example in examples:
            path = f"monitors/{example['name']}"
            self.assertEqual(self.api.call("PUT", path, example)["revision"], 1, example)

        # An import converts every form of every field back.
        (self.module.directory / "terraform.tfstate").unlink()
        imports = [
            f'import {{\n to = hyperverge_monitor.{item["name"]}\n id = "{item["name"]}"\n}}'
            for item in examples
        ]
        self.module.apply(*blocks, *imports)
        self.assertEqual({item["revision"] for item in self.api.items("monitors")}, {1})

    @pytest.mark.campaign
    def test_plan_time_grows_linearly(self):
        def time_plan():
            start = time.monotonic()
            self.module.assert_plan_is_empty()
            return time.monotonic() - start

        seconds = {}
        for count in (100, 1000):
            self.module.apply(*(monitor(f"m{number}", interval="60s") for number in range(count)))
            seconds[count] = statistics.median(time_plan() for _ in range(3))
            print(f"planned {count} unchanged monitors in {seconds[count]:.1f} s")
        self.assertLess(seconds[1000], 12 * seconds[100])

        proxy = self.start_proxy()
        self.module.assert_plan_is_empty()
        statuses = [status for _, path, status in proxy.requests if path.startswith("/api/")]
        print(f"{len(statuses)} API requests, {len(statuses) / seconds[1000]:.0f} per second")
        self.assertEqual(statuses, [200] * 1000)
        self.assertLess(len(statuses) / seconds[1000], RATE_LIMIT)


# The guide's `init` has no `-plugin-dir`, so this test runs without a network.
@pytest.mark.namespace
class Guide(FleetCase):
    def test_guide_examples_work(self):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        self.start_control_plane()
        self.api.create("monitors", {"name": "blog", "target": "https://blog.example.com/"})
        url = f"http://{self.installation.address}"
        module = Module(self.directory / "guide", url, self.api.token)
        module.environment |= {
            "TF_CLI_ARGS_apply": "-auto-approve",
            "TF_VAR_hook_url": TARGET,
            "TF_VAR_shop_token": "a-token",
        }

        module.write(*code_blocks(GUIDE, "hcl"))
        (commands,) = code_blocks(GUIDE, "sh host")
        output = module.execute("sh", "-ec", commands.replace("tofu", TOFU))
        self.assertIn("1 imported, 4 added, 0 changed", output)
        module.assert_plan_is_empty()
        self.assertLess(len(GUIDE.read_text().split()), 500)
