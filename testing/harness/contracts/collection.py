"""A Postman collection with the usual tests. Each request has one, so that a disagreement names its cause."""

from typing import Any

from .target import PASSWORD, TIME_LIMIT, TOKEN, USER

Item = dict[str, Any]
OK = "pm.response.to.have.status(200)"
LIMIT = round(TIME_LIMIT * 1000)
# Each follows `pm.expect(order`.
EXPECTATIONS = """\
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
STATEMENTS = """\
pm.response.to.be.json
pm.response.to.have.jsonBody("buyer.name")
pm.response.to.have.jsonSchema({type: "object", required: ["id"], properties: {id: {type: "integer"}}})
pm.response.to.have.header("X-Version")
pm.response.to.have.header("X-Version", "2")
pm.response.to.not.have.header("X-Debug")
pm.expect(pm.response.headers.get("Content-Type")).to.include("application/json")
pm.expect(pm.response.text()).to.include("Green")
pm.expect(pm.response.text()).to.not.include("error")"""
STATUSES = """\
pm.response.to.be.ok
pm.response.to.be.success
pm.response.to.have.status("OK")
pm.response.to.not.be.error
pm.expect(pm.response.code).to.be.oneOf([200, 202])"""
LEGACY = """\
responseBody.has("Green")
JSON.parse(responseBody).id === 42
JSON.parse(responseBody).id == 42
JSON.parse(responseBody).hasOwnProperty("name")
postman.getResponseHeader("X-Version") === "2\""""


def pairs(**values: str) -> list[dict[str, str]]:
    return [{"key": key, "value": value} for key, value in values.items()]


def auth(kind: str, **values: str) -> Item:
    return {"type": kind, kind: pairs(**values)}


def tests(*statements: str) -> list[str]:
    return [f'pm.test("test", function () {{ {statement}; }});' for statement in statements]


def item(name: str, path: str, script: list[str], **request: object) -> Item:
    event = {"listen": "test", "script": {"exec": script}}
    return {
        "name": name,
        "request": {"method": "GET", "url": "{{baseUrl}}" + path, **request},
        "event": [event],
    }


def answers() -> list[Item]:
    read, status = (
        "const order = pm.response.json()",
        'tests["status"] = responseCode.code === 200;',
    )
    return [
        *(
            item(f"order{it}", "/order", tests(OK, f"{read}; pm.expect(order{it}"))
            for it in EXPECTATIONS.splitlines()
        ),
        *(item(it, "/order", tests(OK, it)) for it in STATEMENTS.splitlines()),
        *(item(it, "/order", tests(it)) for it in STATUSES.splitlines()),
        *(item(it, "/order", [status, f'tests["test"] = {it};']) for it in LEGACY.splitlines()),
        item("not found", "/nothing", tests("pm.response.to.have.status(404)")),
        item("redirect", "/moved", tests(OK)),
        item(
            "time", "/timed", tests(OK, f"pm.expect(pm.response.responseTime).to.be.below({LIMIT})")
        ),
        item("legacy time", "/timed", [status, f'tests["time"] = responseTime < {LIMIT};']),
    ]


def credentials() -> list[Item]:
    client = {"grant_type": "client_credentials", "clientId": USER, "clientSecret": PASSWORD}
    kinds = {
        "basic": ("basic", auth("basic", username=USER, password=PASSWORD)),
        "digest": ("digest", auth("digest", username=USER, password=PASSWORD)),
        "key in a header": ("header", auth("apikey", key="X-Api-Key", value="{{key}}")),
        "key in the query": (
            "query",
            auth("apikey", key="key", value="{{key}}", **{"in": "query"}),
        ),
        # Newman sends the stored token, and the monitor asks for a new one.
        "oauth2": (
            "bearer",
            auth("oauth2", accessToken=TOKEN, accessTokenUrl="{{baseUrl}}/token", **client),
        ),
        "inherited bearer": ("bearer", None),
        "no credentials": ("none", {"type": "noauth"}),
    }
    return [
        item(name, f"/private/{path}", tests(OK), auth=given)
        for name, (path, given) in kinds.items()
    ]


def raw(text: str, language: str) -> Item:
    return {"mode": "raw", "raw": text, "options": {"raw": {"language": language}}}


def requests() -> list[Item]:
    def echo(name: str, method: str, part: str, expected: str, **request: object) -> Item:
        script = tests(OK, f"pm.expect(pm.response.json().{part}).to.eql({expected})")
        return item(name, "/echo", script, method=method, **request)

    form, sent = pairs(a="{{product}}", b="1&2=3+4"), '{a: "Green tea", b: "1&2=3+4"}'
    graphql = {
        "query": "query ($a: ID) { order(id: $a) { id } }",
        "variables": '{"a": "{{product}}"}',
    }
    url = {
        "host": ["{{baseUrl}}"],
        "path": ["echo", ":id"],
        "variable": pairs(id="42"),
        "query": pairs(q="{{product}}"),
    }
    return [
        echo(
            "JSON",
            "POST",
            "data.body",
            '{a: "Green tea", b: [1]}',
            body=raw('{"a": "{{product}}", "b": [1]}', "json"),
        ),
        echo("text", "PUT", "data.body", '"Zoë costs ${5}"', body=raw("Zoë costs ${5}", "text")),
        echo("form", "PATCH", "data.body", sent, body={"mode": "urlencoded", "urlencoded": form}),
        echo("multipart", "POST", "data.body", sent, body={"mode": "formdata", "formdata": form}),
        echo(
            "GraphQL",
            "POST",
            "data.body.variables.a",
            '"Green tea"',
            body={"mode": "graphql", "graphql": graphql},
        ),
        echo("path variable", "GET", "rest", '["42"]', url=url),
        echo("query", "GET", "query", '{q: "Green tea"}', url=url),
    ]


def chain() -> list[Item]:
    own, notes = auth("bearer", token="{{session}}"), "/private/bearer/notes"
    keep_id = [
        'pm.collectionVariables.set("noteId", pm.response.json().id);',
        *tests("pm.response.to.have.status(201)"),
    ]
    same_id = 'pm.expect(pm.response.json().id).to.eql(pm.collectionVariables.get("noteId"))'
    same_text = 'pm.expect(pm.response.json().note.text).to.eql("hello")'
    return [
        item(
            "sign in",
            "/token",
            [*tests(OK), 'pm.environment.set("session", pm.response.json().access_token);'],
            method="POST",
        ),
        item(
            "create", notes, keep_id, method="POST", auth=own, body=raw('{"text": "hello"}', "json")
        ),
        item("read", notes + "/{{noteId}}", tests(OK, same_id, same_text), auth=own),
        item("delete", notes + "/{{noteId}}", tests(OK), method="DELETE", auth=own),
    ]


def monitors() -> dict[str, list[Item]]:
    """The requests that each monitor must stand for, by a key that begins their names."""
    groups = [*([one] for one in answers() + credentials() + requests()), chain()]
    return {
        f"r{at:03}": [{**one, "name": f"r{at:03} {one['name']}"} for one in group]
        for at, group in enumerate(groups)
    }


def collection() -> Item:
    info = {
        "name": "tea",
        "schema": "https://schema.getpostman.com/json/collection/v2.1.0/collection.json",
    }
    items = [one for group in monitors().values() for one in group]
    return {
        "info": info,
        "item": items,
        "auth": auth("bearer", token="{{key}}"),
        "variable": pairs(product="Rum", key=TOKEN),
    }


def environment(address: str) -> Item:
    return {"name": "local", "values": pairs(baseUrl=f"http://{address}", product="Green tea")}
