"""Builds a Postman collection for testing the importer.

Each request uses a single Postman feature, so a failing request points to that feature.
"""

from typing import Any

from .target import MAX_RESPONSE_SECONDS, PASSWORD, TOKEN, USER

PostmanObject = dict[str, Any]
ASSERT_STATUS_200 = "pm.response.to.have.status(200)"
MAX_RESPONSE_MS = round(MAX_RESPONSE_SECONDS * 1000)
# Each line is the end of a Postman assertion. The test puts `pm.expect(order` in front of it.
BODY_ASSERTIONS = """\
.id).to.eql(42)
.id).to.be.a("number")
.id).to.be.oneOf([41, 42])
.id).to.be.ok
.name).to.equal("Green tea")
.name).to.equal(pm.environment.get("product"))
.name).to.not.eql("Rum")
.name).to.be.a("string").and.not.empty
.name).to.include("tea")
.name).to.match(/^green/i)
.name).to.exist
.name).to.not.be.null
.price).to.be.below(10)
.price).to.be.within(1, 5)
.paid).to.be.true
.paid).to.be.a("boolean")
.note).to.be.null
.error).to.be.undefined
.error).to.not.exist
.tags).to.be.an("array")
.tags).to.include("hot")
.tags).to.not.include("old")
.tags).to.have.lengthOf(2)
.tags).to.eql(["hot", "leaf"])
.tags.length).to.be.above(0)
.buyer).to.be.an("object")
.buyer).to.have.property("name", "Zoë")
.buyer["e-mail"]).to.contain("@")
.lines[0].count).to.be.at.least(1)
).to.have.property("note")
).to.not.have.property("error")"""
RESPONSE_ASSERTIONS = """\
pm.response.to.be.json
pm.response.to.have.jsonBody("buyer.name")
pm.response.to.have.jsonSchema({type: "object", required: ["id"], properties: {id: {type: "integer"}}})
pm.response.to.have.header("X-Version")
pm.response.to.have.header("X-Version", "2")
pm.response.to.not.have.header("X-Debug")
pm.expect(pm.response.headers.get("Content-Type")).to.include("application/json")
pm.expect(pm.response.text()).to.include("Green")
pm.expect(pm.response.text()).to.not.include("error")"""
STATUS_ASSERTIONS = """\
pm.response.to.be.ok
pm.response.to.be.success
pm.response.to.have.status("OK")
pm.response.to.not.be.error
pm.expect(pm.response.code).to.be.oneOf([200, 202])"""
LEGACY_ASSERTIONS = """\
responseBody.has("Green")
JSON.parse(responseBody).id === 42
JSON.parse(responseBody).id == 42
JSON.parse(responseBody).hasOwnProperty("name")
postman.getResponseHeader("X-Version") === "2\""""


def key_value_list(**values: str) -> list[dict[str, str]]:
    return [{"key": key, "value": value} for key, value in values.items()]


def build_auth(kind: str, **values: str) -> PostmanObject:
    return {"type": kind, kind: key_value_list(**values)}


def build_test_script(*statements: str) -> list[str]:
    return [f'pm.test("test", function () {{ {statement}; }});' for statement in statements]


def build_request_item(name: str, path: str, script: list[str], **request: object) -> PostmanObject:
    event = {"listen": "test", "script": {"exec": script}}
    return {
        "name": name,
        "request": {"method": "GET", "url": "{{baseUrl}}" + path, **request},
        "event": [event],
    }


def assertion_requests() -> list[PostmanObject]:
    parse_order = "const order = pm.response.json()"
    legacy_status_test = 'tests["status"] = responseCode.code === 200;'
    return [
        *(
            build_request_item(
                f"order{assertion}",
                "/order",
                build_test_script(ASSERT_STATUS_200, f"{parse_order}; pm.expect(order{assertion}"),
            )
            for assertion in BODY_ASSERTIONS.splitlines()
        ),
        *(
            build_request_item(assertion, "/order", build_test_script(ASSERT_STATUS_200, assertion))
            for assertion in RESPONSE_ASSERTIONS.splitlines()
        ),
        *(
            build_request_item(assertion, "/order", build_test_script(assertion))
            for assertion in STATUS_ASSERTIONS.splitlines()
        ),
        *(
            build_request_item(
                assertion, "/order", [legacy_status_test, f'tests["test"] = {assertion};']
            )
            for assertion in LEGACY_ASSERTIONS.splitlines()
        ),
        build_request_item(
            "not found", "/nothing", build_test_script("pm.response.to.have.status(404)")
        ),
        build_request_item("redirect", "/moved", build_test_script(ASSERT_STATUS_200)),
        build_request_item(
            "time",
            "/timed",
            build_test_script(
                ASSERT_STATUS_200,
                f"pm.expect(pm.response.responseTime).to.be.below({MAX_RESPONSE_MS})",
            ),
        ),
        build_request_item(
            "legacy time",
            "/timed",
            [legacy_status_test, f'tests["time"] = responseTime < {MAX_RESPONSE_MS};'],
        ),
    ]


def auth_requests() -> list[PostmanObject]:
    client = {"grant_type": "client_credentials", "clientId": USER, "clientSecret": PASSWORD}
    auth_cases = {
        "basic": ("basic", build_auth("basic", username=USER, password=PASSWORD)),
        "digest": ("digest", build_auth("digest", username=USER, password=PASSWORD)),
        "key in a header": ("header", build_auth("apikey", key="X-Api-Key", value="{{key}}")),
        "key in the query": (
            "query",
            build_auth("apikey", key="key", value="{{key}}", **{"in": "query"}),
        ),
        # Newman sends the stored OAuth token, whereas the monitor requests a new token.
        "oauth2": (
            "bearer",
            build_auth("oauth2", accessToken=TOKEN, accessTokenUrl="{{baseUrl}}/token", **client),
        ),
        "inherited bearer": ("bearer", None),
        "no credentials": ("none", {"type": "noauth"}),
    }
    return [
        build_request_item(
            name, f"/private/{path}", build_test_script(ASSERT_STATUS_200), auth=request_auth
        )
        for name, (path, request_auth) in auth_cases.items()
    ]


def build_raw_body(text: str, language: str) -> PostmanObject:
    return {"mode": "raw", "raw": text, "options": {"raw": {"language": language}}}


def echo_requests() -> list[PostmanObject]:
    def build_echo_request(
        name: str, method: str, field: str, expected: str, **request: object
    ) -> PostmanObject:
        script = build_test_script(
            ASSERT_STATUS_200, f"pm.expect(pm.response.json().{field}).to.eql({expected})"
        )
        return build_request_item(name, "/echo", script, method=method, **request)

    form = key_value_list(a="{{product}}", b="1&2=3+4")
    expected_form = '{a: "Green tea", b: "1&2=3+4"}'
    graphql = {
        "query": "query ($a: ID) { order(id: $a) { id } }",
        "variables": '{"a": "{{product}}"}',
    }
    url = {
        "host": ["{{baseUrl}}"],
        "path": ["echo", ":id"],
        "variable": key_value_list(id="42"),
        "query": key_value_list(q="{{product}}"),
    }
    return [
        build_echo_request(
            "JSON",
            "POST",
            "data.body",
            '{a: "Green tea", b: [1]}',
            body=build_raw_body('{"a": "{{product}}", "b": [1]}', "json"),
        ),
        build_echo_request(
            "text",
            "PUT",
            "data.body",
            '"Zoë costs ${5}"',
            body=build_raw_body("Zoë costs ${5}", "text"),
        ),
        build_echo_request(
            "form",
            "PATCH",
            "data.body",
            expected_form,
            body={"mode": "urlencoded", "urlencoded": form},
        ),
        build_echo_request(
            "multipart",
            "POST",
            "data.body",
            expected_form,
            body={"mode": "formdata", "formdata": form},
        ),
        build_echo_request(
            "GraphQL",
            "POST",
            "data.body.variables.a",
            '"Green tea"',
            body={"mode": "graphql", "graphql": graphql},
        ),
        build_echo_request("path variable", "GET", "rest", '["42"]', url=url),
        build_echo_request("query", "GET", "query", '{q: "Green tea"}', url=url),
    ]


def chained_requests() -> list[PostmanObject]:
    session_auth = build_auth("bearer", token="{{session}}")
    notes_path = "/private/bearer/notes"
    save_note_id = [
        'pm.collectionVariables.set("noteId", pm.response.json().id);',
        *build_test_script("pm.response.to.have.status(201)"),
    ]
    assert_same_id = 'pm.expect(pm.response.json().id).to.eql(pm.collectionVariables.get("noteId"))'
    assert_same_text = 'pm.expect(pm.response.json().note.text).to.eql("hello")'
    return [
        build_request_item(
            "sign in",
            "/token",
            [
                *build_test_script(ASSERT_STATUS_200),
                'pm.environment.set("session", pm.response.json().access_token);',
            ],
            method="POST",
        ),
        build_request_item(
            "create",
            notes_path,
            save_note_id,
            method="POST",
            auth=session_auth,
            body=build_raw_body('{"text": "hello"}', "json"),
        ),
        build_request_item(
            "read",
            notes_path + "/{{noteId}}",
            build_test_script(ASSERT_STATUS_200, assert_same_id, assert_same_text),
            auth=session_auth,
        ),
        build_request_item(
            "delete",
            notes_path + "/{{noteId}}",
            build_test_script(ASSERT_STATUS_200),
            method="DELETE",
            auth=session_auth,
        ),
    ]


def requests_by_monitor() -> dict[str, list[PostmanObject]]:
    """Groups the Postman requests. The importer should create one monitor per group.

    Each group has a key, such as `r007`. The name of every request starts with its group's key.
    """
    groups = [
        *([request] for request in assertion_requests() + auth_requests() + echo_requests()),
        chained_requests(),
    ]
    return {
        f"r{index:03}": [{**request, "name": f"r{index:03} {request['name']}"} for request in group]
        for index, group in enumerate(groups)
    }


def build_collection() -> PostmanObject:
    info = {
        "name": "tea",
        "schema": "https://schema.getpostman.com/json/collection/v2.1.0/collection.json",
    }
    items = [request for group in requests_by_monitor().values() for request in group]
    return {
        "info": info,
        "item": items,
        "auth": build_auth("bearer", token="{{key}}"),
        "variable": key_value_list(product="Rum", key=TOKEN),
    }


def build_postman_environment(address: str) -> PostmanObject:
    return {
        "name": "local",
        "values": key_value_list(baseUrl=f"http://{address}", product="Green tea"),
    }
