"""Opens an installation with room for many monitors, and adds replicas to it."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.addresses import free_address
from harness.installation import Installation, new_installation
from harness.programs import Config, ControlPlane


@contextmanager
def large_installation(
    programs: Path, postgres: str | None, regions: tuple[str, ...]
) -> Iterator[Installation]:
    """It waits as long as the default settings say. Its agents are enrolled, but do not run."""
    with new_installation(programs, postgres, {"limits.monitors": 200_000}) as site:
        for region in regions:
            site.enrol_agent(region)
        site.api.token = site.api.call("POST", "api-tokens", {"name": "scale", "role": "admin"})[
            "token"
        ]
        yield site


def start_replicas(
    site: Installation, count: int, settings: Config | None = None
) -> list[ControlPlane]:
    """Returns the installation's control plane, and more on its database. Agents learn all their addresses."""
    others = [free_address(site.host) for _ in range(count - 1)]
    shared = {
        "server.public_url": f"http://{site.address}",
        "link.advertise": [site.address, *others],
        **(settings or {}),
    }
    with site.control_plane_absent(kill=False):
        site.control_plane.configure(shared)
    replicas = [site.new_control_plane(address, shared) for address in others]
    for replica in replicas:
        replica.start_and_wait()
    return [site.control_plane, *replicas]
