"""Creates, edits and deletes resources through a generated client.

The results are verified with plain HTTP requests.
"""

import json
import re
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from ..api import OWNER_CREDENTIALS, Api
from ..clock import HarnessError
from .cases import ResourceCase
from .client import Client, Json, OperationCall

TIMESTAMP_PATTERN = re.compile(r"\d{4}-\d\d-\d\dT")


def flatten(value: Any, path: str = "") -> Json:
    """Flattens nested JSON: `{"a": {"b": 1}}` becomes `{"/a/b": 1}`. Null values are dropped."""
    if isinstance(value, dict | list):
        children = value.items() if isinstance(value, dict) else enumerate(value)
        return {
            leaf_path: leaf
            for key, child in children
            for leaf_path, leaf in flatten(child, f"{path}/{key}").items()
        }
    if isinstance(value, str) and TIMESTAMP_PATTERN.match(value):
        return {path: datetime.fromisoformat(value)}
    return {} if value is None else {path: value}


def assert_fields_match(step: str, expected: Json, actual: Json, allow_extra: bool = False) -> None:
    expected_fields = flatten(expected)
    actual_fields = flatten(actual)
    paths = sorted(expected_fields if allow_extra else expected_fields | actual_fields)
    mismatches = [
        f"{path} is {actual_fields.get(path)!r}, not {expected_fields.get(path)!r}"
        for path in paths
        if actual_fields.get(path) != expected_fields.get(path)
    ]
    if mismatches:
        raise HarnessError(f"{step}: {'; '.join(mismatches)}")


def apply_merge_patch(original: Any, patch: Any) -> Any:
    if not isinstance(original, dict) or not isinstance(patch, dict):
        return patch
    return original | {
        name: apply_merge_patch(original.get(name), value) for name, value in patch.items()
    }


@dataclass
class RoundTripTester:
    api: Api
    client: Client
    document: Json

    def operation_ids_by_method(self, path: str) -> dict[str, str]:
        return {
            method: operation["operationId"]
            for method, operation in self.document["paths"][f"/api/v1/{path}"].items()
        }

    def send(self, call: OperationCall, expected: tuple[int, ...] = (200, 201, 204)) -> Any:
        status, response = self.client.send(call)
        if status not in expected:
            raise HarnessError(
                f"{call.operation} (merge={call.merge}) returned HTTP {status}, "
                f"not {expected}: {response}"
            )
        return response

    def check(self, case: ResourceCase) -> None:
        collection_operations = self.operation_ids_by_method(case.collection)
        item = self.operation_ids_by_method(f"{case.collection}/{{id}}")
        resource_id = self.send(OperationCall(collection_operations["post"], body=case.body))["id"]
        path = f"{case.collection}/{resource_id}"
        stored_resource = self.api.call("GET", path)
        fetched_resource = self.send(OperationCall(item["get"], resource_id))
        # Python models fill in the documented defaults for fields that a response omits.
        assert_fields_match("GET", stored_resource, fetched_resource, allow_extra=True)

        if not self.send(OperationCall(collection_operations["get"]))["items"]:
            raise HarnessError("the list is empty")

        if "put" in item:
            self.check_updates(case, stored_resource, fetched_resource)
        else:
            assert_fields_match("POST", case.body, stored_resource, allow_extra=True)

        self.send(OperationCall(item["delete"], resource_id))
        status, text = self.api.raw_request("GET", f"/api/v1/{path}")
        if status != 404 and json.loads(text).get("state") != "expired":
            raise HarnessError(f"DELETE left {text.decode()}")

    def check_updates(
        self, case: ResourceCase, stored_resource: Json, fetched_resource: Json
    ) -> None:
        item = self.operation_ids_by_method(f"{case.collection}/{{id}}")
        path = f"{case.collection}/{stored_resource['id']}"
        # The API hides secret values, so the test can't compare them directly. Instead, send the
        # original body again. If the client stored a wrong secret, this PUT increments the
        # revision.
        self.api.call("PUT", path, case.body)
        assert_fields_match("POST", self.api.call("GET", path), stored_resource)

        put_call = OperationCall(
            item["put"], stored_resource["id"], fetched_resource, source_operation=item["get"]
        )
        patch = replace(put_call, operation=item["patch"])
        write_back_calls = [put_call, patch, replace(patch, merge=True)]
        for call in write_back_calls:
            self.send(call)
            assert_fields_match(
                f"{call.operation} (merge={call.merge})",
                stored_resource,
                self.api.call("GET", path),
            )

        for change in case.patches:
            self.send(
                OperationCall(
                    item["patch"], stored_resource["id"], change, merge=True, is_partial=True
                )
            )
            expected = apply_merge_patch(stored_resource, change) | {
                "revision": stored_resource["revision"] + 1
            }
            stored_resource = self.api.call("GET", path)
            assert_fields_match(
                f"PATCH {change}",
                expected | {"updated_at": stored_resource["updated_at"]},
                stored_resource,
            )

        # These calls carry the revision from before the patches. That revision is now outdated, so
        # the API must reject the calls with HTTP 412.
        for call in write_back_calls:
            self.send(call, expected=(412,))

    def check_other_responses(self) -> None:
        """Checks that the client can parse other JSON responses.

        This covers the `apply` endpoint, and every GET endpoint without parameters.
        """
        resource = {"kind": "Route", "name": "applied", "channels": ["hook"]}
        result = self.send(
            OperationCall(
                "apply", body={"source": "clients", "strict": True, "resources": [resource]}
            )
        )
        assert_fields_match(
            "apply", self.api.call("GET", "routes/applied"), result["resources"][0]["resource"]
        )

        for path, item in self.document["paths"].items():
            operation = item.get("get", {})
            is_json = "application/json" in operation.get("responses", {}).get("200", {}).get(
                "content", {}
            )
            if (
                is_json
                and "security" not in operation
                and "{" not in path
                and self.api.responds_ok(path)
            ):
                self.send(OperationCall(operation["operationId"]))

    def check_user_and_organisation(self) -> None:
        """Tests the client on users and on the organisation.

        These resources need a separate test, because POST can't create them and PUT can't replace
        them.
        """
        email = "new@example.com"
        response = self.send(
            OperationCall("invite_person", body={"email": email, "role": "viewer"})
        )
        invitation = response["invitation"]
        Api(self.api.address).call(
            "POST",
            "auth/join",
            {"token": invitation.partition("#")[2], "password": OWNER_CREDENTIALS["password"]},
        )

        user_id = next(
            user["id"]
            for user in self.send(OperationCall("list_people"))["items"]
            if user["email"] == email
        )

        for noun, resource_id, path, change in [
            ("person", user_id, f"people/{user_id}", {"role": "editor"}),
            ("organisation", None, "organisation", {"name": "Renamed"}),
        ]:
            fetched_resource = self.send(OperationCall(f"get_{noun}", resource_id)) | change
            self.send(
                OperationCall(
                    f"change_{noun}", resource_id, fetched_resource, source_operation=f"get_{noun}"
                )
            )
            assert_fields_match(f"change_{noun}", fetched_resource, self.api.call("GET", path))

        self.send(OperationCall("remove_person", user_id))
        if self.api.responds_ok(f"/api/v1/people/{user_id}"):
            raise HarnessError("the removed user still exists")
