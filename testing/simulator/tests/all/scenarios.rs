//! Runs the bundled example and regression scenarios, and checks their expectations.

use hyperverge_sim::command::{load, simulate};
use hyperverge_sim::report::Report;
use hyperverge_sim::scenario::{Scenario, read};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

fn scenario_files(dir: &str) -> Vec<PathBuf> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join(dir);
    let entries = std::fs::read_dir(dir).expect("a folder");
    let entries = entries.map(|entry| entry.expect("an entry").path());
    let mut files: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|ext| ext == "toml")).collect();
    files.sort();
    files
}

fn run_and_verify(scenario: &Scenario) -> Report {
    let report = simulate(scenario, scenario.seed);
    assert_eq!(report.violations, [""; 0], "{}", scenario.name);
    let unmet_expectations: Vec<_> =
        report.expectations.iter().filter(|expectation| !expectation.met).collect();
    assert!(unmet_expectations.is_empty(), "{}: {unmet_expectations:?}", scenario.name);
    report
}

const LARGE_SCENARIO: &str = "shared-upstream";

#[test]
fn example_scenarios_meet_expectations() {
    let files = scenario_files("scenarios");
    assert!(files.len() >= 24);
    for path in files {
        let scenario = load(&path).unwrap();
        assert!(scenario.expect.is_some(), "{} expects nothing", scenario.name);
        if scenario.name != LARGE_SCENARIO {
            run_and_verify(&scenario);
        }
    }
}

#[test]
fn agents_reporting_real_regional_outage_are_not_marked_faulty() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/regional-many.toml");
    let scenario = load(&path).unwrap();
    for seed in 1..=8 {
        run_and_verify(&Scenario { seed, ..scenario.clone() });
    }
}

/// Verifies the last column of the fault table in `testing/simulator/README.md`.
#[test]
fn every_fault_kind_has_documented_example() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let readme = std::fs::read_to_string(root.join("README.md")).unwrap();
    let (_, faults) = readme.split_once("\n## Faults\n").expect("a chapter about faults");
    let (faults, _) = faults.split_once("\n## ").expect("a chapter after it");
    let code_spans = |cell: &str| -> BTreeSet<String> {
        cell.split('`').skip(1).step_by(2).map(str::to_owned).collect()
    };

    let mut documented_kinds = BTreeSet::new();
    for row in faults.lines().filter(|line| line.starts_with("| `")) {
        let cells: Vec<&str> = row.trim_matches('|').split('|').collect();
        let kinds = code_spans(cells[0]);
        let examples = code_spans(cells[cells.len() - 1]);
        let mut covered_kinds = BTreeSet::new();
        for file in &examples {
            let scenario = load(&root.join(format!("scenarios/{file}.toml"))).unwrap();
            covered_kinds.extend(scenario.faults.iter().map(|fault| fault.kind.as_str()));
        }
        assert!(kinds.is_subset(&covered_kinds), "{kinds:?} are not all in {examples:?}");
        documented_kinds.extend(kinds);
    }

    for path in scenario_files("scenarios") {
        let scenario = load(&path).unwrap();
        for fault in &scenario.faults {
            assert!(documented_kinds.contains(&fault.kind.as_str()), "{}", scenario.name);
        }
    }
    assert_eq!(documented_kinds.len(), 21, "{documented_kinds:?}");
}

/// The same fault can take one monitor down, degrade another and leave a third unaffected.
#[test]
fn slow_fault_impact_depends_on_monitor_thresholds() {
    let text = r#"
        regions = ["eu-west", "us-east", "ap-south"]

        [[monitors]]
        name = "strict"
        target = "https://strict.example.com/"
        interval = "30s"
        expect = { latency = "1s" }

        [[monitors]]
        name = "patient"
        target = "https://patient.example.net/"
        interval = "30s"
        warn = { latency = "1s" }

        [[monitors]]
        name = "calm"
        target = "https://calm.example.org/"
        interval = "30s"

        [[faults]]
        kind = "slow"
        at = "4m"
        for = "5m"
        monitors = ["*"]
        latency = "2s"
    "#;

    let report = run_and_verify(&read(text, "mixed").unwrap());
    let effects: Vec<_> =
        report.faults.iter().map(|fault| (fault.failure, fault.monitors.clone())).collect();
    let names = |name: &str| vec![name.to_owned()];
    assert_eq!(effects, [(Some("down"), names("strict")), (Some("degraded"), names("patient"))]);
    let detections: Vec<_> = report
        .detections
        .iter()
        .map(|detection| (detection.failure, detection.detected_count))
        .collect();
    assert_eq!(detections, [("down", 1), ("degraded", 1)]);
    let outages = report
        .incidents
        .iter()
        .map(|incident| (incident.subject.as_str(), incident.widest_scope.is_some()));
    assert_eq!(outages.collect::<BTreeSet<_>>(), [("patient", false), ("strict", true)].into());
}

#[test]
fn concurrent_replicas_cause_transaction_conflicts() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/replicas.toml");
    let report = run_and_verify(&load(&path).unwrap());
    assert!(report.counts.conflicts > 0, "no transaction met another");
}

/// The full scenario checks 2,800 monitors behind one upstream for ten minutes. This test uses a
/// quarter of them, and `make campaign NAME=seeds` runs them all.
#[test]
fn shared_upstream_outage_sends_one_alert() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/shared-upstream.toml");
    let text = std::fs::read_to_string(path).unwrap().replace("2800", "700");
    let report = run_and_verify(&read(&text, LARGE_SCENARIO).unwrap());
    let outage_alerts: Vec<_> =
        report.notifications.iter().filter(|page| page.kind == "opened").collect();
    assert_eq!(outage_alerts.len(), 1);
    assert!(outage_alerts[0].group.is_some());
}

#[test]
fn regression_scenarios_pass() {
    for path in scenario_files("scenarios/regressions") {
        run_and_verify(&load(&path).unwrap());
    }
}

#[test]
fn report_is_determined_by_seed() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/partial.toml");
    let scenario = load(&path).unwrap();
    let run = |seed| serde_json::to_string(&simulate(&scenario, seed)).unwrap();
    assert_eq!(run(5), run(5));
    assert_ne!(run(5), run(6));
}

#[test]
fn minimal_scenario_runs_without_incidents() {
    let text = r#"
        regions = ["eu-west"]
        [[monitors]]
        name = "shop"
        target = "https://shop.example.com"
    "#;
    let report = run_and_verify(&read(text, "minimal").unwrap());
    assert_eq!((report.notifications.len(), report.incidents.len()), (0, 0));
    assert!(report.counts.checks > 0);
}

/// Each case is an invalid scenario and the text that its error must contain.
#[test]
fn validation_errors_include_field_and_reason() {
    let scenario = |header: &str, monitor: &str, fault: &str| {
        format!(
            "{header}\nregions = [\"eu-west\", \"us-east\"]\n[[monitors]]\nname = \"shop\"\n\
             target = \"https://shop.example.com\"\n{monitor}\n[[faults]]\nmonitors = [\"shop\"]\n{fault}"
        )
    };
    let valid_fault = "kind = \"refuse\"\nat = \"5m\"\nfor = \"1m\"";
    assert!(read(&scenario("", "", valid_fault), "good").is_ok());
    for (text, expected) in [
        (
            scenario("seeed = 3", "", valid_fault),
            "seeed is not a known field; did you mean `seed`?",
        ),
        (
            scenario("", "adress = \"192.0.2.1\"", valid_fault),
            "monitors[0].adress is not a known field; did you mean `address`?",
        ),
        (
            scenario("", "intervall = \"30s\"", valid_fault),
            "monitors[0].intervall is not a known field; did you mean `interval`?",
        ),
        (scenario("", "interval = 30000", valid_fault), "monitors[0].interval must have a unit"),
        (
            scenario(
                "",
                "regions = [\"eu-west\"]\npolicy = { quorum = { count = 9 } }",
                valid_fault,
            ),
            "monitors[0].policy.quorum",
        ),
        (scenario("", "notify = [\"defualt\"]", valid_fault), "did you mean `default`?"),
        (
            scenario("", "", "kind = \"refuse\"\nat = \"5m\""),
            "faults[0].for must say how long it lasts",
        ),
        (scenario("", "", "kind = \"refused\"\nat = \"5m\"\nfor = \"1m\""), "faults[0].kind"),
        (
            scenario("", "", "kind = \"slow\"\nat = \"5m\"\nfor = \"1m\""),
            "faults[0].latency must be given for `slow`",
        ),
        (
            scenario("", "", &format!("{valid_fault}\nregions = [\"eu-wset\"]")),
            "did you mean `eu-west`?",
        ),
        (
            scenario("", "", &format!("{valid_fault}\nby = \"3s\"")),
            "faults[0].by is not for `refuse`",
        ),
        (scenario("duration = \"2m\"", "", valid_fault), "faults[0] must end before the run does"),
        (
            scenario("", "", "kind = \"partition\"\nat = \"5m\"\nfor = \"1m\""),
            "faults[0].monitors is not for `partition`",
        ),
    ] {
        let error = read(&text, "bad").unwrap_err().to_string();
        assert!(error.contains(expected), "{expected}: {error}");
    }
    assert!(read("regions = [", "bad").unwrap_err().to_string().contains("not valid TOML"));
}

#[test]
fn fallback_alert_is_opened_updated_and_closed_on_time() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/fallback.toml");
    let scenario = load(&path).unwrap();
    let expected = [
        ("opened", 780..=810),
        ("updated", 870..=950),
        ("updated", 1_185..=1_270),
        ("closed", 1_800..=1_830),
    ];
    for seed in 1..=3 {
        let report = run_and_verify(&Scenario { seed, ..scenario.clone() });
        for (sent, (kind, seconds)) in report.fallback_messages.iter().zip(&expected) {
            assert!(
                sent.kind == *kind && seconds.contains(&(sent.at_ms / 1_000)),
                "seed {seed}: {sent:?}"
            );
        }
    }
}
