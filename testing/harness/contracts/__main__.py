"""Imports real APIs and Postman collections, and verifies the resulting monitors."""

import argparse
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

from harness.clock import HarnessError

from . import graphql, newman, public
from .environment import Environment, new_environment
from .frameworks import start_django, start_fastapi
from .gitea import start_gitea
from .openapi import OpenApiScenario

# Each scenario yields a message for every problem that it finds.
SCENARIOS_BY_NAME: dict[str, Callable[[Environment], Iterator[str]]] = {
    "fastapi": lambda env: OpenApiScenario(env, start_fastapi).find_problems(),
    "django": lambda env: OpenApiScenario(env, start_django).find_problems(),
    "gitea": lambda env: OpenApiScenario(env, start_gitea).find_problems(),
    "graphql": graphql.find_problems,
    "newman": newman.find_problems,
}


def run_scenario(scenario: str, bin_dir: Path, tools: Path) -> Iterator[str]:
    with new_environment(bin_dir, tools) as env:
        yield from SCENARIOS_BY_NAME[scenario](env)


def report_problems(title: str, problems: Iterator[str]) -> int:
    """Prints each problem as it is found, and returns the total."""
    print(title)
    problem_count = 0
    try:
        for problem in problems:
            print(f"  WRONG: {problem}")
            problem_count += 1
    except HarnessError as error:
        print(f"  BROKEN: {error}")
        problem_count += 1
    return problem_count


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m harness.contracts", description=__doc__)
    parser.add_argument("programs", type=Path, help="the directory that contains the binaries")
    parser.add_argument(
        "tools", type=Path, help="the directory that contains venv, newman and gitea"
    )
    parser.add_argument(
        "--collections", type=Path, help="a directory of Postman collections to convert"
    )
    parser.add_argument(
        "--only",
        action="append",
        choices=[*SCENARIOS_BY_NAME, "collections"],
        help="a part to run; can be repeated",
    )

    options = parser.parse_args()
    bin_dir = options.programs.resolve()
    tools = options.tools.resolve()
    if "collections" in (options.only or []) and not options.collections:
        parser.error("--only collections needs --collections")

    selected_scenarios = options.only or [*SCENARIOS_BY_NAME, "collections"]
    problem_count = sum(
        report_problems(scenario, run_scenario(scenario, bin_dir, tools))
        for scenario in SCENARIOS_BY_NAME
        if scenario in selected_scenarios
    )
    if options.collections and "collections" in selected_scenarios:
        problem_count += report_problems(
            "collections", public.find_problems(bin_dir, options.collections.resolve())
        )
    print(f"contracts: {problem_count} problems")
    return int(problem_count > 0)


sys.exit(main())
