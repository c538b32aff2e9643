"""The API reads more forms of a value than its document shows: `docs/reference/monitors.md` lists them.

`is_other_form` says whether a body that breaks its schema is such a form of a valid one.
"""

import json
import re
from pathlib import Path
from typing import Any

import jsonschema_rs

DOCUMENT: dict[str, Any] = json.loads(Path(__file__).parents[3].joinpath("docs/openapi.json").read_text())
DURATION = re.compile(r"^\s*P?T?(\d+(\.\d+)?\s*[a-z]+[\s,]*)+$", re.IGNORECASE)


def is_other_form(path: str, method: str, body: Any) -> bool:
    """Whether the body fits the operation's schema once each value is written as the schema wants it."""
    content = DOCUMENT["paths"][path][method.lower()]["requestBody"]["content"]
    schema = next(iter(content.values()))["schema"]
    return fits(plain(body, schema), schema)


def fits(value: Any, schema: dict[str, Any]) -> bool:
    return jsonschema_rs.is_valid({**schema, "components": DOCUMENT["components"]}, value)


def resolved(schema: dict[str, Any]) -> dict[str, Any]:
    while "$ref" in schema:
        schema = DOCUMENT["components"]["schemas"][schema["$ref"].rsplit("/", 1)[1]]
    return schema


def plain(value: Any, schema: dict[str, Any]) -> Any:
    """The value as its schema wants it, if it is another form of that."""
    schema = resolved(schema)
    if fits(value, schema):
        return value
    for alternative in schema.get("oneOf", []) + schema.get("anyOf", []):
        if fits(found := plain(value, alternative), alternative):
            return found
    types = schema.get("type", [])
    types = [types] if isinstance(types, str) else types
    if "object" in types and isinstance(value, dict):
        return plain_object(value, schema)
    if "array" in types:
        items = value if isinstance(value, list) else [value]
        return [plain(item, schema.get("items", {})) for item in items]
    if isinstance(value, str):
        return plain_text(value, types, schema)
    return value


def plain_object(value: dict[str, Any], schema: dict[str, Any]) -> dict[str, Any]:
    """Null stands for a field that is left out."""
    known, others = schema.get("properties", {}), schema.get("additionalProperties", {})
    others = others if isinstance(others, dict) else {}
    return {
        name: plain(field, known.get(name, others)) for name, field in value.items() if field is not None
    }


def plain_text(value: str, types: list[str], schema: dict[str, Any]) -> Any:
    """Numbers and `true` as text, words in any case, durations with other units."""
    if "integer" in types and re.fullmatch(r"\s*-?\d+(\.0)?\s*", value):
        return int(float(value))
    if "boolean" in types and value.strip().lower() in ("true", "false", "0", "1"):
        return value.strip().lower() in ("true", "1")
    if "enum" in schema:
        return value.strip().lower().replace("-", "_")
    if "(ms|s|m|h|d)" in schema.get("pattern", "") and DURATION.match(value):
        return "1s"
    return value
