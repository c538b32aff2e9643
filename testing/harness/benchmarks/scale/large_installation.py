"""Starts installations with a raised monitor limit, and adds replicas to them."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.addresses import free_address
from harness.installation import Installation, new_installation
from harness.programs import Config, ControlPlane


@contextmanager
def large_installation(
    bin_dir: Path,
    postgres_url: str | None,
    regions: tuple[str, ...],
    settings: Config | None = None,
) -> Iterator[Installation]:
    """Starts an installation with production timings. Its agents are enrolled but not started."""
    settings = {"limits.monitors": 200_000, **(settings or {})}
    with new_installation(bin_dir, postgres_url, settings) as installation:
        for region in regions:
            installation.enrol_agent(region)
        response = installation.api.call("POST", "api-tokens", {"name": "scale", "role": "admin"})
        installation.api.token = response["token"]
        yield installation


def start_replicas(
    installation: Installation, count: int, settings: Config | None = None
) -> list[ControlPlane]:
    """Adds replicas until there are `count` control planes, and returns all of them.

    Each control plane tells the agents the addresses of all replicas.
    """
    replica_addresses = [free_address(installation.host) for _ in range(count - 1)]
    shared_settings = {
        "server.public_url": f"http://{installation.address}",
        "link.advertise": [installation.address, *replica_addresses],
        **(settings or {}),
    }
    with installation.control_plane_stopped(kill=False):
        installation.control_plane.configure(shared_settings)

    replicas = [
        installation.new_control_plane(address, shared_settings) for address in replica_addresses
    ]
    for replica in replicas:
        replica.start_and_wait()
    return [installation.control_plane, *replicas]
