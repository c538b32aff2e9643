"""Measures what a large revocation list adds to the peak memory of a busy agent."""

import re
from pathlib import Path

from cryptography.hazmat.primitives.serialization import Encoding

from harness.clock import sleep
from harness.programs import Agent

from .pki import issue, list_at
from .world import HOST, World, response

MONITORS = 10_000
BATCH = 500
INTERVAL_SECONDS = 120
# Each entry takes 35 bytes, so the list has 30 MB.
SERIALS = range(1 << 120, (1 << 120) + 860_000)
MAX_ADDED_MB = 40


def peak_mb(agent: Agent) -> float:
    [kibibytes] = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{agent.pid}/status").read_text())
    return int(kibibytes) * 1024 / 1e6


def measure(world: World, agent: Agent) -> bool:
    """Compares `agent` with one that runs the same monitors without revocation lists."""
    api = world.installation.api
    settings = {"tls.ca_file": world.root_file, "tls.revocation": False}
    baseline = world.installation.connect_agent("baseline", settings)
    downloads: list[bytes] = []

    def serve_list(request: bytes) -> bytes:
        downloads.append(request)
        return response(body=crl)

    list_url = list_at(world.site(serve_list))
    good, revoked = (issue(HOST, world.root, list_url, hosts=[HOST]) for _ in range(2))
    serials = [*SERIALS, revoked.certificate.serial_number]
    crl = world.root.revoke(serials).public_bytes(Encoding.DER)

    url = world.site(response(), world.tls(good))
    common_fields = {"kind": "Monitor", "interval": f"{INTERVAL_SECONDS}s"}
    for first in range(0, MONITORS, BATCH):
        monitors = [
            {"name": f"site-{n}", "target": f"{url}{n}", **common_fields}
            for n in range(first, first + BATCH)
        ]
        api.call("POST", "apply", {"source": "sites", "resources": monitors})
    sleep(INTERVAL_SECONDS)

    # The organisation is at its limit, so this can't be saved.
    monitor = {"name": "revoked", "target": world.site(response(), world.tls(revoked))}
    results = api.call("POST", "checks", monitor)["items"]
    assert "tls_revoked" in [result["reason"] for result in results], results

    with_list, without = peak_mb(agent), peak_mb(baseline)
    print(f"{MONITORS} monitors: {without:.1f} MB, or {with_list:.1f} MB with the list")
    print(f"the list has {len(crl) / 1e6:.1f} MB, and was downloaded {len(downloads)} time(s)")
    return with_list - without <= MAX_ADDED_MB and len(downloads) == 1
