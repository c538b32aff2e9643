//! Tests for building a plan from a target file and a template.

use super::plan::{Plan, PlannedMonitor};
use super::prometheus::FileSdArgs;
use super::template::Template;
use serde_json::{Value, json};

fn parse_template(text: &str) -> anyhow::Result<Template> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, text)?;
    Template::read(Some(file.path()))
}

fn build_plan(targets: &str, monitors: &str) -> Plan {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, targets).expect("written");
    let listing = FileSdArgs { paths: vec![file.path().to_owned()] }.list();
    Plan::new(listing, &parse_template(monitors).expect("a template"))
}

fn plan_with_label(value: &str, monitors: &str) -> Plan {
    build_plan(
        &json!([{ "targets": ["a.test"], "labels": { "__x": value } }]).to_string(),
        monitors,
    )
}

fn first_resource(plan: &Plan) -> &Value {
    &plan.monitors.first().unwrap_or_else(|| panic!("{plan:?}")).resource
}

#[test]
fn target_format_determines_check_type() {
    for (address, kind, target) in [
        ("https://a.test/up?b=1", "http", "https://a.test/up?b=1"),
        ("a.test", "http", "http://a.test/"),
        ("a.test:80", "tcp", "a.test:80"),
        ("a.test:8080/up", "http", "http://a.test:8080/up"),
        ("[::1]:22", "tcp", "[::1]:22"),
        ("::1", "http", "http://[::1]/"),
    ] {
        let plan = build_plan(&format!("- targets: ['{address}']"), "kind: Monitor");
        assert_eq!(
            [&first_resource(&plan)["type"], &first_resource(&plan)["target"]],
            [kind, target]
        );
    }
}

#[test]
fn template_labels_override_group_labels() {
    let targets =
        "- { targets: [a.test], labels: { team: a, rack: 1.10, land: no, __meta: b, empty: '' } }";
    let plan = build_plan(targets, "labels: { team: b, zone: '{{target.label.zone|}}' }");
    assert_eq!(
        first_resource(&plan)["labels"],
        json!({ "team": "b", "rack": "1.10", "land": "no" })
    );
}

#[test]
fn names_are_unique_and_independent_of_other_targets() {
    let long_target = format!("a.test/{}", "b".repeat(80));
    let targets = ["a-b.test", "a.b.test", &format!("{long_target}1"), &format!("{long_target}2")];
    for monitors in ["kind: Monitor", "name: 'Europe {{target.name}} TLS'"] {
        let names = |targets: &[&str]| {
            build_plan(&json!([{ "targets": targets }]).to_string(), monitors).names
        };
        let all_names = names(&targets);
        assert!(
            all_names.len() == 4 && all_names.iter().all(|name| name.len() <= 63),
            "{all_names:?}"
        );
        assert!(targets.iter().all(|target| names(&[target]).is_subset(&all_names)));
    }
}

#[test]
fn targets_with_same_name_are_skipped_without_removing_monitor() {
    let plan = build_plan(
        "- targets: ['a.test:1', 'a.test:2', b.test, b.test]",
        "name: '{{target.host}}'",
    );
    assert_eq!(
        plan.skipped_targets,
        ["target a.test:2 and target a.test:1: both would create a monitor named a-test"]
    );
    assert!(plan.monitors.len() == 1 && plan.names.contains("a-test"));
}

#[test]
fn invalid_target_is_skipped_without_leaking_password() {
    let plan = build_plan(
        "- targets: ['https://me:hush@a.test', 'ftp://b.test', c.test]",
        "kind: Monitor",
    );
    assert_eq!((plan.monitors.len(), plan.skipped_targets.len(), plan.names.len()), (1, 2, 3));
    assert!(!format!("{plan:?}").contains("hush"));
}

#[test]
fn malformed_file_is_reported_as_failure() {
    for text in ["", "[{\"targets\": [\"a.te", "- target: [a.test]", "targets: [a.test]"] {
        assert_eq!(build_plan(text, "kind: Monitor").failures.len(), 1, "{text}");
    }
    assert_eq!(build_plan("[]", "kind: Monitor"), Plan::default());
}

#[test]
fn discovered_values_are_inserted_literally() {
    let monitors =
        "{ target: 'https://a.test/{{target.label.__x}}', labels: { x: '{{ target.label.__x }}' },
        http: { auth: { bearer: '{{secret.TOKEN}}' } } }";
    let plan = plan_with_label("${HOME}\", b: #?", monitors);
    assert_eq!(first_resource(&plan)["labels"]["x"], "${HOME}\", b: #?");
    assert_eq!(
        first_resource(&plan)["target"],
        "https://a.test/%24%7BHOME%7D%22%2C%20b%3A%20%23%3F"
    );
    assert_eq!(first_resource(&plan)["http"]["auth"]["bearer"], "{{secret.TOKEN}}");
}

#[test]
fn target_is_skipped_if_label_would_inject_template_syntax() {
    let monitors = "http: { body: '{\"a\": \"{{target.label.__x}}{{target.label.__x}}\"}' }";
    for value in ["{{secret.TOKEN}}", "{secret.TOKEN}}{", "\", \"b\": \"", "a\nb"] {
        assert_eq!(plan_with_label(value, monitors).skipped_targets.len(), 1, "{value}");
    }
    assert_eq!(
        build_plan("- targets: ['a.test/?{{secret.TOKEN}}']", "kind: Monitor")
            .skipped_targets
            .len(),
        1
    );
}

#[test]
fn invalid_template_error_includes_cause() {
    for (text, cause) in [
        ("kind: Channel", "must be Monitor"),
        ("name: {{target.name}}", "must be quoted"),
        ("name: shop", "needs a placeholder"),
        ("target: '{{target.uri}}'", "`target.uri` does not exist"),
        ("kind: Monitor\n---\ntype: tls", "needs a unique `name`"),
    ] {
        let error = parse_template(text).unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn template_with_inline_credentials_is_rejected() {
    for (template, field) in [
        ("http: { auth: { bearer: hunter2 } }", "http.auth.bearer"),
        ("http: { auth: { bearer: '{{target.label.a|hunter2}}' } }", "http.auth.bearer"),
        ("http: { headers: { X-Api-Key: hunter2 } }\ninterval: '{{target.label.a}}'", "X-Api-Key"),
        ("http: { auth: { basic: { username: hunter2, password: '' } } }", "basic.username"),
        ("url: '{{target.url}}?token=hunter2'", "target"),
        ("target: 'https://{{target.host}}/9aa3d95b3bc440fa88ea'", "target"),
        ("target: 'https://me:hunter2@{{target.host}}/'", "basic.password"),
        ("type: postgres\nlogin: { username: me, password: hunter2 }", "login.password"),
        ("tcp: { steps: [{ send: '{{target.host}}' }, { send: AUTH hunter2 }] }", "steps[1].send"),
    ] {
        let error = parse_template(template).expect_err(template).to_string();
        assert!(error.contains(&format!("{field}` contains a credential")), "{error}");
        assert!(error.contains("{{secret.NAME}}") && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn template_can_use_named_secrets_and_discovered_values() {
    for template in [
        "http: { auth: { basic: { username: me, password: '{{secret.A}}' } } }",
        "http: { headers: { Authorization: 'Bearer {{target.label.token}}' } }",
        "type: tcp\ntcp: { steps: [{ send: 'AUTH {{secret.A}}' }, { send: PING }] }",
    ] {
        parse_template(template).expect(template);
    }
}

#[test]
fn key_in_a_target_is_left_out_of_its_name() {
    for template in ["kind: Monitor", "name: '{{target.url}}'"] {
        let plan = build_plan("- targets: ['https://a.test/v3/9aa3d95b3bc440fa88ea']", template);
        let PlannedMonitor { name, origin, .. } = &plan.monitors[0];
        assert!(!name.contains("9aa3d9") && !origin.contains("9aa3d9"), "{name} {origin}");
    }
}
