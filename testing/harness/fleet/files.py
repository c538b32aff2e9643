"""Generates random resources for `hyperverge apply`. The resources vary in syntax too."""

TRICKY_STRINGS = [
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
LABEL_VALUES = ["a", "1.10", "007", "true", "${X}", "*a", 3, False]
# This address is never contacted, because these tests start no agent.
UNUSED_ADDRESS = "127.0.0.1:9"


def pick_random_fields(rng, **fields):
    return {name: value for name, value in fields.items() if rng.random() < 0.5}


def random_monitor(rng, name):
    url = f"http://{UNUSED_ADDRESS}/{rng.randrange(9)}"
    text = rng.choice(TRICKY_STRINGS)
    step = {"name": "one", "path": "/"} | pick_random_fields(rng, method="post", status=204)
    choices = [
        {"url": url}
        | pick_random_fields(
            rng, http={"method": "post", "body": text, "redirects": "0"}, expect={"status": 204}
        ),
        {"target": url, "expect": {"body": text}}
        | pick_random_fields(rng, warn={"schema": {"const": text}}),
        {"type": "TCP", "target": UNUSED_ADDRESS}
        | pick_random_fields(rng, tcp={"steps": [{"expect": text}]}, invert="true"),
        {"type": "tls", "target": UNUSED_ADDRESS}
        | pick_random_fields(rng, warn={"certificate_days": "20%"}, tls={"min_version": 1.3}),
        {"type": "flow", "target": f"http://{UNUSED_ADDRESS}", "flow": {"steps": [step]}},
    ]
    policy = pick_random_fields(
        rng, quorum=rng.choice(["ALL", 1]), failure_rate="off", fail_after=rng.choice([2, 3])
    )
    common_fields = pick_random_fields(
        rng,
        interval=rng.choice([60, "1h 30m"]),
        labels={"v": rng.choice(LABEL_VALUES)},
        policy=policy,
        runbook=None,
    )
    return (
        {"kind": rng.choice(["Monitor", "monitor"]), "name": name}
        | rng.choice(choices)
        | common_fields
    )


def random_maintenance_window(rng, name):
    start, end = rng.choice(
        [("2024-01-07T02:00:00Z", "2024-01-07T04:00:00Z"), ("2099-01-04 02:00", "2099-01-04 04:00")]
    )
    fields = {
        "kind": "maintenance_window",
        "name": name,
        "matchers": {"monitors": "*"},
        "starts_at": start,
        "ends_at": end,
    }
    return fields | pick_random_fields(rng, repeats={"on": "Sunday", "time_zone": "UTC"})


def random_channel(rng, name):
    fields = {
        "kind": "Channel",
        "name": name,
        "type": "Email",
        "config": {"to": "team@example.com"},
    }
    return fields | pick_random_fields(
        rng, default=False, remind_every="1 h", templates={"title": "${x} is down"}
    )


def random_resources(rng, prefix, monitors):
    """Returns random resources of every kind. `${` is escaped, so the CLI expands no variables."""
    names = [f"{prefix}-{number}" for number in range(monitors)]
    component = {"name": "Part"} | pick_random_fields(rng, monitors=names[0], state="UP")
    page = {"kind": "status-page", "name": prefix, "title": "${Shop}"}
    return escape_variables(
        [
            *(random_monitor(rng, name) for name in names),
            *(random_maintenance_window(rng, f".{prefix}{separator}work") for separator in "/-_ "),
            random_channel(rng, prefix),
            {"kind": "route", "name": prefix, "channels": prefix}
            | pick_random_fields(rng, match={"labels": {"v": 3}, "severity": "Critical"}),
            page
            | pick_random_fields(
                rng,
                published=True,
                groups=[{"name": "Group", "parts": [component]}],
                networks="2001:DB8::1/128",
            ),
        ]
    )


def escape_variables(value):
    if isinstance(value, dict):
        return {name: escape_variables(child) for name, child in value.items()}
    if isinstance(value, list):
        return [escape_variables(item) for item in value]
    return value.replace("${", "$${") if isinstance(value, str) else value
