"""Converts files of each format, and then ten times as large ones. The exit code is 1 if that costs over 12 times the CPU time."""

import json
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

COUNT, GROWTH, RUNS = 800, 12, 3
MAX_ROWS = 200_000
# Their names differ only beyond the length of a name. They are converted, and never asked.
URL = "https://shop.example/" + "a" * 80


def openapi(count: int) -> object:
    def operation(number: int) -> object:
        schema = {"$ref": f"#/components/schemas/s{number}"}
        return {
            "get": {"responses": {"200": {"content": {"application/json": {"schema": schema}}}}}
        }

    schemas = {
        f"s{n}": {"properties": {"owner": {"$ref": "#/components/schemas/s0"}}}
        for n in range(count)
    }
    paths = {f"/{'a' * 80}/{n}": operation(n) for n in range(count)}
    return {
        "openapi": "3.0.0",
        "servers": [{"url": URL}],
        "paths": paths,
        "components": {"schemas": schemas},
    }


def blackbox(count: int) -> object:
    rules = [{"source_labels": ["__address__"], "target_label": "__param_target"}]
    static = [{"targets": [f"{URL}/{n}" for n in range(count)]}]
    return {
        "scrape_configs": [
            {
                "job_name": "a",
                "metrics_path": "/probe",
                "static_configs": static,
                "relabel_configs": rules,
            }
        ]
    }


FORMATS: dict[str, Callable[[int], object]] = {
    "gatus": lambda count: {
        "endpoints": [
            {"name": f"{URL}{n}", "url": URL, "conditions": ["[BODY].a == 1"]} for n in range(count)
        ]
    },
    "uptime-kuma": lambda count: {
        "monitorList": [{"id": n, "name": URL, "type": "http", "url": URL} for n in range(count)]
    },
    "openstatus": lambda count: {
        f"{URL}{n}": {"kind": "http", "request": {"url": URL}} for n in range(count)
    },
    "blackbox": blackbox,
    "openapi": openapi,
    "postman": lambda count: {
        "item": [{"name": f"{URL}{n}", "request": URL} for n in range(count)]
    },
    "urls": lambda count: "".join(f"{URL}/{n}\n" for n in range(count)),
}


def cpu_seconds(program: Path, kind: str, count: int) -> float:
    def spent() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        content = FORMATS[kind](count)
        file.write(content if isinstance(content, str) else json.dumps(content))
        file.flush()
        before = spent()
        done = subprocess.run(
            [program, "import", kind, file.name], capture_output=True, text=True, check=False
        )
        assert done.stdout.count("kind: Monitor") == count, done.stderr[-500:]
        return spent() - before


def import_longest_list(program: Path) -> None:
    """Fails unless a list at the row limit can be imported with 1 GiB of memory."""
    rows = "".join(
        f"Shop {n},https://shop{n}.example/health,30s,200,ok,team=a\n" for n in range(MAX_ROWS)
    )
    command = ["prlimit", f"--as={1 << 30}", str(program), "import", "urls", "-"]
    done = subprocess.run(
        command,
        input=f"name,url,interval,status,text,tags\n{rows}",
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.stdout.count("kind: Monitor") == MAX_ROWS, done.stderr[-500:]


def main() -> int:
    program, growths = Path(sys.argv[1]) / "hyperverge", []
    for kind in FORMATS:
        few, many = (
            min(cpu_seconds(program, kind, count) for _ in range(RUNS))
            for count in (COUNT, 10 * COUNT)
        )
        growths.append(many / few)
        print(f"{kind}: {few:.2f} s and {many:.2f} s, {many / few:.1f} times", flush=True)
    import_longest_list(program)
    return int(max(growths) > GROWTH)


if __name__ == "__main__":
    sys.exit(main())
