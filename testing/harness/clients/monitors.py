"""Defines a sample monitor of every kind.

The monitors use non-default options, so that the test notices if a client drops a field.
"""

from .client import Json

TARGET_URL = "https://shop.example.com/api"
TARGET_HOST = "shop.example.com"
LOGIN_CREDENTIALS = {"username": "monitor", "password": "example password"}
RESPONSE_SCHEMA = {
    "type": "object",
    "required": ["id"],
    "properties": {"id": {"type": ["integer", "null"]}},
}
AUTH_SCHEMES: Json = {
    "basic": LOGIN_CREDENTIALS,
    "digest": LOGIN_CREDENTIALS,
    "bearer": "example-token",
    "oauth2": {
        "token_url": f"{TARGET_URL}/token",
        "client_id": "id",
        "client_secret": "example",
        "scopes": ["read"],
        "audience": "shop",
    },
    "aws_sigv4": {
        "access_key_id": "EXAMPLE",
        "secret_access_key": "example",
        "session_token": "session",
        "region": "eu-west-1",
        "service": "s3",
    },
}
HTTP_MONITOR_OPTIONS: Json = {
    "interval": "30s",
    "timeout": "8s",
    "regions": ["east", "west"],
    "depends_on": ["shop"],
    "enabled": False,
    "agree": ["certificate"],
    "trace": True,
    "trace_url": "https://traces.example.com/{trace_id}",
    "assert": ["response.status < 400"],
    "measure": {"items": "response.json().count"},
    "network": {"family": "ipv4", "addresses": ["192.0.2.1", "192.0.2.2"], "each_address": True},
    "http": {
        "method": "POST",
        "headers": {"x-api-key": "example", "accept": "text/plain"},
        "body": '{"password": "example"}',
        "body_limit": 4096,
        "compression": True,
        "identify": False,
        "node_header": "x-served-by",
        "challenge": "fail",
        "placeholders": True,
        "redirects": 2,
        "redirects_within": TARGET_URL,
        "verify": False,
        "version": "2",
    },
    "expect": {
        "status": ["200-204", 304],
        "body": "ok",
        "body_regex": "o+k",
        "body_without": "error",
        "headers": {"server": "shop"},
        "latency": "3s",
        "first_byte": "2s",
        "certificate_days": 5,
        "chain_days": 4,
        "schema": RESPONSE_SCHEMA,
    },
    "warn": {
        "latency": "1s",
        "first_byte": "500ms",
        "certificate_days": 20,
        "chain_days": 10,
        "headers": {"age": "0"},
        "assert": ["response.status == 200"],
        "schema": RESPONSE_SCHEMA,
    },
    "policy": {
        "confirm": False,
        "fail_after": 4,
        "recover_after": 3,
        "quorum": {"count": 1},
        "notify_after": "2m",
        "stale_after": "10m",
        "failure_rate": {"degraded": "10%", "down": "60%"},
        "flap": {"changes": 6, "within": "20m", "settle": "5m"},
    },
}
FLOW_STEPS: list[Json] = [
    {
        "name": "create",
        "path": "/orders",
        "method": "POST",
        "headers": {"x-api-key": "example"},
        "body": "{}",
        "status": ["201"],
        "auth": {"basic": LOGIN_CREDENTIALS},
        "take": {"id": "response.json().id"},
        "assert": ["response.status == 201"],
        "warn": {"schema": RESPONSE_SCHEMA},
    },
    {
        "name": "wait",
        "path": "",
        "url": "https://jobs.example.com/{{id}}",
        "until": "response.json().done",
        "every": "2s",
    },
    {"name": "delete", "path": "/orders/{{id}}", "method": "DELETE", "cleanup": True},
]
TCP_STEPS = [
    {"expect_regex": "^220"},
    {"send": "STARTTLS\r\n"},
    {"expect": "220"},
    "starttls",
    {"send_hex": "0d0a"},
    {"expect_hex": "35"},
]


def build_monitor(name: str, target: str, **options: object) -> Json:
    """Builds a monitor.

    Its kind is the first word of its name: `http-stream` has the kind `http`.
    """
    common_fields = {
        "title": "Café",
        "labels": {"team": "payments", "tier": "1"},
        "notify": ["hook"],
        "runbook": f"{TARGET_URL}/runbook",
    }
    return {"name": name, "kind": name.split("-")[0], "target": target, **common_fields, **options}


SAMPLE_MONITORS = [
    build_monitor("http", TARGET_URL, **HTTP_MONITOR_OPTIONS),
    *(
        build_monitor(
            f"http-{scheme.replace('_', '-')}", TARGET_URL, http={"auth": {scheme: value}}
        )
        for scheme, value in AUTH_SCHEMES.items()
    ),
    build_monitor(
        "http-graphql",
        TARGET_URL,
        http={
            "graphql": {
                "query": "query A { shop }",
                "operation_name": "A",
                "variables": {"id": 1, "token": "example"},
            }
        },
        expect={"status": 201},
    ),
    build_monitor(
        "http-stream",
        TARGET_URL,
        interval=45,
        timeout=5,
        expect={"status": "3xx"},
        policy={"quorum": "all", "failure_rate": False},
        http={
            "stream": True,
            "redirects": 0,
            "proxy": "http://user:example@proxy.example.com:3128",
        },
    ),
    build_monitor("flow", "https://shop.example.com", flow={"steps": FLOW_STEPS}),
    build_monitor(
        "websocket",
        f"wss://{TARGET_HOST}/prices",
        websocket={"send": "subscribe", "expect": "EUR", "headers": {"cookie": "a=b"}},
    ),
    build_monitor(
        "grpc",
        f"{TARGET_HOST}:443",
        grpc={"tls": True, "service": "shop.Checkout", "metadata": {"x-api-key": "example"}},
    ),
    build_monitor("tcp", f"{TARGET_HOST}:25", tcp={"steps": TCP_STEPS}),
    build_monitor("tcp-inverted", f"{TARGET_HOST}:443", tcp={"tls": True}, invert=True),
    build_monitor("udp", f"{TARGET_HOST}:7", udp={"send": "ping", "expect": "pong"}),
    build_monitor(
        "udp-hex",
        f"{TARGET_HOST}:7",
        udp={"send_hex": "ff", "expect_hex": "00", "retransmit": True},
    ),
    build_monitor(
        "tls",
        f"{TARGET_HOST}:587",
        expect={"certificate_share": "10%", "chain_share": "5%"},
        warn={"certificate_share": "20%", "chain_share": "15%"},
        tls={
            "starttls": "smtp",
            "alpn": ["smtp"],
            "min_version": "1.3",
            "pins": ["ab" * 32],
            "server_name": "example.com",
            "verify": False,
        },
    ),
    build_monitor(
        "icmp",
        TARGET_HOST,
        expect={"loss": 40, "jitter": "50ms"},
        warn={"loss": 0, "jitter": "10ms"},
        icmp={"packets": 5, "size": 100, "spacing": "300ms", "ttl": 30, "dont_fragment": True},
    ),
    build_monitor(
        "dns",
        TARGET_HOST,
        dns={"record": "MX", "server": "192.0.2.53", "transport": "tcp", "recursion": False},
        warn={"ttl": "5m"},
        expect={
            "answers": ["10 mail.example.com."],
            "answers_only": True,
            "authoritative": False,
            "authority": ["ns.example.com."],
            "rcode": ["NOERROR", "NXDOMAIN"],
            "ttl": "1m",
        },
    ),
    build_monitor(
        "domain",
        "example.com",
        interval="12h",
        domain={"expect_days": 0, "warn_days": 60, "server": "https://rdap.example.com/"},
    ),
    build_monitor(
        "ntp",
        TARGET_HOST,
        ntp={"expect": {"offset": "1s", "stratum": 4}, "warn": {"offset": "100ms", "stratum": 2}},
    ),
    build_monitor("ssh", TARGET_HOST, ssh={"host_keys": ["SHA256:" + "A" * 43]}),
    *(
        build_monitor(kind, TARGET_HOST, login={**LOGIN_CREDENTIALS, "security": "tls"})
        for kind in ("smtp", "imap", "redis")
    ),
    *(
        build_monitor(
            kind,
            TARGET_HOST,
            login={**LOGIN_CREDENTIALS, "security": "starttls", "database": "orders"},
        )
        for kind in ("postgres", "mysql")
    ),
    build_monitor(
        "heartbeat",
        "Nightly backup",
        heartbeat={
            "cron": "0 3 * * *",
            "time_zone": "Europe/London",
            "grace": "20m",
            "warn_after": "10m",
            "max_run": "2h",
            "methods": ["POST"],
        },
    ),
]

# Maps a monitor name to patches that each change one nested field. A faulty client would add
# default values to such a patch, and so reset the neighbouring fields.
NESTED_PATCHES: dict[str, list[Json]] = {
    "http": [
        {"http": {"redirects": 3}},
        {"policy": {"flap": {"changes": 8}}},
        {"expect": {"body": None}},
        {"labels": {"tier": None}},
    ],
    "http-oauth2": [{"http": {"auth": {"oauth2": {"audience": "billing"}}}}],
    "dns": [{"expect": {"ttl": "2m"}}],
    "icmp": [{"icmp": {"size": 200}}],
    "heartbeat": [{"heartbeat": {"grace": "30m"}}],
}
