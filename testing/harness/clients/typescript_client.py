"""Sends API requests through the generated TypeScript client, which @hey-api/openapi-ts creates.

The client passes JSON through unchanged, so it never drops a field at run time. Its types could
still lack a field. The test therefore writes each request and response as a TypeScript literal, and
type-checks the literals.
"""

import json
import subprocess
from typing import Any

from .client import OperationCall


def pascal_case(name: str) -> str:
    return name.title().replace("_", "")


class TypeScriptClient:
    def __init__(self, driver: subprocess.Popen[str]) -> None:
        assert driver.stdin and driver.stdout
        self.requests = driver.stdin
        self.responses = driver.stdout
        self.type_checks = ['import type * as api from "./hyperverge";']

    def send(self, call: OperationCall) -> tuple[int, Any]:
        name = pascal_case(call.operation)
        options = {"path": {"id": call.id}, "query": {"merge": True} if call.merge else {}}
        body = {} if call.body is None else {"body": call.body}
        request = {"operation": name[0].lower() + name[1:], "options": {**options, **body}}
        print(json.dumps(request), file=self.requests, flush=True)

        status, response = json.loads(self.responses.readline())

        if call.source_operation:
            # docs/guides/api-clients.md tells users to cast a channel's `kind` and `config`.
            cast = (
                " & { kind: api.ChannelKind; config: api.ChannelConfig }"
                if call.source_operation == "get_channel"
                else ""
            )
            self.type_checks.append(
                f"(read: api.{pascal_case(call.source_operation)}Response{cast}): "
                f'api.{name}Data["body"] => read;'
            )
        elif call.body is not None:
            self.type_checks.append(f'({json.dumps(call.body)}) satisfies api.{name}Data["body"];')

        if status in (200, 201):
            self.type_checks.append(f"({json.dumps(response)}) satisfies api.{name}Response;")
        return status, response
