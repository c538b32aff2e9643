//! Tests the simulator CLI's exit codes, JSON output and error messages.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// A three-region scenario with a two-region outage that alerts once, a single-region outage that
/// doesn't alert, and a partitioned region.
const SCENARIO: &str = r#"
    settle = "11m"
    regions = ["eu-west", "us-east", "ap-south"]

    [[monitors]]
    name = "shop"
    target = "https://shop.example.com/health"
    address = "192.0.2.1"
    interval = "30s"

    [[monitors]]
    name = "account"
    target = "https://shop.example.com/account"
    address = "192.0.2.1"
    interval = "30s"

    [[faults]]
    kind = "refuse"
    at = "4m"
    for = "5m"
    monitors = ["shop", "account"]
    regions = ["eu-west", "us-east"]

    [[faults]]
    kind = "refuse"
    at = "12m"
    for = "3m"
    monitors = ["shop"]
    regions = ["ap-south"]

    [[faults]]
    kind = "partition"
    at = "17m"
    for = "3m"
    agents = ["ap-south-1"]

    [expect]
    opened = 1
    monitor_incidents = 3
    region_incidents = 1
    detected_within = "44s"
"#;

/// A temporary file that is deleted on drop.
struct TempFile(PathBuf);

impl TempFile {
    fn new(name: &str, text: &str) -> Self {
        let name = format!("hyperverge-sim-{}-{name}", std::process::id());
        let path = std::env::temp_dir().join(name);
        std::fs::write(&path, text).expect("a file written");
        Self(path)
    }

    fn path(&self) -> &str {
        self.0.to_str().expect("a path of text")
    }
}

impl Drop for TempFile {
    fn drop(&mut self) {
        std::fs::remove_file(&self.0).ok();
    }
}

fn run_simulator(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_hyperverge-sim")).args(arguments).output().expect("a run")
}

fn as_utf8(bytes: &[u8]) -> &str {
    std::str::from_utf8(bytes).expect("text")
}

fn run_json(arguments: &[&str]) -> Value {
    let output = run_simulator(arguments);
    assert_eq!(output.status.code(), Some(0), "{}", as_utf8(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("JSON")
}

#[test]
fn run_prints_events_in_chronological_order() {
    let file = TempFile::new("table.toml", SCENARIO);
    let output = run_simulator(&["run", file.path()]);
    assert_eq!(output.status.code(), Some(0), "{}", as_utf8(&output.stderr));
    assert_eq!(as_utf8(&output.stderr), "");

    let table = as_utf8(&output.stdout);
    let lines: Vec<(&str, &str)> = table
        .lines()
        .skip(2)
        .take_while(|line| !line.is_empty())
        .map(|line| line.trim_start().split_once("  ").unwrap())
        .collect();
    assert!(lines.iter().map(|(time, _)| *time).is_sorted(), "{table}");
    for label in ["fault ", "verdict ", "incident ", "ALERT ", "suppressed "] {
        assert!(lines.iter().any(|(_, line)| line.starts_with(label)), "no {label}in {table}");
    }
    assert!(table.contains("as expected: opened 1 (wanted 1)"), "{table}");
}

#[test]
fn same_seed_produces_identical_output() {
    let file = TempFile::new("seeds.toml", SCENARIO);
    let run = |arguments: &[&str]| {
        let output = run_simulator(&[&["run", file.path()], arguments].concat());
        assert_eq!(output.status.code(), Some(0), "{}", as_utf8(&output.stderr));
        output.stdout
    };
    for format_args in [&["--json"][..], &[]] {
        let run_with_seed = |seed| run(&[&["--seed", seed], format_args].concat());
        assert_eq!(run_with_seed("7"), run_with_seed("7"));
        assert_ne!(run_with_seed("7"), run_with_seed("8"));
        assert_eq!(run(format_args), run_with_seed("1"), "a file without a seed has the first");
    }
}

#[test]
fn seed_argument_overrides_seed_in_file() {
    let file = TempFile::new("own.toml", &format!("seed = 5\n{SCENARIO}"));
    assert_eq!(run_json(&["run", file.path(), "--json"])["seed"], 5);
    assert_eq!(run_json(&["run", file.path(), "--json", "--seed", "6"])["seed"], 6);
}

/// Asserts that `value` has exactly the keys and types in `schema`, as documented in
/// `testing/simulator/README.md`.
fn assert_schema(value: &Value, schema: &str) {
    let object = value.as_object().unwrap_or_else(|| panic!("no object: {value}"));
    let expected = schema.split(',').filter_map(|field| field.trim().split_once(' '));
    let expected: BTreeMap<&str, &str> = expected.collect();
    let keys: Vec<&str> = object.keys().map(String::as_str).collect();
    assert_eq!(keys, expected.keys().copied().collect::<Vec<_>>(), "{value}");

    for (key, allowed_types) in expected {
        let actual_type = match &object[key] {
            Value::Null => "null",
            Value::Bool(_) => "bool",
            Value::Number(number) if number.is_i64() => "integer",
            Value::Number(_) => "fraction",
            Value::String(_) => "text",
            Value::Array(_) => "list",
            Value::Object(_) => "object",
        };
        assert!(
            allowed_types.split('|').any(|kind| kind == actual_type),
            "{key} is {actual_type}, not {allowed_types}"
        );
    }
}

/// Returns the array under `key`, asserting that each element matches `schema`.
fn assert_array_schema<'a>(report: &'a Value, key: &str, schema: &str) -> &'a Vec<Value> {
    let list = report[key].as_array().expect("a list");
    assert!(!list.is_empty(), "no {key} to look at");
    list.iter().for_each(|value| assert_schema(value, schema));
    list
}

fn run_scenario(name: &str) -> Value {
    let file = TempFile::new(name, SCENARIO);
    run_json(&["run", file.path(), "--json"])
}

#[test]
fn report_contains_all_documented_keys() {
    let report = run_scenario("whole.toml");
    assert_schema(
        &report,
        "scenario text, seed integer, duration_ms integer, ok bool, truth list, changes list, verdicts list, \
         acknowledgements list, \
         incidents list, groups list, pages list, held list, detections list, counts object, \
         bursts_asked integer, bursts_kept object, votes_lost list, judged object, \
         violations list, expectations list",
    );
    let fault_schema = "fault integer, kind text, hurt text|null, from_ms integer, until_ms integer, \
                 monitors list, regions list, agents list";
    assert_eq!(assert_array_schema(&report, "truth", fault_schema).len(), 3);
    let expectation_schema = "what text, wanted text, found text, met bool";
    assert_eq!(assert_array_schema(&report, "expectations", expectation_schema).len(), 4);
    assert_eq!(report["ok"], true);
}

#[test]
fn verdicts_match_documented_schema() {
    let report = run_scenario("verdicts.toml");
    let schema = "at_ms integer, monitor text, from text, to text, scope text|null, \
                   since_ms integer, vote text";
    let verdicts = assert_array_schema(&report, "verdicts", schema);
    let is_shop_down = |verdict: &&Value| verdict["monitor"] == "shop" && verdict["to"] == "down";
    let down_verdicts: Vec<&Value> = verdicts.iter().filter(is_shop_down).collect();
    assert_eq!(down_verdicts.len(), 1, "{verdicts:?}");
    assert_eq!(down_verdicts[0]["scope"], "regional");
}

#[test]
fn incidents_and_groups_match_documented_schema() {
    let report = run_scenario("incidents.toml");
    let incident_schema = "id integer, subject_kind text, subject text, opened_ms integer, \
                    resolved_ms integer|null, started_ms integer, verdict text, scope text, \
                    widest_scope text|null, severity text, cause text|null, summary text, \
                    group integer|null, paged bool, events list, regions object";
    let incidents = assert_array_schema(&report, "incidents", incident_schema);
    let event_schema =
        "at_ms integer, kind text, verdict text, scope text, summary text, reasons list";
    incidents.iter().for_each(|incident| _ = assert_array_schema(incident, "events", event_schema));

    let group_schema = "id integer, cause_kind text, cause text, quiet bool, opened_ms integer, \
                 resolved_ms integer|null, members list";
    let groups = assert_array_schema(&report, "groups", group_schema);
    let members = groups[0]["members"].as_array().unwrap();
    let is_member = |incident: &&Value| members.contains(&incident["id"]);
    let grouped_incidents: Vec<&Value> = incidents.iter().filter(is_member).collect();
    let subjects: BTreeSet<&str> =
        grouped_incidents.iter().flat_map(|incident| incident["subject"].as_str()).collect();
    assert_eq!(subjects, ["account", "shop"].into());
    assert!(
        grouped_incidents
            .iter()
            .all(|incident| incident["widest_scope"] == "regional" && incident["paged"] == true)
    );
    assert!(grouped_incidents.iter().all(|incident| incident["group"] == groups[0]["id"]));

    let is_region_incident = |incident: &&Value| {
        incident["subject_kind"] == "region" && incident["subject"] == "ap-south"
    };
    assert_eq!(incidents.iter().filter(is_region_incident).count(), 1);
}

#[test]
fn notifications_match_documented_schema() {
    let report = run_scenario("pages.toml");
    let schema = "at_ms integer, kind text, incident integer, group integer|null, subjects list, \
                channels list, summary text, group_wait_ms integer, opening_included bool, \
                quiet bool";
    let notifications = assert_array_schema(&report, "pages", schema);
    let kinds: Vec<&Value> =
        notifications.iter().map(|notification| &notification["kind"]).collect();
    assert_eq!(kinds, ["opened", "resolved"]);
    assert_eq!(notifications[0]["group"], report["groups"][0]["id"]);
    assert_eq!(notifications[0]["channels"], serde_json::json!(["default"]));
    assert_array_schema(&report, "held", "at_ms integer, incident integer, kind text, reason text");
}

#[test]
fn detections_match_documented_schema() {
    let report = run_scenario("delays.toml");
    let schema = "fault integer, kind text, hurt text, from_ms integer, until_ms integer, \
                     reach_quorum integer, detected integer, missed list, \
                     verdict_delay_ms list|null, page_delay_ms integer|null, \
                     group_wait_ms integer|null, pages integer";
    let detections = assert_array_schema(&report, "detections", schema);
    assert_eq!(detections.len(), 2, "one for each fault of a target");

    let detection = &detections[0];
    assert_eq!((&detection["reach_quorum"], &detection["detected"]), (&2.into(), &2.into()));
    let down_verdicts =
        report["verdicts"].as_array().unwrap().iter().filter(|verdict| verdict["to"] == "down");
    let start = detection["from_ms"].as_i64().unwrap();
    let mut delays: Vec<i64> =
        down_verdicts.flat_map(|verdict| verdict["at_ms"].as_i64()).map(|at| at - start).collect();
    delays.sort_unstable();
    assert_eq!(detection["verdict_delay_ms"], serde_json::json!([delays[0], delays[1], delays[1]]));

    let alert_delay = &detection["page_delay_ms"];
    let group_wait = &detection["group_wait_ms"];
    let notified_at = start + alert_delay.as_i64().unwrap() + group_wait.as_i64().unwrap();
    assert_eq!(report["pages"][0]["at_ms"], notified_at);
    assert!(detections[1]["verdict_delay_ms"].is_null(), "one region is no quorum");
}

#[test]
fn unmet_expectation_exits_with_code_1() {
    let file = TempFile::new("unmet.toml", &SCENARIO.replace("opened = 1", "opened = 2"));
    let output = run_simulator(&["run", file.path(), "--json"]);
    assert_eq!(output.status.code(), Some(1));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["ok"], false);
    assert_eq!(report["violations"], Value::Array(Vec::new()));
    let is_unmet = |expectation: &&Value| expectation["met"] == false;
    let unmet: Vec<&Value> =
        report["expectations"].as_array().unwrap().iter().filter(is_unmet).collect();
    assert_eq!(unmet.len(), 1);
    assert_eq!((&unmet[0]["what"], &unmet[0]["wanted"]), (&"opened".into(), &"2".into()));

    let table = run_simulator(&["run", file.path()]);
    assert_eq!(table.status.code(), Some(1));
    assert!(as_utf8(&table.stdout).contains("NOT AS EXPECTED: opened 1 (wanted 2)"));
}

#[test]
fn detected_within_expectation_fails_if_no_fault_reaches_quorum() {
    let single_region =
        SCENARIO.replace(r#"regions = ["eu-west", "us-east"]"#, r#"regions = ["eu-west"]"#);
    let file = TempFile::new("nothing.toml", &single_region);
    let output = run_simulator(&["run", file.path()]);
    assert_eq!(output.status.code(), Some(1));
    assert!(as_utf8(&output.stdout).contains("NOT AS EXPECTED: detected_within nothing"));
}

#[test]
fn invalid_scenario_exits_with_code_2_and_reports_field() {
    let invalid_scenario = SCENARIO.replacen("at = \"4m\"", "at = \"4m\"\nby = \"3s\"", 1);
    let invalid_scenario = invalid_scenario.replace("interval = \"30s\"", "intervall = \"30s\"");
    let file = TempFile::new("wrong.toml", &invalid_scenario.replace("intervall", "interval"));
    for command in ["run", "check"] {
        let output = run_simulator(&[command, file.path()]);
        assert_eq!(output.status.code(), Some(2));
        assert_eq!(as_utf8(&output.stdout), "");
        let stderr = as_utf8(&output.stderr);
        assert!(stderr.contains(file.path()), "{stderr}");
        assert!(stderr.contains("faults[0].by is not for `refuse`"), "{stderr}");
    }

    let misspelt_file = TempFile::new("misspelt.toml", &invalid_scenario);
    let output = run_simulator(&["run", misspelt_file.path(), "--json"]);
    assert_eq!((output.status.code(), as_utf8(&output.stdout)), (Some(2), ""));
    let message = "monitors[0].intervall is not a known field; did you mean `interval`?";
    assert!(as_utf8(&output.stderr).contains(message), "{}", as_utf8(&output.stderr));

    let malformed_file = TempFile::new("syntax.toml", "regions = [");
    assert_eq!(run_simulator(&["run", malformed_file.path()]).status.code(), Some(2));
}

#[test]
fn invalid_arguments_exit_with_code_2() {
    let file = TempFile::new("arguments.toml", SCENARIO);
    for args in [
        &["run"][..],
        &["runn", file.path()],
        &["run", file.path(), "--seed", "many"],
        &["run", file.path(), "--yaml"],
        &[],
    ] {
        let output = run_simulator(args);
        assert_eq!(output.status.code(), Some(2), "{args:?}");
        assert!(!output.stderr.is_empty(), "{args:?}");
    }
}

#[test]
fn unreadable_file_exits_with_code_3() {
    let output = run_simulator(&["run", "/nowhere/at/all.toml"]);
    assert_eq!(output.status.code(), Some(3));
    assert!(as_utf8(&output.stderr).contains("/nowhere/at/all.toml"));
}

#[test]
fn check_command_prints_scenario_summary() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios");
    let output = run_simulator(&["check", dir.join("global.toml").to_str().unwrap()]);
    assert_eq!(output.status.code(), Some(0));
    assert!(as_utf8(&output.stdout).contains("good, 1 monitor, 1 fault\n"));
}

/// The output of `seeds --show` must pass the same validation as a handwritten file.
#[test]
fn generated_scenarios_pass_validation() {
    for seed in ["1", "2", "3", "4", "5", "6", "7", "8"] {
        let generated = run_simulator(&["seeds", "--from", seed, "--show"]);
        assert_eq!(generated.status.code(), Some(0));
        let file = TempFile::new(&format!("seed-{seed}.toml"), as_utf8(&generated.stdout));
        let output = run_simulator(&["check", file.path()]);
        assert_eq!(output.status.code(), Some(0), "{}", as_utf8(&output.stderr));
    }
}
