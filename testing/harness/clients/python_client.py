"""Sends API requests through the generated Python client, which openapi-generator creates."""

import importlib
import inspect
import sys
from pathlib import Path
from typing import Any

from .client import Json, OperationCall


class PythonClient:
    def __init__(self, directory: Path, url: str, token: str) -> None:
        sys.path.insert(0, str(directory))
        self.package = importlib.import_module("hyperverge")
        self.client = self.package.ApiClient(
            self.package.Configuration(host=url, access_token=token)
        )
        self.apis = [
            getattr(self.package, name)(self.client)
            for name in dir(self.package)
            if name.endswith("Api")
        ]

    def send(self, call: OperationCall) -> tuple[int, Any]:
        api = next(api for api in self.apis if hasattr(api, call.operation))
        method = getattr(api, f"{call.operation}_with_http_info")
        arguments: list[object] = [call.id] if call.id else []
        if call.body is not None:
            parameters = list(inspect.signature(method).parameters.values())
            annotation = parameters[len(arguments)].annotation
            model = getattr(annotation, "__origin__", annotation)
            # For a patch, `model_validate` builds the same object as a user's constructor call.
            arguments.append(
                model.model_validate(call.body) if call.is_partial else model.from_dict(call.body)
            )

        try:
            response = method(*arguments, **({"merge": True} if call.merge else {}))
        except self.package.ApiException as error:
            return error.status, error.body
        return response.status_code, response.data and self.to_json(response.data)

    def to_json(self, model: Any) -> Json:
        """Converts a client model to JSON.

        The model's `to_dict` omits read-only fields, so this method adds them back. It doesn't add
        `revision`, because the test must fail if `revision` ever becomes read-only.
        """
        attributes = {
            field.alias or name: getattr(model, name)
            for name, field in type(model).model_fields.items()
        }
        attributes.pop("revision", None)
        return dict(self.client.sanitize_for_serialization(attributes | model.to_dict()))
