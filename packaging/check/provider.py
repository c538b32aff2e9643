"""Checks that the installed CLI works as a provider for OpenTofu."""

import shutil

from product import Product
from root import TREE, say

CONFIGURATION = """
terraform {
  required_providers {
    hyperverge = { source = "hyperverge/hyperverge" }
  }
}

resource "hyperverge_monitor" "job" {
  name     = "from-opentofu"
  kind     = "heartbeat"
  target   = "a nightly job"
  interval = "86400s"
}
"""


def check_provider(product: Product) -> None:
    root = product.root
    module = root.path / "root/module"
    module.mkdir()
    (module / "main.tf").write_text(CONFIGURATION)
    shutil.copy(shutil.which("tofu") or TREE / ".test/tools/bin/tofu", module)
    root.run("/usr/bin/hyperverge", "terraform", "install", "--dir", "/root/providers")

    tofu = (
        "env",
        "HOME=/root",
        f"HYPERVERGE_URL={product.base}",
        f"HYPERVERGE_TOKEN={product.token}",
        "/root/module/tofu",
        "-chdir=/root/module",
    )
    root.run(*tofu, "init", "-plugin-dir=/root/providers")
    root.run(*tofu, "apply", "-auto-approve")
    product.call("GET", "/api/v1/monitors/from-opentofu")
    root.run(*tofu, "plan", "-detailed-exitcode")
    root.run(*tofu, "destroy", "-auto-approve")
    say("OpenTofu created and destroyed a monitor with the installed CLI as its provider")
