"""Checks that a revoked certificate still fails after a restart without its list."""

from cryptography.hazmat.primitives.serialization import Encoding

from harness.clock import wait_for
from harness.programs import Agent

from .pki import issue, list_at
from .situations import Situation
from .verdicts import ask_agent, create_monitor
from .world import HOST, World, response


def check_restart(world: World, agent: Agent) -> None:
    api = world.installation.api
    replies = [response(404)]
    leaf = issue(HOST, world.root, list_at(world.site(lambda _: replies[-1])), hosts=[HOST])
    crl = world.root.revoke([leaf.certificate.serial_number])
    replies.append(response(body=crl.public_bytes(Encoding.DER)))
    url = world.site(response(), world.tls(leaf))
    monitor = create_monitor(world, Situation("revoked", url, "down"))
    wait_for("the revocation", lambda: ask_agent(world, monitor)[0] == "down")

    replies.pop()
    agent.shut_down()
    agent.start()
    # This can only be checked by the new process.
    monitor = create_monitor(world, Situation("revoked", f"{url}again", "down"))
    wait_for("the first check", lambda: api.items(f"monitors/{monitor}/results"))
    reasons = {result["reason"] for result in api.items(f"monitors/{monitor}/results")}
    assert reasons == {"tls_revoked"}, reasons
