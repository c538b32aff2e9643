"""A real Gitea with a little content. The proxy plays its second release."""

import os
import secrets
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from harness.addresses import split
from harness.api import Api
from harness.clock import wait_for
from harness.limits import START_DEADLINE

from .command import COMMAND_DEADLINE, Site
from .frameworks import Release, Sample, Subject
from .proxy import Answer, Proxy, in_json, with_fields

DOCUMENT = "/swagger.v1.json"
TAGS = ("miscellaneous", "settings", "user", "issue")
VALUES = ("username=ada", "owner=ada", "repo=notes", "index=1", "id=1")
# This Gitea has nothing to give for these, or wants a password.
REFUSED = """get-node-info get-signing-key get-signing-key-ssh user-get-oauth2-application-581559 user-check-user-block
    user-current-check-following user-current-get-gpgkey user-get-hook user-current-get-key user-current-check-starring
    user-get-tokens"""
# These answers break Gitea's own document, most of them with a null.
UNLIKE_DOCUMENT = """issue-search-issues issue-list-issues issue-get-comment-reactions issue-get-issue issue-get-issue-reactions
    issue-get-comments-and-timeline issue-get-milestones-list issue-get-milestone get-user-settings user-list-activity-feeds"""
# Gitea asks no other host with these settings.
SETTINGS = """\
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
CONTENT: dict[str, dict[str, object]] = {
    "user/repos": {"name": "notes", "auto_init": True},
    "repos/ada/notes/labels": {"name": "bug", "color": "#ee0701"},
    "repos/ada/notes/milestones": {"title": "first"},
    "repos/ada/notes/issues": {"title": "A typo", "labels": [1], "milestone": 1},
    "repos/ada/notes/issues/1/comments": {"body": "Where?"},
}


def start(site: Site, proxy: Proxy) -> str:
    """Returns a token of the administrator."""
    cleanup, programs = site.installation.cleanup, site.tools / "gitea/bin"
    folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="gitea-")))
    proxy.upstream = site.free_address()
    host, port = split(proxy.upstream)
    (folder / "app.ini").write_text(SETTINGS.format(host=host, port=port, public=proxy.address))
    command = ["env", f"HOME={folder}", f"PATH={programs}:{os.environ['PATH']}"]
    # Gitea does not run as root.
    if os.getuid() == 0:
        for owned in (folder, folder / "app.ini"):
            shutil.chown(owned, "nobody")
        command = [
            "setpriv",
            "--reuid=nobody",
            "--regid=nogroup",
            "--clear-groups",
            *command,
            "USER=nobody",
        ]
    command += ["gitea", "--work-path", str(folder), "--config", str(folder / "app.ini")]

    def run(*arguments: str) -> str:
        return subprocess.check_output(
            [*command, *arguments], cwd=folder, text=True, timeout=COMMAND_DEADLINE
        )

    run("migrate")
    user = ["--username", "ada", "--email", "ada@example.com", "--password", secrets.token_hex(12)]
    run("admin", "user", "create", "--admin", "--must-change-password=false", *user)
    api = Api(proxy.upstream)
    api.token = run(
        "admin", "user", "generate-access-token", "--username", "ada", "--scopes", "all", "--raw"
    ).split()[-1]
    site.installation.spawn([*command, "web"], "gitea.log")
    wait_for("Gitea", lambda: api.accepts("/api/v1/version"), START_DEADLINE)
    for path, body in CONTENT.items():
        api.call("POST", path, body)
    return api.token


def change_document(document: Any) -> None:
    paths = document["paths"]
    paths["/settings/theme"] = paths.pop("/settings/ui")
    paths["/settings/theme"]["get"]["operationId"] = "getTheme"
    paths["/licenses"]["get"]["operationId"] = "listLicenses"
    document["definitions"]["ServerVersion"]["properties"]["version"] = {
        "type": "array",
        "items": {"type": "integer"},
    }


def gitea(site: Site, proxy: Proxy) -> Subject:
    token = start(site, proxy)

    def removed(answer: Answer) -> None:
        answer.status = 404

    def added(answer: Answer) -> None:
        answer.status, answer.headers, answer.body = (
            200,
            {"content-type": "application/json"},
            b'{"default_theme":"dark"}',
        )

    def deploy() -> None:
        proxy.rewrites |= {
            DOCUMENT: in_json(change_document),
            "/api/v1/settings/ui": removed,
            "/api/v1/settings/theme": added,
            "/api/v1/version": with_fields(version=[2, 0]),
        }

    return Subject(
        document=DOCUMENT,
        options=[
            "--prefix=gitea",
            *(f"--tag={tag}" for tag in TAGS),
            *(f"--value={value}" for value in VALUES),
        ],
        credentials={"API_GITEA_AUTHORIZATION_HEADER_TOKEN_KEY": f"token {token}"},
        sample=Sample("gitea-user-get-current", "/api/v1/user", "id", "created"),
        release=Release(
            deploy,
            added=["gitea-get-theme"],
            removed=["gitea-get-general-uisettings"],
            renamed=("gitea-list-license-templates", "gitea-list-licenses"),
            changed="gitea-get-version",
        ),
        paused=[f"gitea-{name}" for name in f"{REFUSED} {UNLIKE_DOCUMENT}".split()],
        # Gitea hashes the token of each request, which takes much CPU time.
        interval="10s",
    )
