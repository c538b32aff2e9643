"""Starts Gitea for the OpenAPI import test. The proxy simulates a new API version."""

import os
import secrets
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from harness.addresses import split_address
from harness.api import Api
from harness.clock import wait_for
from harness.limits import START_TIMEOUT

from .environment import COMMAND_TIMEOUT_SECONDS, Environment
from .frameworks import ApiUnderTest, SampleOperation, SecondRelease
from .proxy import Proxy, Response, edit_json, override_json_fields

OPENAPI_DOCUMENT_PATH = "/swagger.v1.json"
IMPORTED_OPERATION_TAGS = ("miscellaneous", "settings", "user", "issue")
PARAMETER_VALUES = ("username=ada", "owner=ada", "repo=notes", "index=1", "id=1")
# These operations are expected to fail. They need either a password login, or data that the test
# doesn't create.
FAILING_OPERATIONS = (
    "get-node-info",
    "get-signing-key",
    "get-signing-key-ssh",
    "user-get-oauth2-application-581559",
    "user-check-user-block",
    "user-current-check-following",
    "user-current-get-gpgkey",
    "user-get-hook",
    "user-current-get-key",
    "user-current-check-starring",
    "user-get-tokens",
)
# The responses of these operations don't match Gitea's own schema. Most contain an unexpected null.
NONCONFORMING_OPERATIONS = (
    "issue-search-issues",
    "issue-list-issues",
    "issue-get-comment-reactions",
    "issue-get-issue",
    "issue-get-issue-reactions",
    "issue-get-comments-and-timeline",
    "issue-get-milestones-list",
    "issue-get-milestone",
    "get-user-settings",
    "user-list-activity-feeds",
)
# These settings keep Gitea from contacting other hosts.
CONFIG_TEMPLATE = """\
[server]
HTTP_ADDR = {host}
HTTP_PORT = {port}
ROOT_URL = http://{public}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Warn
"""
SAMPLE_CONTENT: dict[str, dict[str, object]] = {
    "user/repos": {"name": "notes", "auto_init": True},
    "repos/ada/notes/labels": {"name": "bug", "color": "#ee0701"},
    "repos/ada/notes/milestones": {"title": "first"},
    "repos/ada/notes/issues": {"title": "A typo", "labels": [1], "milestone": 1},
    "repos/ada/notes/issues/1/comments": {"body": "Where?"},
}


def start_server(env: Environment, proxy: Proxy) -> str:
    """Starts and populates Gitea, and returns an admin API token."""
    cleanup = env.installation.cleanup
    bin_dir = env.tools / "gitea/bin"
    directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="gitea-")))
    proxy.upstream = env.free_address()
    host, port = split_address(proxy.upstream)
    (directory / "app.ini").write_text(
        CONFIG_TEMPLATE.format(host=host, port=port, public=proxy.address)
    )

    command = ["env", f"HOME={directory}", f"PATH={bin_dir}:{os.environ['PATH']}"]
    # Gitea refuses to run as root.
    if os.getuid() == 0:
        for file in (directory, directory / "app.ini"):
            shutil.chown(file, "nobody")
        command = [
            "setpriv",
            "--reuid=nobody",
            "--regid=nogroup",
            "--clear-groups",
            *command,
            "USER=nobody",
        ]

    command += ["gitea", "--work-path", str(directory), "--config", str(directory / "app.ini")]

    def run_gitea(*arguments: str) -> str:
        return subprocess.check_output(
            [*command, *arguments], cwd=directory, text=True, timeout=COMMAND_TIMEOUT_SECONDS
        )

    run_gitea("migrate")
    user_options = [
        "--username",
        "ada",
        "--email",
        "ada@example.com",
        "--password",
        secrets.token_hex(12),
    ]
    run_gitea("admin", "user", "create", "--admin", "--must-change-password=false", *user_options)
    api = Api(proxy.upstream)
    api.token = run_gitea(
        "admin", "user", "generate-access-token", "--username", "ada", "--scopes", "all", "--raw"
    ).split()[-1]
    env.installation.spawn([*command, "web"], "gitea.log")
    wait_for("Gitea", lambda: api.responds_ok("/api/v1/version"), START_TIMEOUT)

    for path, body in SAMPLE_CONTENT.items():
        api.call("POST", path, body)
    return api.token


def apply_second_release(document: Any) -> None:
    paths = document["paths"]
    paths["/settings/theme"] = paths.pop("/settings/ui")
    paths["/settings/theme"]["get"]["operationId"] = "getTheme"
    paths["/licenses"]["get"]["operationId"] = "listLicenses"
    document["definitions"]["ServerVersion"]["properties"]["version"] = {
        "type": "array",
        "items": {"type": "integer"},
    }


def start_gitea(env: Environment, proxy: Proxy) -> ApiUnderTest:
    token = start_server(env, proxy)

    def simulate_removed_operation(response: Response) -> None:
        response.status = 404

    def simulate_added_operation(response: Response) -> None:
        response.status = 200
        response.headers = {"content-type": "application/json"}
        response.body = b'{"default_theme":"dark"}'

    def deploy_second_release() -> None:
        proxy.rewrites |= {
            OPENAPI_DOCUMENT_PATH: edit_json(apply_second_release),
            "/api/v1/settings/ui": simulate_removed_operation,
            "/api/v1/settings/theme": simulate_added_operation,
            "/api/v1/version": override_json_fields(version=[2, 0]),
        }

    return ApiUnderTest(
        document_path=OPENAPI_DOCUMENT_PATH,
        import_options=[
            "--prefix=gitea",
            *(f"--tag={tag}" for tag in IMPORTED_OPERATION_TAGS),
            *(f"--value={value}" for value in PARAMETER_VALUES),
        ],
        credentials={"API_GITEA_AUTHORIZATION_HEADER_TOKEN_KEY": f"token {token}"},
        sample=SampleOperation("gitea-user-get-current", "/api/v1/user", "id", "created"),
        release=SecondRelease(
            deploy_second_release,
            added=["gitea-get-theme"],
            removed=["gitea-get-general-uisettings"],
            renamed=("gitea-list-license-templates", "gitea-list-licenses"),
            changed="gitea-get-version",
        ),
        expected_paused=[f"gitea-{name}" for name in FAILING_OPERATIONS + NONCONFORMING_OPERATIONS],
        # Use a longer interval, because Gitea hashes the API token on every request, which is slow.
        interval="10s",
    )
