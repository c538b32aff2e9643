"""The simulated HTTP service that a monitor checks."""

import asyncio
import time
from collections.abc import Mapping
from random import Random

from harness.http_servers import Handler
from harness.spans import State

from .limits import SLOW_RESPONSE_SECONDS
from .log import MonitorLog, Request


def target_handler(log: MonitorLog) -> Handler:
    """Returns the HTTP handler for a monitor's target.

    The handler simulates the faults in `log.faults`, and records each request in `log.requests`.
    """
    rng = Random(0)

    async def handle(headers: Mapping[str, str], _body: bytes) -> int:
        now = time.time()
        _monitor, region, _slot = headers["x-hyperverge-check"].split("/")
        state: State = "up"
        for fault in log.faults:
            is_affected = fault.span.contains(now) and (
                fault.regions is None or region in fault.regions
            )
            if is_affected and rng.random() < fault.failure_rate:
                state = fault.state
        log.requests.append(Request(now, region, state))
        if state == "degraded":
            await asyncio.sleep(SLOW_RESPONSE_SECONDS)
        return 500 if state == "down" else 200

    return handle
