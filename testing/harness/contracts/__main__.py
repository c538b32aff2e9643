"""Imports real APIs and Postman collections, and checks the monitors. The exit code is 1 if something is wrong."""

import argparse
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

from harness.clock import Broken

from . import graphql, newman, public
from .command import Site, new_site
from .frameworks import django, fastapi
from .gitea import gitea
from .openapi import Story

# Each part yields what is wrong.
PARTS: dict[str, Callable[[Site], Iterator[str]]] = {
    "fastapi": lambda site: Story(site, fastapi).play(),
    "django": lambda site: Story(site, django).play(),
    "gitea": lambda site: Story(site, gitea).play(),
    "graphql": graphql.play,
    "newman": newman.play,
}


def play(part: str, programs: Path, tools: Path) -> Iterator[str]:
    with new_site(programs, tools) as site:
        yield from PARTS[part](site)


def count(title: str, problems: Iterator[str]) -> int:
    """Prints the problems as they come."""
    print(title)
    found = 0
    try:
        for problem in problems:
            print(f"  WRONG: {problem}")
            found += 1
    except Broken as error:
        print(f"  BROKEN: {error}")
        found += 1
    return found


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m harness.contracts", description=__doc__)
    parser.add_argument("programs", type=Path, help="the folder with the three programs")
    parser.add_argument("tools", type=Path, help="the folder with venv, newman and gitea")
    parser.add_argument(
        "--collections", type=Path, help="a folder of Postman collections to convert"
    )
    parser.add_argument(
        "--only",
        action="append",
        choices=[*PARTS, "collections"],
        help="a part to run; can be repeated",
    )
    options = parser.parse_args()
    programs, tools = options.programs.resolve(), options.tools.resolve()
    if "collections" in (options.only or []) and not options.collections:
        parser.error("--only collections needs --collections")
    chosen = options.only or [*PARTS, "collections"]
    wrong = sum(count(part, play(part, programs, tools)) for part in PARTS if part in chosen)
    if options.collections and "collections" in chosen:
        wrong += count("collections", public.play(programs, options.collections.resolve()))
    print(f"contracts: {wrong} problems")
    return int(wrong > 0)


sys.exit(main())
