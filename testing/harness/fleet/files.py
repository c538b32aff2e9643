"""Draws resources as people write them in files."""

TEXTS = [
    "plain",
    "${HOME}",
    "$${x}",
    "a: b # c",
    "two\nlines \n\n",
    " 1.10",
    "no",
    "---",
    "ü\t€",
    "'\"",
    "null",
    "${",
]
LABELS = ["a", "1.10", "007", "true", "${X}", "*a", 3, False]
# Nothing checks it, because these tests start no agent.
ADDRESS = "127.0.0.1:9"


def some(draw, **fields):
    return {name: value for name, value in fields.items() if draw.random() < 0.5}


def monitor(draw, name):
    url, text = f"http://{ADDRESS}/{draw.randrange(9)}", draw.choice(TEXTS)
    step = {"name": "one", "path": "/"} | some(draw, method="post", status=204)
    choices = [
        {"url": url}
        | some(
            draw, http={"method": "post", "body": text, "redirects": "0"}, expect={"status": 204}
        ),
        {"target": url, "expect": {"body": text}} | some(draw, warn={"schema": {"const": text}}),
        {"type": "TCP", "target": ADDRESS}
        | some(draw, tcp={"steps": [{"expect": text}]}, invert="true"),
        {"type": "tls", "target": ADDRESS}
        | some(draw, warn={"certificate_days": "20%"}, tls={"min_version": 1.3}),
        {"type": "flow", "target": f"http://{ADDRESS}", "flow": {"steps": [step]}},
    ]
    policy = some(
        draw, quorum=draw.choice(["ALL", 1]), failure_rate="off", fail_after=draw.choice([2, 3])
    )
    shared = some(
        draw,
        interval=draw.choice([60, "1h 30m"]),
        labels={"v": draw.choice(LABELS)},
        policy=policy,
        runbook=None,
    )
    return (
        {"kind": draw.choice(["Monitor", "monitor"]), "name": name} | draw.choice(choices) | shared
    )


def window(draw, name):
    start, end = draw.choice(
        [("2024-01-07T02:00:00Z", "2024-01-07T04:00:00Z"), ("2099-01-04 02:00", "2099-01-04 04:00")]
    )
    fields = {
        "kind": "maintenance_window",
        "name": name,
        "matchers": {"monitors": "*"},
        "starts_at": start,
        "ends_at": end,
    }
    return fields | some(draw, repeats={"on": "Sunday", "time_zone": "UTC"})


def channel(draw, name):
    fields = {
        "kind": "Channel",
        "name": name,
        "type": "Email",
        "config": {"to": "team@example.com"},
    }
    return fields | some(
        draw, default=False, remind_every="1 h", templates={"title": "${x} is down"}
    )


def resources(draw, prefix, monitors):
    """Some of every kind. Their texts are escaped."""
    names = [f"{prefix}-{number}" for number in range(monitors)]
    part = {"name": "Part"} | some(draw, monitors=names[0], state="UP")
    page = {"kind": "status-page", "name": prefix, "title": "${Shop}"}
    return escaped(
        [
            *(monitor(draw, name) for name in names),
            *(window(draw, f".{prefix}{sign}work") for sign in "/-_ "),
            channel(draw, prefix),
            {"kind": "route", "name": prefix, "channels": prefix}
            | some(draw, match={"labels": {"v": 3}, "severity": "Critical"}),
            page
            | some(
                draw,
                published=True,
                groups=[{"name": "Group", "parts": [part]}],
                networks="2001:DB8::1/128",
            ),
        ]
    )


def escaped(value):
    if isinstance(value, dict):
        return {name: escaped(inner) for name, inner in value.items()}
    if isinstance(value, list):
        return [escaped(item) for item in value]
    return value.replace("${", "$${") if isinstance(value, str) else value
