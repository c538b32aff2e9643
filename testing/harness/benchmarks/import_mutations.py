"""Imports randomly mutated files under memory and time limits.

The CLI must convert or reject each file without crashing. No target is contacted.
"""

import json
import random
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

MEMORY_LIMIT_BYTES = 1 << 30
CPU_LIMIT_SECONDS = 10
IMPORT_TIMEOUT_SECONDS = 300
MAX_TEXT_CHARS = 200_000

SEED_URL_LISTS = [
    (
        "ID,Type,Status,Friendly Name,URL/IP,Keyword Type,Keyword Value,Port,Interval\n"
        '1,Keyword,Up,"A, b",https://a.example/?q=1,exists,Error,,5\n'
        "2,Port,Paused,c,2001:db8::1,,,25,60\n3,Heartbeat,Up,d,,,,,\n"
    ),
    (
        "type,name,url,interval,expectedValue,jsonPath,matchMethod\n"
        "http,a,http://a.example,60000,^b,c[0].d,regex\nping,e,nas,15000,,,\n"
    ),
    (
        "sep=;\nOur sites\nHost;Port;Path;Interval (min);timeout_ms;Expected "
        "status;Method;Headers;Active;Tags;Proxy\n"
        "a.example;8.080;/up;1,5;8 000;200 OK, 3xx;HEAD;A: b;yes;c=d|e;\n"
    ),
    (
        "# Ours\nshop=https://u:p@a.example/x?a=1\n- [Blog](https://b.example)\n"
        "tcp://c.example:25 Mail\nd.example\n"
    ),
    (
        '{"monitors": [{"friendly_name": "a", "url": "a.example", "type": 2, "keyword_type": 1, '
        '"keyword_value": "b", "tags": ["c"]}]}'
    ),
]
SEED_TEST_SCRIPT = """const body = pm.response.json(), {id} = body; // A comment.
if (pm.response.code === 200 && body.token) { pm.environment.set("token", `Bearer ${body.token}`) } else { pm.expect.fail() }
pm.test("a", function () { pm.response.to.have.status(200); pm.expect(body.items[0].name).to.be.a("string").and.not.match(/^a+/i) });
body.items.forEach(item => pm.expect(item).to.have.property("id", 1 + 2)); pm.response.to.have.jsonSchema({type: "object"});
tests["b"] = !responseBody.has("c") || responseTime < 200;"""
SEED_REQUEST_BODIES = [
    {
        "mode": "raw",
        "raw": '{"id": "{{$guid}}" /* a */, "n": {{$randomInt}}}',
        "options": {"raw": {"language": "json"}},
    },
    {
        "mode": "formdata",
        "formdata": [{"key": "a", "value": "{{base}}", "contentType": "text/plain"}],
    },
    {"mode": "graphql", "graphql": {"query": "query A { a }", "variables": '{"a": 1}'}},
]
MUTATION_TOKENS = [
    *"\"'`,;|\t\n\r\\/()[]{}.!=#:%-0é🧀\0\ufeff",
    "://",
    "{{",
    "}}",
    "{{base}}",
    "{{host}}",
    "${",
    "1e308",
    "if (a) ",
    "=>",
    "&& a",
    ".not",
    "body = [body, body];",
    "id = id + id;",
]


def mutate_text(rng: random.Random, text: str) -> str:
    for _ in range(rng.choice([1, 1, 2, 6])):
        start = rng.randint(0, len(text))
        end = start + rng.choice([0, 0, 1, 5, 40])
        fragment = rng.choice(
            [
                "",
                rng.choice(MUTATION_TOKENS),
                text[start:end],
                text[rng.randint(0, len(text)) :][:20],
            ]
        )
        repetitions = rng.choice([1, 1, 1, 1, 2, 40, 3000])
        text = (text[:start] + fragment * repetitions + text[end:])[:MAX_TEXT_CHARS]
    return text


def mutate_json(rng: random.Random, value: object) -> object:
    if rng.random() < 0.004:
        return rng.choice([None, -1, True, "", [], {}, [value]])
    if isinstance(value, dict):
        return {
            key: mutate_json(rng, child) for key, child in value.items() if rng.random() > 0.005
        }
    if isinstance(value, list):
        return [mutate_json(rng, child) for child in value * (20 if rng.random() < 0.01 else 1)]
    if isinstance(value, str) and rng.random() < 0.02 + len(value) / 1000:
        return mutate_text(rng, value)
    return value


def generate_mutated_url_list(rng: random.Random) -> bytes:
    return mutate_text(rng, rng.choice(SEED_URL_LISTS)).encode(
        rng.choice(["utf-8", "utf-8-sig", "utf-16", "cp1252"]), "replace"
    )


def generate_mutated_collection(rng: random.Random) -> bytes:
    events = [
        {"listen": "test", "script": {"exec": SEED_TEST_SCRIPT.splitlines()}},
        {
            "listen": "prerequest",
            "script": {"exec": "pm.variables.set('page', 'a' + pm.environment.get('host'))"},
        },
    ]
    login_request = {
        "method": "POST",
        "url": "{{base}}/login",
        "body": rng.choice(SEED_REQUEST_BODIES),
        "header": "Cookie: a=b\nCookie: c=d",
    }
    url = {
        "host": ["{{base}}"],
        "path": [":id"],
        "variable": [{"key": "id", "value": "1"}],
        "query": [{"key": "a", "value": "{{page}}"}],
    }
    scheme = rng.choice(["apikey", "basic", "bearer", "oauth2"])
    credentials = [
        {"key": key, "value": "{{token}}"} for key in ("token", "accessToken", "value", "password")
    ]
    read_request = {"name": "Read", "request": {"url": url}, "event": events}
    collection = {
        "info": {"name": "Shop"},
        "variable": [
            {"key": "base", "value": "https://{{host}}"},
            {"key": "host", "value": "a.example"},
        ],
        "item": [
            {"name": "Sign in", "request": login_request, "event": events},
            {"item": [read_request], "auth": {"type": scheme, scheme: credentials}},
        ],
    }
    return json.dumps(mutate_json(rng, collection)).encode()


GENERATORS_BY_IMPORTER: dict[str, Callable[[random.Random], bytes]] = {
    "postman": generate_mutated_collection,
    "urls": generate_mutated_url_list,
}


def run_import(cli: str, importer: str, path: Path) -> str:
    command = [
        "prlimit",
        f"--as={MEMORY_LIMIT_BYTES}",
        f"--cpu={CPU_LIMIT_SECONDS}",
        "--core=0",
        cli,
        "import",
        importer,
        str(path),
    ]

    try:
        result = subprocess.run(
            command, capture_output=True, check=False, timeout=IMPORT_TIMEOUT_SECONDS
        )
    except subprocess.TimeoutExpired:
        return "failed"
    return {0: "converted", 1: "rejected"}.get(result.returncode, "failed")


def fuzz(cli: str, importer: str, seconds: float, directory: Path) -> bool:
    rng = random.Random()
    outcomes: Counter[str] = Counter()
    path = directory / f"{importer}-input"
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        path.write_bytes(GENERATORS_BY_IMPORTER[importer](rng))
        outcome = run_import(cli, importer, path)
        outcomes[outcome] += 1
        if outcome == "failed":
            print("failed:", path.rename(directory / f"{importer}-{outcomes.total()}"), flush=True)
    print(f"{importer}: {outcomes.total()} inputs: {dict(outcomes)}", flush=True)
    return outcomes["converted"] > 0 and outcomes["failed"] == 0


def main() -> int:
    cli, seconds, directory = sys.argv[1:]
    Path(directory).mkdir(parents=True, exist_ok=True)
    with ThreadPoolExecutor() as pool:
        results = list(
            pool.map(
                lambda importer: fuzz(cli, importer, float(seconds), Path(directory)),
                GENERATORS_BY_IMPORTER,
            )
        )
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
