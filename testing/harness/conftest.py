"""Implements the markers in pytest.ini, and the `--part` option."""

import argparse
import os
import signal
import sys
from dataclasses import dataclass
from functools import partial

import pytest

from .process_group import run_in_process_group

UNSHARE_COMMAND = ("unshare", "--user", "--map-root-user", "--net", "--mount")


@dataclass(frozen=True)
class Shard:
    number: int
    count: int


def parse_shard(text: str) -> Shard:
    number, _, count = text.partition("/")
    if not (number.isdecimal() and count.isdecimal() and 1 <= int(number) <= int(count)):
        raise argparse.ArgumentTypeError(f"expected a value such as 1/3, but got {text!r}")
    return Shard(int(number), int(count))


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--part", type=parse_shard, default="1/1", help="run one shard, such as 1/3")
    parser.addoption("--inside-namespace", action="store_true", help=argparse.SUPPRESS)


def pytest_configure() -> None:
    # Handle SIGTERM like Ctrl-C, so that `finally` blocks still run. This is needed because
    # scripts/with-postgres turns Ctrl-C into SIGTERM.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Puts slow tests first, and selects the tests for this `--part`.

    This hook runs after pytest has applied its `-k` and `-m` filters.
    """
    selected_tests = sorted(items, key=lambda item: not item.get_closest_marker("slow"))
    if "HYPERVERGE_TEST_CAMPAIGN" not in os.environ:
        selected_tests = [
            item for item in selected_tests if not item.get_closest_marker("campaign")
        ]

    shard: Shard = config.getoption("part")
    selected_tests = selected_tests[shard.number - 1 :: shard.count]

    config.hook.pytest_deselected(items=[item for item in items if item not in selected_tests])
    items[:] = selected_tests


@pytest.fixture(autouse=True)
def isolate_namespace_test(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Reruns a test in a child pytest process if the test has the `namespace` marker.

    The child process also runs the test's `setUp`. This process can't enter a user namespace
    itself, because it has threads.
    """
    test = request.node
    if not test.get_closest_marker("namespace") or request.config.getoption("inside_namespace"):
        return

    options = ["--inside-namespace", "--quiet", "--capture=no"]
    command = [*UNSHARE_COMMAND, sys.executable, "-m", "pytest", *options, test.nodeid]
    run_child = partial(run_in_process_group, command, request.config.rootpath)
    monkeypatch.setattr(test, "runtest", run_child)
