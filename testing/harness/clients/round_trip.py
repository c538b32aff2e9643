"""Takes a resource through its life cycle with a generated client, and verifies each step with raw HTTP requests."""

import json
import re
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from ..api import OWNER, Api
from ..clock import Broken
from .cases import Case
from .client import Call, Client, Json

TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\dT")


def leaves(value: Any, path: str = "") -> Json:
    """Maps the path of each scalar to its value. Null is the same as an absent field."""
    if isinstance(value, dict | list):
        children = value.items() if isinstance(value, dict) else enumerate(value)
        return {
            inner: leaf
            for key, child in children
            for inner, leaf in leaves(child, f"{path}/{key}").items()
        }
    if isinstance(value, str) and TIMESTAMP.match(value):
        return {path: datetime.fromisoformat(value)}
    return {} if value is None else {path: value}


def require_fields(step: str, expected: Json, actual: Json, allow_more: bool = False) -> None:
    wanted, found = leaves(expected), leaves(actual)
    paths = sorted(wanted if allow_more else wanted | found)
    wrong = [
        f"{path} is {found.get(path)!r}, not {wanted.get(path)!r}"
        for path in paths
        if found.get(path) != wanted.get(path)
    ]
    if wrong:
        raise Broken(f"{step}: {'; '.join(wrong)}")


def merged(original: Any, patch: Any) -> Any:
    if not isinstance(original, dict) or not isinstance(patch, dict):
        return patch
    return original | {name: merged(original.get(name), value) for name, value in patch.items()}


@dataclass
class RoundTrips:
    api: Api
    client: Client
    document: Json

    def operations(self, path: str) -> dict[str, str]:
        """Maps each HTTP method of a path to its operation ID."""
        return {
            method: operation["operationId"]
            for method, operation in self.document["paths"][f"/api/v1/{path}"].items()
        }

    def send(self, call: Call, expected: tuple[int, ...] = (200, 201, 204)) -> Any:
        status, response = self.client.send(call)
        if status not in expected:
            raise Broken(
                f"{call.operation} (merge={call.merge}) returned HTTP {status}, not {expected}: {response}"
            )
        return response

    def check(self, case: Case) -> None:
        collection, item = (
            self.operations(case.collection),
            self.operations(f"{case.collection}/{{id}}"),
        )
        resource_id = self.send(Call(collection["post"], body=case.body))["id"]
        path = f"{case.collection}/{resource_id}"
        stored = self.api.call("GET", path)
        read = self.send(Call(item["get"], resource_id))
        # Python models fill in the documented defaults for fields that a response omits.
        require_fields("GET", stored, read, allow_more=True)
        if not self.send(Call(collection["get"]))["items"]:
            raise Broken("the list is empty")

        if "put" in item:
            self.check_updates(case, stored, read)
        else:
            require_fields("POST", case.body, stored, allow_more=True)

        self.send(Call(item["delete"], resource_id))
        status, text = self.api.exchange("GET", f"/api/v1/{path}")
        if status != 404 and json.loads(text).get("state") != "expired":
            raise Broken(f"DELETE left {text.decode()}")

    def check_updates(self, case: Case, stored: Json, read: Json) -> None:
        item, path = (
            self.operations(f"{case.collection}/{{id}}"),
            f"{case.collection}/{stored['id']}",
        )
        # A write that changes nothing keeps the revision, so this also compares the redacted values.
        self.api.call("PUT", path, case.body)
        require_fields("POST", self.api.call("GET", path), stored)

        put = Call(item["put"], stored["id"], read, read_by=item["get"])
        patch = replace(put, operation=item["patch"])
        write_backs = [put, patch, replace(patch, merge=True)]
        for call in write_backs:
            self.send(call)
            require_fields(
                f"{call.operation} (merge={call.merge})", stored, self.api.call("GET", path)
            )

        for change in case.patches:
            self.send(Call(item["patch"], stored["id"], change, merge=True, is_partial=True))
            expected = merged(stored, change) | {"revision": stored["revision"] + 1}
            stored = self.api.call("GET", path)
            require_fields(
                f"PATCH {change}", expected | {"updated_at": stored["updated_at"]}, stored
            )

        # The revision that the client read is now stale.
        for call in write_backs:
            self.send(call, expected=(412,))

    def check_other_responses(self) -> None:
        """The client must parse the response of `apply`, and of every JSON GET that needs no parameters."""
        resource = {"kind": "Route", "name": "applied", "channels": ["hook"]}
        result = self.send(
            Call("apply", body={"source": "clients", "strict": True, "resources": [resource]})
        )
        require_fields(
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
                and self.api.accepts(path)
            ):
                self.send(Call(operation["operationId"]))

    def check_user_and_organisation(self) -> None:
        """These resources have no PUT, and POST doesn't create them."""
        email = "new@example.com"
        invitation = self.send(Call("invite_person", body={"email": email, "role": "viewer"}))[
            "invitation"
        ]
        Api(self.api.address).call(
            "POST",
            "auth/join",
            {"token": invitation.partition("#")[2], "password": OWNER["password"]},
        )
        user_id = next(
            user["id"] for user in self.send(Call("list_people"))["items"] if user["email"] == email
        )

        for noun, resource_id, path, change in [
            ("person", user_id, f"people/{user_id}", {"role": "editor"}),
            ("organisation", None, "organisation", {"name": "Renamed"}),
        ]:
            read = self.send(Call(f"get_{noun}", resource_id)) | change
            self.send(Call(f"change_{noun}", resource_id, read, read_by=f"get_{noun}"))
            require_fields(f"change_{noun}", read, self.api.call("GET", path))

        self.send(Call("remove_person", user_id))
        if self.api.accepts(f"/api/v1/people/{user_id}"):
            raise Broken("the removed user still exists")
