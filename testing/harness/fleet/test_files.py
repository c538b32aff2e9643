"""Properties of `apply`, `export` and `validate`, with drawn files."""

import json
import os
import random
import re
import subprocess
import time
from pathlib import Path
from unittest.mock import patch

import jsonschema

from harness.clock import to_text

from .case import DEADLINE, IS_CAMPAIGN, PROGRAMS, FleetCase
from .files import ADDRESS, resources

SEED = int(os.environ.get("HYPERVERGE_TEST_SEED", "1"))
MONITORS, ROUNDS = (1100, 200) if IS_CAMPAIGN else (40, 20)
DAY = 86_400
LISTS = ("monitors", "channels", "routes", "maintenance-windows", "status-pages")


class Files(FleetCase):
    def setUp(self):
        super().setUp()
        self.draw, self.environment = random.Random(SEED), {}
        self.repository = self.folder / "repository"
        (self.repository / ".git").mkdir(parents=True)

    def open(self, settings=None):
        super().open(settings)
        self.api.call("DELETE", f"channels/{self.api.items('channels')[0]['id']}")
        self.use_role("admin")

    def use_role(self, role):
        token = self.api.call("POST", "api-tokens", {"name": role, "role": role})["token"]
        self.environment = {
            "HYPERVERGE_URL": f"http://{self.site.address}",
            "HYPERVERGE_TOKEN": token,
        }

    def call(self, *arguments, codes=(0,), **variables):
        environment = {"HOME": str(self.folder)} | self.environment | variables
        options = {
            "stdin": subprocess.DEVNULL,
            "capture_output": True,
            "text": True,
            "timeout": DEADLINE,
        }
        done = subprocess.run(
            [PROGRAMS / "hyperverge", *arguments],
            env=environment,
            cwd=self.repository,
            check=False,
            **options,
        )
        self.assertIn(done.returncode, codes, done.stdout[-1000:] + done.stderr)
        return done

    def write(self, name, content):
        path = self.repository / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content, indent=1))
        return name

    def apply(self, path, *flags, **more):
        return json.loads(
            self.call("apply", "-f", path, "--yes", "--prune", "-o", "json", *flags, **more).stdout
        )

    def revisions(self):
        return {one["id"]: one["revision"] for name in LISTS for one in self.api.items(name)}

    def test_second_apply_changes_nothing_also_a_month_later(self):
        self.open()
        drawn = resources(self.draw, "a", MONITORS)
        soon = {
            "starts_at": to_text(time.time() + DAY),
            "ends_at": to_text(time.time() + DAY + 3600),
        }
        window = {"kind": "MaintenanceWindow", "matchers": {"monitors": "*"}} | soon
        drawn += [
            window | {"name": "once"},
            window | {"name": "daily", "repeats": {"time_zone": "UTC"}},
        ]
        path = self.write("all.json", drawn)
        self.assertTrue(self.apply(path)["applied"])
        before, nothing = self.revisions(), {"applied": True, "unchanged": len(drawn), "items": []}
        self.assertEqual((self.apply(path), self.revisions()), (nothing, before))
        self.plane.stop(kill=False)
        [library] = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
        with patch.dict(
            os.environ, LD_PRELOAD=str(library), FAKETIME="+31d", FAKETIME_DONT_FAKE_MONOTONIC="1"
        ):
            self.plane.start_and_wait()
        self.api.log_in()
        self.assertNotIn("name: once", self.call("export").stdout, "the window is over")
        before = self.revisions()
        self.call("diff", "-f", path, "--prune")
        self.assertEqual((self.apply(path), self.revisions()), (nothing, before))

    def test_export_applies_to_an_empty_installation_and_exports_the_same(self):
        self.open()
        self.apply(self.write("all.json", resources(self.draw, "a", MONITORS)))
        exported = self.call("export").stdout
        self.call("export", "--into", "exported")
        self.call("diff", "-f", "exported", "--prune")
        self.assertNotRegex(
            exported,
            r"(?m)^(source|id|revision|updated_at|enabled|regions):|^---\n(?!kind: \w+\nname:)",
        )
        self.plane.stop(kill=False)
        self.open({"database.url": f"sqlite://{self.folder}/empty.db"})
        self.apply(self.write("exported.yaml", exported))
        self.assertEqual(self.call("export").stdout, exported)

    def test_source_changes_only_its_own_resources(self):
        self.open()
        owned = {}
        for _ in range(ROUNDS):
            source, takes_over = self.draw.choice("abc"), self.draw.random() < 0.2
            names = self.draw.sample("klmnopqr", self.draw.randint(1, 3))
            path = self.write(
                "all.json",
                [
                    {"kind": "Monitor", "name": name, "target": f"http://{ADDRESS}/{source}"}
                    for name in names
                ],
            )
            is_refused = not takes_over and any(owned.get(name, source) != source for name in names)
            flags = ["--source", source, *["--take-over"] * takes_over]
            self.assertEqual(
                self.apply(path, *flags, codes=[5 if is_refused else 0])["applied"], not is_refused
            )
            if not is_refused:
                owned = {
                    name: owner for name, owner in owned.items() if owner != source
                } | dict.fromkeys(names, source)
            stored = {
                one["name"]: (one["source"], one["target"][-1])
                for one in self.api.items("monitors")
            }
            self.assertEqual(stored, {name: (owner, owner) for name, owner in owned.items()})
        source = next(iter(owned.values()))
        self.call("sources", "rename", source, "renamed")
        self.assertRegex(
            self.call("sources", "list").stdout, rf"renamed +{list(owned.values()).count(source)}"
        )

    def test_diff_names_adoption_and_a_folder_that_was_not_read(self):
        self.open()
        self.monitor("a")
        for name in "ab":
            self.write(
                f"{name}/one.json",
                {"kind": "Monitor", "name": name, "target": f"http://{ADDRESS}/"},
            )
        self.assertIn(
            "will now be managed as code (repository)",
            self.call("apply", "-f", "a", "--yes").stdout,
        )
        self.assertIn(
            "Warning: this resource may be defined in a,",
            self.call("diff", "-f", "b", "--prune", codes=[7]).stdout,
        )
        refused = self.call("apply", "-f", ".", "--source", "other", "--yes", codes=[5])
        self.assertNotIn("created", refused.stdout)
        self.assertIn("--take-over", refused.stderr)

    def test_strict_apply_rejects_manual_resources_and_stale_revisions(self) -> None:
        self.open()
        self.monitor("manual")
        self.monitor("unrelated")
        manual = {"kind": "Monitor", "name": "manual", "target": f"http://{ADDRESS}/"}
        self.write(
            "a.json",
            {
                "kind": "Channel",
                "name": "hook",
                "type": "webhook",
                "config": {"url": f"http://{self.site.webhook}/"},
            },
        )
        self.write("b.json", manual)
        before = self.revisions()
        self.assertRegex(
            self.call("diff", "-f", ".", "--strict", codes=[5]).stderr,
            r"b.json:1: manual name.*--take-over",
        )
        [rejected] = self.apply(".", "--strict", codes=[5])["items"]
        self.assertEqual(
            (rejected["name"], rejected["action"], self.revisions()), ("manual", "refused", before)
        )

        self.assertNotIn(
            "resources",
            self.apply(".", "--strict", "--take-over"),
            "it would reveal the webhook's secret",
        )
        for command, source, names in [
            ("monitors", "repository", ["manual"]),
            ("channels", "repository", ["hook"]),
            ("channels", "other", []),
        ]:
            items = json.loads(self.call(command, "list", "--source", source, "--json").stdout)[
                "items"
            ]
            self.assertEqual([item["name"] for item in items], names)

        self.write("b.json", manual | {"revision": 1})
        self.assertIn(
            "b.json:1: manual", self.call("apply", "-f", ".", "--strict", "--yes", codes=[5]).stderr
        )

    def test_export_keeps_windows_that_share_a_name(self) -> None:
        self.open()
        window = {
            "kind": "MaintenanceWindow",
            "name": "deploy",
            "matchers": {"labels": {"team": "a"}},
        }
        self.apply(self.write("window.json", window | {"ends_at": to_text(time.time() + 3600)}))
        for team, duration in [("b", "2h"), ("b", "4h"), ("c", "3h")]:
            created = self.call(
                "maintenance", "create", "deploy", "--label", f"team={team}", "--for", duration
            )
            self.assertRegex(created.stderr, f"Warning: .*{created.stdout.split()[0]}")

        def schedules() -> dict[str, object]:
            return {
                item["id"]: (item["name"], item["matchers"], item["ends_at"])
                for item in self.api.items("maintenance-windows")
            }

        before = schedules()
        self.call("export", "--into", "exported")
        self.call("validate", "-f", "exported")
        self.apply("exported")
        self.assertEqual(schedules(), before)
        self.call("diff", "-f", "exported", "--prune")

    def test_repositories_with_one_name_keep_their_own_resources(self):
        self.open()

        def apply(remote, name, **more):
            self.write(".git/config", f'[remote "origin"]\n\turl = {remote}\n')
            return self.apply(
                self.write(
                    "all.json", {"kind": "Monitor", "name": name, "target": f"http://{ADDRESS}/"}
                ),
                **more,
            )

        apply("git@git.test:shop/ops/monitoring.git", "a")
        apply("git@git.test:search/ops/monitoring.git", "b")
        [refused] = apply("git@git.test:search/ops/monitoring.git", "a", codes=[5])["items"]
        self.assertIn("managed by the repository shop/ops/monitoring", refused["errors"][0]["rule"])
        apply("https://git.test/Shop/ops/monitoring", "c")
        self.assertEqual(
            {one["name"]: one["source"] for one in self.api.items("monitors")},
            {"b": "monitoring", "c": "monitoring"},
        )

    def test_second_export_names_the_files_of_deleted_resources(self):
        self.open()
        ids = [self.monitor(name) for name in "ab"]
        self.assertEqual(self.call("export", "--into", "out").stderr, "")
        self.write("out/monitors/_defaults.yaml", "kind: Defaults")
        for one, named in zip(ids, (["a"], ["a", "b"]), strict=True):
            self.api.call("DELETE", f"monitors/{one}")
            self.assertEqual(
                re.findall(
                    r"out/monitors/(\w+).yaml is not part",
                    self.call("export", "--into", "out").stderr,
                ),
                named,
            )

    def test_malformed_file_is_invalid_input(self):
        shop = f"kind: Monitor\nname: shop\ntarget: http://{ADDRESS}/\n"
        report = json.loads(
            self.call("validate", "-f", self.write("a.yaml", shop), "-o", "json").stdout
        )
        self.assertEqual(report, {"valid": True, "resources": 1, "errors": []})
        for line, cause in [
            ("name: again", "duplicate mapping key `name`"),
            ("notify: [a", "bracket"),
            ("intervall: 5", "known field"),
        ]:
            done = self.call(
                "validate", "-f", self.write("a.yaml", shop + line), "-o", "json", codes=[5]
            )
            report = json.loads(done.stdout)
            self.assertFalse(report["valid"])
            self.assertRegex(report["errors"][0]["field"], r"^a.yaml:\d")
            self.assertIn(cause, report["errors"][0]["rule"])
        refused = self.call("apply", "-f", self.write("a.yaml", shop + "name: again"), codes=[5])
        self.assertNotIn("DuplicateKeyPolicy", refused.stderr)

    def test_viewer_compares_without_the_variables(self):
        self.open()
        shop = {
            "kind": "Monitor",
            "name": "shop",
            "target": f"http://{ADDRESS}/",
            "http": {"auth": {"bearer": "${KEY}"}},
        }
        hook = {
            "kind": "Channel",
            "name": "hook",
            "type": "slack_webhook",
            "config": {"url": "${HOOK}"},
        }
        secret = {"kind": "Secret", "name": "KEY", "hosts": "127.0.0.1", "value": "${KEY}"}
        path = self.write("all.json", [shop, hook, secret])
        self.apply(path, KEY="correct-horse", HOOK=f"http://{self.site.webhook}/services/key")
        self.use_role("viewer")
        self.assertIn("variable KEY is not set", self.call("diff", "-f", path, codes=[1]).stderr)
        self.assertIn(
            "not compared: HOOK, KEY", self.call("diff", "-f", path, "--allow-unset", KEY="").stderr
        )
        self.write(
            path,
            [
                shop | {"target": "http://127.0.0.2:9/"},
                hook,
                hook | {"name": "new", "type": "discord"},
                secret,
            ],
        )
        changes = json.loads(
            self.call("diff", "-f", path, "--allow-unset", "--json", codes=[7]).stdout
        )["items"]
        self.assertEqual(
            {one["name"]: one["action"] for one in changes}, {"shop": "changed", "new": "created"}
        )

    def test_schema_and_validate_accept_offline_what_apply_accepts(self):
        schema = json.loads(self.call("schema").stdout)
        jsonschema.Draft202012Validator.check_schema(schema)
        editor = jsonschema.Draft202012Validator(schema)
        defaults = {
            "kind": "defaults",
            "monitor": {"timeout": "${WAIT:-5s}", "enabled": "${ON:-true}"},
            "Route": {"channels": "a"},
        }
        hook = {
            "kind": "Channel",
            "name": "b",
            "type": "${TYPE:-webhook}",
            "config": {"url": "{{secret.HOOK}}"},
        }
        secret = {
            "kind": "Secret",
            "name": "HOOK",
            "hosts": "127.0.0.1",
            "value": f"http://{self.site.webhook}/hook",
        }
        drawn = [
            *resources(self.draw, "a", MONITORS),
            hook,
            secret,
            {"kind": "Route", "name": "b", "renamed_from": "c"},
        ]
        for name, content in {"_defaults.json": defaults, "all.json": drawn}.items():
            self.write(name, content)
            editor.validate(content)
        self.call("validate", "-f", ".")
        self.open()
        self.apply(".")
        shop = {"kind": "monitor", "name": "shop", "target": f"http://{ADDRESS}/"}
        for wrong in (
            {"intervall": 5},
            {"type": "htp"},
            {"kind": "Page"},
            {"http": {"redirects": "many"}},
            {"enabled": "x"},
        ):
            path = self.write("wrong.json", [shop | wrong])
            self.assertFalse(editor.is_valid([shop | wrong]), wrong)
            for command in ("validate", "diff"):
                self.assertIn(
                    "wrong.json:2: shop", self.call(command, "-f", path, codes=[5]).stderr
                )
