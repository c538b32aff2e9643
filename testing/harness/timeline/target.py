"""The target of a monitor."""

import asyncio
import time
from collections.abc import Mapping
from random import Random

from harness.http_servers import Handler
from harness.spans import State

from .limits import SLOW_ANSWER
from .log import MonitorLog, Request


def target(log: MonitorLog) -> Handler:
    """Answers as the faults in the log say, and adds each check to the log."""
    chance = Random(0)

    async def handle(headers: Mapping[str, str], _body: bytes) -> int:
        now = time.time()
        _monitor, region, _slot = headers["x-hyperverge-check"].split("/")
        answer: State = "up"
        for fault in log.faults:
            is_hit = fault.span.contains(now) and (fault.regions is None or region in fault.regions)
            if is_hit and chance.random() < fault.share:
                answer = fault.answer
        log.requests.append(Request(now, region, answer))
        if answer == "degraded":
            await asyncio.sleep(SLOW_ANSWER)
        return 500 if answer == "down" else 200

    return handle
