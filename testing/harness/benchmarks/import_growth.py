"""Checks that importing a file ten times as large takes at most twelve times the CPU time."""

import json
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

BASE_MONITOR_COUNT = 800
MAX_GROWTH_FACTOR = 12
RUNS_PER_SIZE = 3
MAX_URL_LIST_ROWS = 200_000
# The importer derives monitor names from URLs, and truncates long names. This URL is long enough to
# make the truncated names collide. The URL is never requested.
LONG_URL = "https://shop.example/" + "a" * 80


def build_openapi_document(count: int) -> object:
    def build_path_item(number: int) -> object:
        schema = {"$ref": f"#/components/schemas/s{number}"}
        return {
            "get": {"responses": {"200": {"content": {"application/json": {"schema": schema}}}}}
        }

    schemas = {
        f"s{index}": {"properties": {"owner": {"$ref": "#/components/schemas/s0"}}}
        for index in range(count)
    }
    paths = {f"/{'a' * 80}/{index}": build_path_item(index) for index in range(count)}
    return {
        "openapi": "3.0.0",
        "servers": [{"url": LONG_URL}],
        "paths": paths,
        "components": {"schemas": schemas},
    }


def build_blackbox_config(count: int) -> object:
    rules = [{"source_labels": ["__address__"], "target_label": "__param_target"}]
    static_configs = [{"targets": [f"{LONG_URL}/{index}" for index in range(count)]}]
    return {
        "scrape_configs": [
            {
                "job_name": "a",
                "metrics_path": "/probe",
                "static_configs": static_configs,
                "relabel_configs": rules,
            }
        ]
    }


INPUT_GENERATORS: dict[str, Callable[[int], object]] = {
    "gatus": lambda count: {
        "endpoints": [
            {"name": f"{LONG_URL}{index}", "url": LONG_URL, "conditions": ["[BODY].a == 1"]}
            for index in range(count)
        ]
    },
    "uptime-kuma": lambda count: {
        "monitorList": [
            {"id": index, "name": LONG_URL, "type": "http", "url": LONG_URL}
            for index in range(count)
        ]
    },
    "openstatus": lambda count: {
        f"{LONG_URL}{index}": {"kind": "http", "request": {"url": LONG_URL}}
        for index in range(count)
    },
    "blackbox": build_blackbox_config,
    "openapi": build_openapi_document,
    "postman": lambda count: {
        "item": [{"name": f"{LONG_URL}{index}", "request": LONG_URL} for index in range(count)]
    },
    "urls": lambda count: "".join(f"{LONG_URL}/{index}\n" for index in range(count)),
}


def measure_import_cpu_seconds(cli: Path, kind: str, count: int) -> float:
    def child_cpu_seconds() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        content = INPUT_GENERATORS[kind](count)
        file.write(content if isinstance(content, str) else json.dumps(content))
        file.flush()
        cpu_before = child_cpu_seconds()
        result = subprocess.run(
            [cli, "import", kind, file.name], capture_output=True, text=True, check=False
        )
        assert result.stdout.count("kind: Monitor") == count, result.stderr[-500:]
        return child_cpu_seconds() - cpu_before


def check_longest_url_list_imports(cli: Path) -> None:
    """Fails unless the CLI imports a URL list of the maximum length within 1 GiB of memory."""
    rows = "".join(
        f"Shop {index},https://shop{index}.example/health,30s,200,ok,team=a\n"
        for index in range(MAX_URL_LIST_ROWS)
    )
    command = ["prlimit", f"--as={1 << 30}", str(cli), "import", "urls", "-"]
    result = subprocess.run(
        command,
        input=f"name,url,interval,status,text,tags\n{rows}",
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.stdout.count("kind: Monitor") == MAX_URL_LIST_ROWS, result.stderr[-500:]


def main() -> int:
    cli = Path(sys.argv[1]) / "hyperverge"
    growth_factors = []
    for kind in INPUT_GENERATORS:
        small_seconds, large_seconds = (
            min(measure_import_cpu_seconds(cli, kind, count) for _ in range(RUNS_PER_SIZE))
            for count in (BASE_MONITOR_COUNT, 10 * BASE_MONITOR_COUNT)
        )
        growth_factors.append(large_seconds / small_seconds)
        print(
            f"{kind}: {small_seconds:.2f} s and {large_seconds:.2f} s, "
            f"{large_seconds / small_seconds:.1f} times",
            flush=True,
        )
    check_longest_url_list_imports(cli)
    return int(max(growth_factors) > MAX_GROWTH_FACTOR)


if __name__ == "__main__":
    sys.exit(main())
