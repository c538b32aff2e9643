"""Generates each API client as docs/guides/api-clients.md describes, and then tests the client."""

import argparse
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from ..clock import HarnessError
from ..installation import Installation
from .cases import all_cases, create_dependencies, require_case_for_every_kind
from .client import Client, Json, run_command
from .python_client import PythonClient
from .round_trip import RoundTripTester
from .typescript_client import TypeScriptClient

REPOSITORY_ROOT = Path(__file__).resolve().parents[3]
GUIDE_MARKDOWN = (REPOSITORY_ROOT / "docs/guides/api-clients.md").read_text()
TYPECHECK_COMMAND = (
    "tsc --strict --noEmit --skipLibCheck --target es2022 --module preserve --types node"
)


def extract_guide_code_block(language: str) -> str:
    [block] = re.findall(rf"^```{language}\n(.*?)^```", GUIDE_MARKDOWN, re.MULTILINE | re.DOTALL)
    return str(block)


@dataclass
class ClientWorkspace:
    directory: Path
    installation: Installation
    document: Json
    env: dict[str, str]

    def generate_client(self, output: str) -> None:
        [command] = [line for line in GUIDE_MARKDOWN.splitlines() if f" -o {output}" in line]
        run_command(self.directory, *shlex.split(command.removeprefix("npx ")))

    def run_example(self, language: str, interpreter: str, file: str) -> None:
        (self.directory / file).write_text(extract_guide_code_block(language))
        output = run_command(self.directory, interpreter, file, env=self.env)
        if output != extract_guide_code_block("text"):
            raise HarnessError(f"the guide's example printed {output!r}")

    def run_round_trips(self, client: Client) -> None:
        create_dependencies(self.installation.api)
        cases = all_cases(f"http://{self.installation.webhook}")
        require_case_for_every_kind(cases, self.document)
        round_trip_tester = RoundTripTester(self.installation.api, client, self.document)
        failures = []
        for case in cases:
            try:
                round_trip_tester.check(case)
            # The Python models raise ValueError when they reject a value.
            except (HarnessError, ValueError) as error:
                failures.append(f"{case.collection} {case.body.get('name', '')}: {error}")

        if failures:
            raise HarnessError("\n".join(failures))
        round_trip_tester.check_other_responses()
        round_trip_tester.check_user_and_organisation()
        print(f"{len(cases)} resources, a user and the organisation kept every field")


def check_python(workspace: ClientWorkspace) -> None:
    workspace.generate_client("python-client")
    workspace.run_example("python", sys.executable, "python-client/example.py")
    url = workspace.env["HYPERVERGE_URL"]
    token = workspace.env["HYPERVERGE_TOKEN"]
    workspace.run_round_trips(PythonClient(workspace.directory / "python-client", url, token))


def check_typescript(workspace: ClientWorkspace) -> None:
    directory = workspace.directory
    (directory / "package.json").write_text('{"type": "module"}')
    shutil.copy(Path(__file__).with_name("driver.ts"), directory)
    workspace.generate_client("hyperverge")
    workspace.run_example("typescript", "tsx", "example.ts")

    pipe = subprocess.PIPE
    with subprocess.Popen(
        ["tsx", "driver.ts"], cwd=directory, env=workspace.env, stdin=pipe, stdout=pipe, text=True
    ) as driver:
        client = TypeScriptClient(driver)
        workspace.run_round_trips(client)
    (directory / "recorded.ts").write_text("\n".join(dict.fromkeys(client.type_checks)))
    run_command(directory, *TYPECHECK_COMMAND.split(), "example.ts", "driver.ts", "recorded.ts")


def check_go(workspace: ClientWorkspace) -> None:
    shutil.copy(REPOSITORY_ROOT / "deploy/openapi-generator/go.yaml", workspace.directory)
    workspace.generate_client("go-client")
    # Build in GOPATH mode, so that Go downloads nothing. The client has only one dependency, and a
    # Debian package installs it in /usr/share/gocode.
    env = {
        **os.environ,
        "GO111MODULE": "off",
        "GOPATH": "/usr/share/gocode",
        "GOTOOLCHAIN": "local",
        "CGO_ENABLED": "0",
    }
    run_command(workspace.directory / "go-client", "go", "build", ".", env=env)


CHECKS_BY_LANGUAGE: dict[str, Callable[[ClientWorkspace], None]] = {
    "python": check_python,
    "typescript": check_typescript,
    "go": check_go,
}


def check_language(language: str, binaries: Path, directory: Path) -> None:
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    with closing(Installation(binaries, directory, {})) as installation:
        # Start the control plane once to create its keys. Then restart it with only the API role,
        # so that no background task can change a resource during the test.
        installation.control_plane.start_and_wait()
        installation.control_plane.shut_down()
        installation.control_plane.start_and_wait("--roles", "api")
        installation.set_up_account()

        document = installation.api.call("GET", "openapi.json")
        (directory / "openapi.json").write_text(json.dumps(document))
        env = {
            **os.environ,
            "HYPERVERGE_URL": f"http://{installation.address}",
            "HYPERVERGE_TOKEN": installation.api.token,
        }
        CHECKS_BY_LANGUAGE[language](ClientWorkspace(directory, installation, document, env))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=Path)
    parser.add_argument(
        "output", type=Path, help="the directory for the generated clients and the logs"
    )
    parser.add_argument("languages", nargs="+", choices=CHECKS_BY_LANGUAGE)

    arguments = parser.parse_args()

    status = 0
    for language in arguments.languages:
        try:
            check_language(language, arguments.binaries, arguments.output.resolve() / language)
            print(f"{language}: passed")
        except HarnessError as error:
            print(f"{language}: FAILED\n{error}")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
