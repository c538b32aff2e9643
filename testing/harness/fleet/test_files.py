"""Tests `apply`, `export` and `validate` with randomly generated files."""

import json
import os
import random
import re
import subprocess
import time
from pathlib import Path
from unittest.mock import patch

import jsonschema

from harness.clock import format_timestamp

from .case import BIN_DIR, IS_CAMPAIGN, TIMEOUT, FleetCase
from .files import UNUSED_ADDRESS, random_resources

SEED = int(os.environ.get("HYPERVERGE_TEST_SEED", "1"))
MONITOR_COUNT = 1100 if IS_CAMPAIGN else 40
APPLY_ROUND_COUNT = 200 if IS_CAMPAIGN else 20
SECONDS_PER_DAY = 86_400
COLLECTIONS = ("monitors", "channels", "routes", "maintenance-windows", "status-pages")


class Files(FleetCase):
    def setUp(self):
        super().setUp()
        self.rng = random.Random(SEED)
        self.environment = {}
        self.repository = self.directory / "repository"
        (self.repository / ".git").mkdir(parents=True)

    def start_control_plane(self, settings=None):
        super().start_control_plane(settings)
        self.api.call("DELETE", f"channels/{self.api.items('channels')[0]['id']}")
        self.use_role("admin")

    def use_role(self, role):
        token = self.api.call("POST", "api-tokens", {"name": role, "role": role})["token"]
        self.environment = {
            "HYPERVERGE_URL": f"http://{self.installation.address}",
            "HYPERVERGE_TOKEN": token,
        }

    def run_cli(self, *arguments, codes=(0,), **variables):
        environment = {"HOME": str(self.directory)} | self.environment | variables
        options = {
            "stdin": subprocess.DEVNULL,
            "capture_output": True,
            "text": True,
            "timeout": TIMEOUT,
        }
        process = subprocess.run(
            [BIN_DIR / "hyperverge", *arguments],
            env=environment,
            cwd=self.repository,
            check=False,
            **options,
        )
        self.assertIn(process.returncode, codes, process.stdout[-1000:] + process.stderr)
        return process

    def write(self, name, content):
        path = self.repository / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content, indent=1))
        return name

    def apply(self, path, *flags, **options):
        return json.loads(
            self.run_cli(
                "apply", "-f", path, "--yes", "--prune", "-o", "json", *flags, **options
            ).stdout
        )

    def revisions_by_id(self):
        return {
            item["id"]: item["revision"] for name in COLLECTIONS for item in self.api.items(name)
        }

    def test_second_apply_changes_nothing_even_a_month_later(self):
        self.start_control_plane()
        resources = random_resources(self.rng, "a", MONITOR_COUNT)
        future_period = {
            "starts_at": format_timestamp(time.time() + SECONDS_PER_DAY),
            "ends_at": format_timestamp(time.time() + SECONDS_PER_DAY + 3600),
        }
        window = {"kind": "MaintenanceWindow", "matchers": {"monitors": "*"}} | future_period
        resources += [
            window | {"name": "once"},
            window | {"name": "daily", "repeats": {"time_zone": "UTC"}},
        ]
        path = self.write("all.json", resources)
        self.assertTrue(self.apply(path)["applied"])

        revisions_before = self.revisions_by_id()
        no_changes = {"applied": True, "unchanged": len(resources), "items": []}
        self.assertEqual((self.apply(path), self.revisions_by_id()), (no_changes, revisions_before))

        self.control_plane.stop(kill=False)
        [faketime_library] = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
        with patch.dict(
            os.environ,
            LD_PRELOAD=str(faketime_library),
            FAKETIME="+31d",
            FAKETIME_DONT_FAKE_MONOTONIC="1",
        ):
            self.control_plane.start_and_wait()
        self.api.log_in()
        self.assertNotIn("name: once", self.run_cli("export").stdout, "the window is over")

        revisions_before = self.revisions_by_id()
        self.run_cli("diff", "-f", path, "--prune")
        self.assertEqual((self.apply(path), self.revisions_by_id()), (no_changes, revisions_before))

    def test_export_round_trips_through_empty_installation(self):
        self.start_control_plane()
        self.apply(self.write("all.json", random_resources(self.rng, "a", MONITOR_COUNT)))
        exported_yaml = self.run_cli("export").stdout
        self.run_cli("export", "--into", "exported")
        self.run_cli("diff", "-f", "exported", "--prune")
        self.assertNotRegex(
            exported_yaml,
            r"(?m)^(source|id|revision|updated_at|enabled|regions):|^---\n(?!kind: \w+\nname:)",
        )

        self.control_plane.stop(kill=False)
        self.start_control_plane({"database.url": f"sqlite://{self.directory}/empty.db"})
        self.apply(self.write("exported.yaml", exported_yaml))
        self.assertEqual(self.run_cli("export").stdout, exported_yaml)

    def test_apply_leaves_resources_of_other_sources_unchanged(self):
        self.start_control_plane()
        source_by_name = {}
        for _ in range(APPLY_ROUND_COUNT):
            source = self.rng.choice("abc")
            takes_over = self.rng.random() < 0.2
            names = self.rng.sample("klmnopqr", self.rng.randint(1, 3))
            path = self.write(
                "all.json",
                [
                    {"kind": "Monitor", "name": name, "target": f"http://{UNUSED_ADDRESS}/{source}"}
                    for name in names
                ],
            )
            is_rejected = not takes_over and any(
                source_by_name.get(name, source) != source for name in names
            )
            flags = ["--source", source]
            if takes_over:
                flags.append("--take-over")
            self.assertEqual(
                self.apply(path, *flags, codes=[5 if is_rejected else 0])["applied"],
                not is_rejected,
            )
            if not is_rejected:
                source_by_name = {
                    name: owner for name, owner in source_by_name.items() if owner != source
                } | dict.fromkeys(names, source)
            stored_monitors = {
                monitor["name"]: (monitor["source"], monitor["target"][-1])
                for monitor in self.api.items("monitors")
            }
            self.assertEqual(
                stored_monitors, {name: (owner, owner) for name, owner in source_by_name.items()}
            )

        source = next(iter(source_by_name.values()))
        self.run_cli("sources", "rename", source, "renamed")
        stdout = self.run_cli("sources", "list").stdout
        self.assertRegex(stdout, rf"renamed +{list(source_by_name.values()).count(source)}")

    def monitor_names(self) -> list[str]:
        return [monitor["name"] for monitor in self.api.items("monitors")]

    def write_monitor(self, path: str) -> None:
        monitor = {"name": Path(path).stem, "target": f"http://{UNUSED_ADDRESS}/"}
        self.write(path, {"kind": "Monitor"} | monitor)

    def test_prune_follows_moved_files_but_spares_other_directories(self) -> None:
        self.start_control_plane()
        for path in ("a/a1.json", "a/a2.json", "a/a3.json", "b/b1.json"):
            self.write_monitor(path)
        self.apply("a")
        self.assertEqual(self.apply("b")["unread_paths"], ["a"])
        self.assertEqual(self.monitor_names(), ["a1", "a2", "a3", "b1"])

        # An old commit doesn't have the other job's directory.
        (self.repository / "b/b1.json").unlink()
        (self.repository / "b").rmdir()
        (self.repository / "a").rename(self.repository / "moved")
        (self.repository / "moved/a3.json").unlink()
        self.apply("moved/a1.json", "-f", "moved/a2.json")
        self.assertEqual(self.monitor_names(), ["a1", "a2", "b1"])

        self.apply("moved/a1.json")
        self.assertEqual(self.monitor_names(), ["a1", "a2", "b1"])

    def test_prune_spares_a_file_that_moved_to_another_job(self) -> None:
        self.start_control_plane()
        for path in ("a/a1.json", "a/a2.json", "b/b1.json"):
            self.write_monitor(path)
        self.apply("a")
        self.apply("b")
        (self.repository / "a/a2.json").rename(self.repository / "b/a2.json")
        self.apply("a")
        self.assertEqual(self.monitor_names(), ["a1", "a2", "b1"])

    def test_prune_spares_a_renamed_monitor_beside_a_broken_file(self) -> None:
        self.start_control_plane()
        for path in ("a/a1.json", "a/a2.json", "b/b1.json"):
            self.write_monitor(path)
        self.apply("a")
        self.apply("b")
        moved = json.loads((self.repository / "a/a2.json").read_text())
        (self.repository / "a/a2.json").unlink()
        self.write("b/b2.json", moved | {"name": "b2", "renamed_from": "a2"})
        (self.repository / "b/b1.json").write_text("{")
        self.apply("a")
        self.assertEqual(self.monitor_names(), ["a1", "a2", "b1"])

    def test_prune_spares_the_other_half_of_a_split_directory(self) -> None:
        self.start_control_plane()
        for path in ("all/a1.json", "all/b1.json", "all/gone.json"):
            self.write_monitor(path)
        self.apply("all")
        (self.repository / "all").rename(self.repository / "a")
        (self.repository / "a/b1.json").unlink()
        (self.repository / "a/gone.json").unlink()
        self.write_monitor("b/b1.json")
        self.assertEqual(self.apply("a")["unread_paths"], ["b"])
        self.assertEqual(self.monitor_names(), ["a1", "b1"])

    def test_two_directories_cannot_define_one_name_differently(self) -> None:
        self.start_control_plane()
        self.write_monitor("a/shop.json")
        self.apply("a")
        monitor = {"kind": "Monitor", "name": "shop", "target": f"http://{UNUSED_ADDRESS}/other"}
        self.write("b/shop.json", monitor)
        stderr = self.run_cli("apply", "-f", "b", "--yes", "--prune", codes=[5]).stderr
        self.assertIn("a/shop.json:1 defines the same name differently", stderr)

    def test_ownership_error_separates_the_resource_from_its_field(self) -> None:
        self.start_control_plane()
        self.write_monitor("a/shop.json")
        self.apply("a")
        stderr = self.run_cli("apply", "-f", "a", "--yes", "--source", "other", codes=[5]).stderr
        self.assertIn("shop: name belongs to a resource managed by the source", stderr)

    def test_prune_spares_other_directories_without_git(self) -> None:
        self.start_control_plane()
        for path in ("a/a1.json", "a/a2.json", "b/b1.json", "../generated.json"):
            self.write_monitor(path)
        self.apply("a")
        self.apply("b", "-f", "../generated.json")
        (self.repository / ".git").rmdir()
        (self.repository / "a/a2.json").unlink()
        self.apply("a", "--source", "repository")
        self.assertEqual(self.monitor_names(), ["a1", "b1", "generated"])

    def test_diff_needs_the_variables_in_names(self) -> None:
        self.start_control_plane()
        monitor = {"kind": "Monitor", "name": "${ENV}-www", "target": f"http://{UNUSED_ADDRESS}/"}
        path = self.write("a.json", monitor)
        stderr = self.run_cli("diff", "-f", path, "--allow-unset", codes=[1]).stderr
        self.assertIn("name uses the unset variable ENV", stderr)

    def test_diff_names_the_variables_of_a_new_monitor(self) -> None:
        self.start_control_plane()
        monitor = {"kind": "Monitor", "name": "www", "target": f"http://{UNUSED_ADDRESS}/"}
        path = self.write("a.json", monitor | {"labels": {"stage": "${STAGE}"}})
        stdout = self.run_cli("diff", "-f", path, "--allow-unset", codes=[7]).stdout
        self.assertNotIn("unset.invalid", stdout)

        self.write("a.json", monitor | {"interval": "${EVERY}"})
        stderr = self.run_cli("diff", "-f", path, "--allow-unset", codes=[5]).stderr
        self.assertRegex(stderr, "interval.* uses the unset variable EVERY")

    def test_adoption_and_takeover_need_their_flags(self):
        self.start_control_plane()
        self.create_monitor("a")
        self.write_monitor("a/a.json")
        stdout = self.run_cli("apply", "-f", "a", "--yes", "--adopt").stdout
        self.assertIn("will now be managed as code (repository)", stdout)

        rejected_run = self.run_cli(
            "apply", "-f", ".", "--source", "other", "--yes", "--adopt", codes=[5]
        )
        self.assertNotIn("created", rejected_run.stdout)
        self.assertIn("--take-over", rejected_run.stderr)

    def test_strict_apply_rejects_manual_resources_and_stale_revisions(self) -> None:
        self.start_control_plane()
        self.create_monitor("manual")
        self.create_monitor("unrelated")
        manual_monitor = {
            "kind": "Monitor",
            "name": "manual",
            "target": f"http://{UNUSED_ADDRESS}/",
        }
        self.write(
            "a.json",
            {
                "kind": "Channel",
                "name": "hook",
                "type": "webhook",
                "config": {"url": f"http://{self.installation.webhook}/"},
            },
        )
        self.write("b.json", manual_monitor)

        revisions_before = self.revisions_by_id()
        stderr = self.run_cli("diff", "-f", ".", codes=[5]).stderr
        self.assertRegex(stderr, r"b.json:1: manual: name.*--adopt")

        [rejected_item] = self.apply(".", "--strict", codes=[5])["items"]
        self.assertEqual(
            (rejected_item["name"], rejected_item["action"], self.revisions_by_id()),
            ("manual", "refused", revisions_before),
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
            items = json.loads(self.run_cli(command, "list", "--source", source, "--json").stdout)[
                "items"
            ]
            self.assertEqual([item["name"] for item in items], names)

        self.write("b.json", manual_monitor | {"revision": 1})
        stderr = self.run_cli("apply", "-f", ".", "--yes", codes=[5]).stderr
        self.assertIn("b.json:1: manual", stderr)

    def test_export_keeps_windows_that_share_a_name(self) -> None:
        self.start_control_plane()
        window = {
            "kind": "MaintenanceWindow",
            "name": "deploy",
            "matchers": {"labels": {"team": "a"}},
        }
        self.apply(
            self.write("window.json", window | {"ends_at": format_timestamp(time.time() + 3600)})
        )
        for team, duration in [("b", "2h"), ("b", "4h"), ("c", "3h")]:
            create_result = self.run_cli(
                "maintenance", "create", "deploy", "--label", f"team={team}", "--for", duration
            )
            self.assertRegex(create_result.stderr, f"Warning: .*{create_result.stdout.split()[0]}")

        def window_schedules_by_id() -> dict[str, object]:
            return {
                item["id"]: (item["name"], item["matchers"], item["ends_at"])
                for item in self.api.items("maintenance-windows")
            }

        schedules_before = window_schedules_by_id()
        self.run_cli("export", "--into", "exported")
        self.run_cli("validate", "-f", "exported")
        self.apply("exported", "--adopt")
        self.assertEqual(window_schedules_by_id(), schedules_before)
        self.run_cli("diff", "-f", "exported", "--prune")

    def test_repositories_with_same_name_keep_separate_resources(self):
        self.start_control_plane()

        def apply(remote, name, **options):
            self.write(".git/config", f'[remote "origin"]\n\turl = {remote}\n')
            return self.apply(
                self.write(
                    "all.json",
                    {"kind": "Monitor", "name": name, "target": f"http://{UNUSED_ADDRESS}/"},
                ),
                **options,
            )

        apply("git@git.test:shop/ops/monitoring.git", "a")
        apply("git@git.test:search/ops/monitoring.git", "b")
        [rejected_item] = apply("git@git.test:search/ops/monitoring.git", "a", codes=[5])["items"]
        self.assertIn(
            "managed by the repository shop/ops/monitoring", rejected_item["errors"][0]["rule"]
        )

        apply("https://git.test/Shop/ops/monitoring", "c")
        self.assertEqual(
            {monitor["name"]: monitor["source"] for monitor in self.api.items("monitors")},
            {"b": "monitoring", "c": "monitoring"},
        )

    def test_second_export_reports_files_of_deleted_resources(self):
        self.start_control_plane()
        ids = [self.create_monitor(name) for name in "ab"]
        self.assertEqual(self.run_cli("export", "--into", "out").stderr, "")

        self.write("out/monitors/_defaults.yaml", "kind: Defaults")
        for monitor_id, expected_names in zip(ids, (["a"], ["a", "b"]), strict=True):
            self.api.call("DELETE", f"monitors/{monitor_id}")
            self.assertEqual(
                re.findall(
                    r"out/monitors/(\w+).yaml is not part",
                    self.run_cli("export", "--into", "out").stderr,
                ),
                expected_names,
            )

    def test_malformed_file_is_invalid_input(self):
        monitor_yaml = f"kind: Monitor\nname: shop\ntarget: http://{UNUSED_ADDRESS}/\n"
        report = json.loads(
            self.run_cli("validate", "-f", self.write("a.yaml", monitor_yaml), "-o", "json").stdout
        )
        self.assertEqual(report, {"valid": True, "resources": 1, "errors": []})

        for line, cause in [
            ("name: again", "duplicate mapping key `name`"),
            ("notify: [a", "bracket"),
            ("intervall: 5", "known field"),
        ]:
            process = self.run_cli(
                "validate", "-f", self.write("a.yaml", monitor_yaml + line), "-o", "json", codes=[5]
            )
            report = json.loads(process.stdout)
            self.assertFalse(report["valid"])
            self.assertRegex(report["errors"][0]["field"], r"^a.yaml:\d")
            self.assertIn(cause, report["errors"][0]["rule"])

        rejected_run = self.run_cli(
            "apply", "-f", self.write("a.yaml", monitor_yaml + "name: again"), codes=[5]
        )
        self.assertNotIn("DuplicateKeyPolicy", rejected_run.stderr)

    def test_files_saved_on_windows_or_copied_from_a_page_are_read(self):
        self.start_control_plane()
        text = (
            f"kind: Monitor\nname: shop\ntarget: http://{UNUSED_ADDRESS}/\nlabels:\n  city: Köln\n"
        )
        text += "interval: 30s # often\ntype: http \nassert:\n  - response.status == 200\n"
        path = self.write("all/shop.yaml", text)
        self.apply("all")
        pasted = "\ufeff" + text.replace(" ", "\xa0")
        for encoding in ("utf-8", "utf-16-le", "utf-16-be"):
            (self.repository / path).write_text(pasted, encoding, newline="\r\n")
            self.assertEqual(self.apply("all")["unchanged"], 1, encoding)
        assertion = "response.status != 500"
        self.run_cli("monitors", "edit", "shop", "--assert", assertion.replace(" ", "\xa0"))
        self.assertEqual(self.api.call("GET", "monitors/shop")["assert"], [assertion])

        (self.repository / "all/failed-export.yaml").write_bytes(b"\xff\xfe")
        self.assertIn("is empty", self.run_cli("diff", "-f", "all", "--prune", codes=[5]).stderr)

    def test_voucher_code_can_be_copied_to_another_host_but_key_cannot(self):
        self.start_control_plane()
        for name, code, exit_code in (("voucher", "SUMMER2027", 0), ("key", "k4Jq81LmZx7Pw2Rt", 5)):
            monitor = {"name": name, "target": f"http://{UNUSED_ADDRESS}/?code={code}"}
            self.assertEqual(
                code in self.api.call("POST", "monitors", monitor)["target"], exit_code == 0
            )
            url = "http://127.0.0.1:2/?code=__redacted__"
            self.run_cli("monitors", "clone", name, f"{name}-2", "--url", url, codes=[exit_code])
        self.assertIn("SUMMER2027", self.api.call("GET", "monitors/voucher-2")["target"])

    def test_import_protects_credentials_and_moves_them_to_named_secrets(self):
        self.start_control_plane()
        url = f"http://{UNUSED_ADDRESS}/"
        endpoints = [
            {"name": "public", "url": f"{url}?code=SUMMER2027", "headers": {"X-Key": "${KEY}"}},
            {"name": "query", "url": f"{url}?token=sesame%26a&key=sesame-b"},
            {"name": "body", "url": url, "method": "POST", "body": '{"password": "sesame\\"c"}'},
        ]
        alerting = {"slack": {"webhook-url": "https://127.0.0.1:2/services/sesame"}}
        source = self.write("gatus.json", {"endpoints": endpoints, "alerting": alerting})
        for flags, count in (([], 3), (["--named-secrets"], 4), (["--named-secrets"], 4)):
            report = self.run_cli("import", "gatus", source, "--into", "out", *flags).stderr
            private = [
                path for path in self.repository.glob("out/*") if "sesame" in path.read_text()
            ]
            listed = re.findall(r"contains credentials: out/(\S+)", report)
            self.assertCountEqual(listed, [path.name for path in private])
            self.assertEqual([path.stat().st_mode & 0o777 for path in private], [0o600] * count)

        self.apply("out", KEY="key")
        self.assertEqual([secret["uses"] for secret in self.api.items("secrets")], [1] * 4)
        self.assertIn("sesame&a", "".join(path.read_text() for path in private))
        for path in private:
            path.write_text(re.sub(r"(?m)^value: .*", "", path.read_text()))
        self.assertEqual(self.apply("out", KEY="key")["items"], [])

        # Importing again must not restore the old password. This must hold even after the secret's
        # YAML file has been renamed.
        [password_file] = self.repository.glob("out/body-password-*")
        password_file.rename(self.repository / "out/moved.yaml")
        for flags in (["--named-secrets"], []):
            self.run_cli("import", "gatus", source, "--into", "out", *flags)
            for path in self.repository.glob("out/*"):
                self.assertNotIn("sesame", path.read_text())

    def test_postman_import_protects_keys_with_ordinary_names(self):
        url = f"http://{UNUSED_ADDRESS}/"
        header_key = {"type": "apikey", "apikey": {"key": "X-Shop", "value": "sesame-a"}}
        query_key = {"type": "apikey", "apikey": {"key": "app", "value": "{{k}}", "in": "query"}}
        items = [
            {"name": name, "request": {"url": url + name, "auth": auth}}
            for name, auth in (("a", header_key), ("b", header_key), ("c", query_key))
        ]
        source = self.write("shop.json", {"info": {"name": "shop"}, "item": items})
        command = ["import", "postman", source, "--value", "k=sesame-b", "--into", "out"]
        for flags, expected in (
            ([], ["shop-a.yaml", "shop-b.yaml", "shop-c.yaml"]),
            (["--named-secrets"], ["shop-app", "shop-x-shop"]),
        ):
            report = self.run_cli(*command, *flags).stderr
            files = (self.repository / "out").iterdir()
            private = [path.name for path in files if "sesame" in path.read_text()]
            self.assertCountEqual(re.findall(r"contains credentials: out/(\S+)", report), private)
            stems = [re.sub(r"-\w+\.secret\.yaml", "", name) for name in private]
            self.assertCountEqual(stems, expected)

        without_value = self.run_cli("import", "postman", source, "--into", "out", codes=[1])
        self.assertIn("--value k is a credential", without_value.stderr)

    def test_postman_import_protects_a_token_in_a_path(self):
        items = [
            {"name": name, "request": {"url": f"http://{UNUSED_ADDRESS}/{path}"}}
            for name, path in (("bot", "bot{{apiToken}}/me"), ("health", "health"))
        ]
        variables = [{"key": "apiToken", "value": "sesame-a"}]
        collection = {"info": {"name": "shop"}, "variable": variables, "item": items}
        source = self.write("shop.json", collection)
        report = self.run_cli("import", "postman", source, "--into", "out").stderr
        self.assertEqual(re.findall(r"contains credentials: out/(\S+)", report), ["shop-bot.yaml"])
        self.assertEqual((self.repository / "out/shop-bot.yaml").stat().st_mode & 0o777, 0o600)

    def test_openapi_object_parameter_is_sent_in_its_style(self):
        properties = {"q": {"type": "string"}, "size": {"default": 5}, "sort": {"type": "array"}}
        schema = {"allOf": [{"properties": properties}, {"required": ["q", "size"]}]}
        json_schema = {"properties": {"n": {"type": "integer"}}}
        json_content = {"schema": None, "content": {"application/json": {"schema": json_schema}}}
        for style, value, expected in (
            ({}, "q=tea", "?q=tea&size=5"),
            ({}, "find.s.q=${QUERY}", "?q=${QUERY"),
            ({}, "s=q=a%26b&size=1", "?q=a%26b&size=1"),
            ({}, 's={"q": "a", "size": 1, "sort": ["b", "c"]}', "?q=a&size=1&sort=b&sort=c"),
            ({"style": "deepObject"}, "s[q]=tea", "?s%5Bq%5D=tea&s%5Bsize%5D=5"),
            ({"explode": False}, "s.q=tea", "?s=q,tea,size,5"),
            ({}, "size=1", "--value s.q=VALUE"),
            (json_content, "s.n=1", "?s=%7B%22n%22%3A1%7D"),
            (json_content, "s.typo=1", "no property `typo`"),
        ):
            parameter = {"name": "s", "in": "query", "required": True, "schema": schema} | style
            operation = {"operationId": "find", "parameters": [parameter]}
            document = {
                "openapi": "3.0.3",
                "servers": [{"url": "https://shop.example"}],
                "paths": {"/items": {"get": operation}},
            }
            path = self.write("api.json", document)
            process = self.run_cli("import", "openapi", path, "--value", value, codes=[0, 1])
            self.assertIn(expected, process.stdout + process.stderr)

    def write_secret_and_dependents(self, **fields):
        reference = "{{secret.KEY}}"
        monitor = {
            "kind": "Monitor",
            "name": "shop",
            "target": f"http://{UNUSED_ADDRESS}/",
            "labels": {"team": "search"},
            "http": {"headers": {"X-Key": reference}, "verify": False},
        }
        channel = {
            "kind": "Channel",
            "name": "chat",
            "type": "slack_webhook",
            "team": "support",
            "config": {"url": reference},
        }
        secret = {"kind": "Secret", "name": "KEY", "hosts": ["127.0.0.1"]} | fields
        return self.write("all.json", [secret, monitor, channel])

    def test_restricting_a_secret_warns_about_other_teams_that_use_it(self):
        self.start_control_plane()
        self.apply(self.write_secret_and_dependents(team="*", value="https://127.0.0.1:2/key"))
        [change] = self.apply(self.write_secret_and_dependents(team="search"))["items"]
        [warning] = change["warnings"]
        self.assertRegex(warning, "team support .* channel chat")
        for flags in (["--dry-run"], []):
            stderr = self.run_cli("secrets", "edit", "KEY", "--team", "support", *flags).stderr
            self.assertRegex(stderr, "team search .* monitor shop")
        self.assertNotIn("warnings", self.api.call("PATCH", "secrets/KEY", {"team": "*"}))

    def test_viewer_can_diff_but_not_apply_a_new_secret(self):
        self.start_control_plane()
        self.use_role("viewer")
        for fields in ({"value": "https://127.0.0.1:2/key"}, {"source": "vault:shop#key"}):
            path = self.write_secret_and_dependents(**fields)
            diff = json.loads(self.run_cli("diff", "-f", path, "-o", "json", codes=[7]).stdout)
            self.assertEqual([item["action"] for item in diff["items"]], ["created"] * 3)
            self.run_cli("apply", "-f", path, "--yes", codes=[3])
        self.use_role("editor")
        self.run_cli("diff", "-f", path, codes=[5])
        self.assertEqual(self.api.items("secrets"), [])

    def test_viewer_can_diff_with_unset_variables(self):
        self.start_control_plane()
        shop_monitor = {
            "kind": "Monitor",
            "name": "shop",
            "target": f"http://{UNUSED_ADDRESS}/",
            "http": {"auth": {"bearer": "${KEY}"}},
        }
        webhook_channel = {
            "kind": "Channel",
            "name": "hook",
            "type": "slack_webhook",
            "config": {"url": "${HOOK}"},
        }
        secret = {"kind": "Secret", "name": "KEY", "hosts": "127.0.0.1", "value": "${KEY}"}
        path = self.write("all.json", [shop_monitor, webhook_channel, secret])
        self.apply(
            path, KEY="correct-horse", HOOK=f"http://{self.installation.webhook}/services/key"
        )
        self.use_role("viewer")
        self.assertIn("variable KEY is not set", self.run_cli("diff", "-f", path, codes=[1]).stderr)
        stderr = self.run_cli("diff", "-f", path, "--allow-unset", KEY="").stderr
        self.assertIn("not compared: HOOK, KEY", stderr)

        self.write(
            path,
            [
                shop_monitor | {"target": "http://127.0.0.2:9/"},
                webhook_channel,
                webhook_channel | {"name": "new", "type": "discord"},
                secret,
            ],
        )

        changes = json.loads(
            self.run_cli("diff", "-f", path, "--allow-unset", "--json", codes=[7]).stdout
        )["items"]
        self.assertEqual(
            {change["name"]: change["action"] for change in changes},
            {"shop": "changed", "new": "created"},
        )

    def test_schema_and_validate_agree_with_apply(self):
        schema = json.loads(self.run_cli("schema").stdout)
        jsonschema.Draft202012Validator.check_schema(schema)
        validator = jsonschema.Draft202012Validator(schema)
        defaults = {
            "kind": "defaults",
            "monitor": {"timeout": "${WAIT:-5s}", "enabled": "${ON:-true}"},
            "Route": {"channels": "a"},
        }
        webhook_channel = {
            "kind": "Channel",
            "name": "b",
            "type": "${TYPE:-webhook}",
            "config": {"url": "{{secret.HOOK}}"},
        }
        secret = {
            "kind": "Secret",
            "name": "HOOK",
            "hosts": "127.0.0.1",
            "value": f"http://{self.installation.webhook}/hook",
        }
        resources = [
            *random_resources(self.rng, "a", MONITOR_COUNT),
            webhook_channel,
            secret,
            {"kind": "Route", "name": "b", "renamed_from": "c"},
        ]

        for name, content in {"_defaults.json": defaults, "all.json": resources}.items():
            self.write(name, content)
            validator.validate(content)

        self.run_cli("validate", "-f", ".")
        self.start_control_plane()
        self.apply(".")
        shop_monitor = {"kind": "monitor", "name": "shop", "target": f"http://{UNUSED_ADDRESS}/"}
        for invalid_fields in (
            {"intervall": 5},
            {"type": "htp"},
            {"kind": "Page"},
            {"http": {"redirects": "many"}},
            {"enabled": "x"},
        ):
            path = self.write("wrong.json", [shop_monitor | invalid_fields])
            self.assertFalse(validator.is_valid([shop_monitor | invalid_fields]), invalid_fields)
            for command in ("validate", "diff"):
                stderr = self.run_cli(command, "-f", path, codes=[5]).stderr
                self.assertIn("wrong.json:2: shop", stderr)
