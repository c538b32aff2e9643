//! Tests for building a plan from a target file and a template.

use super::plan::Plan;
use super::prometheus::Files;
use super::template::Template;
use serde_json::{Value, json};

fn template(text: &str) -> anyhow::Result<Template> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, text)?;
    Template::read(Some(file.path()))
}

fn plan(targets: &str, monitors: &str) -> Plan {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, targets).expect("written");
    let listing = Files { paths: vec![file.path().to_owned()] }.list();
    Plan::new(listing, &template(monitors).expect("a template"))
}

fn with_label(value: &str, monitors: &str) -> Plan {
    plan(&json!([{ "targets": ["a.test"], "labels": { "__x": value } }]).to_string(), monitors)
}

fn resource(plan: &Plan) -> &Value {
    &plan.monitors.first().unwrap_or_else(|| panic!("{plan:?}")).resource
}

#[test]
fn form_of_a_target_chooses_the_check() {
    for (written, kind, target) in [
        ("https://a.test/up?b=1", "http", "https://a.test/up?b=1"),
        ("a.test", "http", "http://a.test/"),
        ("a.test:80", "tcp", "a.test:80"),
        ("a.test:8080/up", "http", "http://a.test:8080/up"),
        ("[::1]:22", "tcp", "[::1]:22"),
        ("::1", "http", "http://[::1]/"),
    ] {
        let plan = plan(&format!("- targets: ['{written}']"), "kind: Monitor");
        assert_eq!([&resource(&plan)["type"], &resource(&plan)["target"]], [kind, target]);
    }
}

#[test]
fn labels_of_the_template_replace_those_of_the_group() {
    let targets =
        "- { targets: [a.test], labels: { team: a, rack: 1.10, land: no, __meta: b, empty: '' } }";
    let plan = plan(targets, "labels: { team: b, zone: '{{target.label.zone|}}' }");
    assert_eq!(resource(&plan)["labels"], json!({ "team": "b", "rack": "1.10", "land": "no" }));
}

#[test]
fn names_differ_and_do_not_depend_on_other_targets() {
    let long = format!("a.test/{}", "b".repeat(80));
    let targets = ["a-b.test", "a.b.test", &format!("{long}1"), &format!("{long}2")];
    for monitors in ["kind: Monitor", "name: 'Europe {{target.name}} TLS'"] {
        let names =
            |targets: &[&str]| plan(&json!([{ "targets": targets }]).to_string(), monitors).names;
        let all = names(&targets);
        assert!(all.len() == 4 && all.iter().all(|name| name.len() <= 63), "{all:?}");
        assert!(targets.iter().all(|one| names(&[one]).is_subset(&all)));
    }
}

#[test]
fn targets_with_one_name_are_skipped_and_keep_their_monitor() {
    let plan =
        plan("- targets: ['a.test:1', 'a.test:2', b.test, b.test]", "name: '{{target.host}}'");
    assert_eq!(plan.skipped, ["target a.test:2 and target a.test:1: both have the name a-test"]);
    assert!(plan.monitors.len() == 1 && plan.names.contains("a-test"));
}

#[test]
fn bad_target_is_skipped_without_its_password() {
    let plan =
        plan("- targets: ['https://me:hush@a.test', 'ftp://b.test', c.test]", "kind: Monitor");
    assert_eq!((plan.monitors.len(), plan.skipped.len(), plan.names.len()), (1, 2, 3));
    assert!(!format!("{plan:?}").contains("hush"));
}

#[test]
fn damaged_file_is_a_failure() {
    for text in ["", "[{\"targets\": [\"a.te", "- target: [a.test]", "targets: [a.test]"] {
        assert_eq!(plan(text, "kind: Monitor").failures.len(), 1, "{text}");
    }
    assert_eq!(plan("[]", "kind: Monitor"), Plan::default());
}

#[test]
fn discovered_text_stays_text() {
    let monitors =
        "{ target: 'https://a.test/{{target.label.__x}}', labels: { x: '{{ target.label.__x }}' },
        http: { auth: { bearer: '{{secret.TOKEN}}' } } }";
    let plan = with_label("${HOME}\", b: #?", monitors);
    assert_eq!(resource(&plan)["labels"]["x"], "${HOME}\", b: #?");
    assert_eq!(resource(&plan)["target"], "https://a.test/%24%7BHOME%7D%22%2C%20b%3A%20%23%3F");
    assert_eq!(resource(&plan)["http"]["auth"]["bearer"], "{{secret.TOKEN}}");
}

#[test]
fn text_that_would_become_syntax_skips_the_target() {
    let monitors = "http: { body: '{\"a\": \"{{target.label.__x}}{{target.label.__x}}\"}' }";
    for value in ["{{secret.TOKEN}}", "{secret.TOKEN}}{", "\", \"b\": \"", "a\nb"] {
        assert_eq!(with_label(value, monitors).skipped.len(), 1, "{value}");
    }
    assert_eq!(plan("- targets: ['a.test/?{{secret.TOKEN}}']", "kind: Monitor").skipped.len(), 1);
}

#[test]
fn wrong_template_is_refused_with_its_cause() {
    for (text, cause) in [
        ("kind: Channel", "must be Monitor"),
        ("name: {{target.name}}", "needs quotes"),
        ("name: shop", "needs a placeholder"),
        ("target: '{{target.uri}}'", "`target.uri` does not exist"),
        ("kind: Monitor\n---\ntype: tls", "needs its own `name`"),
    ] {
        let error = template(text).unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
}
