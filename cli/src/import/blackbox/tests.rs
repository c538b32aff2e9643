//! Dialogues, labels and limits of blackbox_exporter's jobs.

use super::convert;
use crate::import::tests::{assert_gives, yaml};
use hyperverge_protocol::monitor::Step;
use hyperverge_protocol::pattern::Pattern;

#[test]
fn each_expect_uses_up_a_line() {
    let modules = "modules: { a: { prober: tcp, tcp: { query_response: [{ expect: 220 }, { expect: hello$ }] } } }";
    let jobs =
        "scrape_configs: [{ params: { module: a }, static_configs: { targets: 'a.example:25' } }]";
    let imported = convert(&yaml(modules), &yaml(jobs));
    let [Step::ExpectRegex(source)] = imported.monitors[0].spec.tcp.steps.as_slice() else {
        panic!("{imported:?}");
    };
    let pattern = Pattern::parse(source).expect("valid");
    for (answer, is_up) in [
        ("220 hello\r\n", false),
        ("hello\r\n220\r\n", false),
        ("220 a\r\nhello\r\n", true),
        ("220\nb\nsay hello\n", true),
    ] {
        assert_eq!(pattern.is_match(answer.as_bytes()), Ok(is_up), "{answer:?}");
    }
}

#[test]
fn labels_and_rules_choose_module_and_target() {
    let modules = "modules: { web: { prober: http }, port: { prober: tcp } }";
    let jobs = r#"
scrape_configs:
  - job_name: label
    params: { module: [web] }
    static_configs: [{ targets: ["a.example:22"], labels: { __param_module: port, __param_hostname: b } }]
  - job_name: rule
    params: { module: [port] }
    static_configs: [{ targets: [a.example], labels: { with: web } }]
    relabel_configs: [{ source_labels: [with], target_label: __param_module }]
  - job_name: fixed
    params: { module: [web], target: [a.example] }
    static_configs: [{ targets: ["exporter.example:9115"] }]
  - job_name: path
    params: { module: [web] }
    static_configs: [{ targets: [a.example] }]
    relabel_configs: [{ source_labels: [__address__], target_label: __param_target, replacement: $1/b }]
"#;
    let monitors = r#"
- { name: label-a-example-22, type: tcp, target: "a.example:22" }
- { name: rule-a-example, target: "http://a.example", labels: { with: web } }
- { name: fixed-a-example, target: "http://a.example" }
- { name: path-a-example, target: "http://a.example", enabled: false }
"#;
    let report = [
        "label a.example:22: the label `__param_hostname`",
        "path: the option `relabel_configs[0]`",
        "path a.example: the target or module that `relabel_configs` gives it. The monitor is paused",
    ];
    assert_gives(&convert(&yaml(modules), &yaml(jobs)), monitors, &report);
}

#[test]
fn shared_differences_are_reported_once() {
    let modules = r#"
modules:
  web: { prober: http, http: { fail_if_body_matches_regexp: [ERROR] } }
  name: { prober: dns, dns: { query_name: a.example, query_type: A } }
"#;
    let jobs = r#"
scrape_configs:
  - { job_name: web, params: { module: [web] }, static_configs: [{ targets: [a.example, b.example] }] }
  - { job_name: name, params: { module: [name] }, static_configs: [{ targets: [192.0.2.1, 192.0.2.2] }] }
"#;
    let imported = convert(&yaml(modules), &yaml(jobs));
    let [(_, limit), (_, empty)] = imported.left_out.as_slice() else { panic!("{imported:?}") };
    assert!(limit.contains("after the first 1 MiB"), "{limit}");
    assert!(empty.contains("NOERROR without a record"), "{empty}");
}

#[test]
fn oauth2_keeps_its_client_credentials_and_audience() {
    let modules = r#"
modules:
  web: { prober: http, http: { oauth2: { token_url: "https://id.example/token", client_id: probe,
    client_secret: made-up, scopes: [read, list], endpoint_params: { audience: orders, resource: shop } } } }
"#;
    let jobs = r#"
scrape_configs: [{ job_name: web, params: { module: [web] }, static_configs: [{ targets: ["https://a.example"] }] }]
"#;
    let monitors = r#"
- { name: web-a-example, target: "https://a.example", http: { auth: { oauth2: { token_url: "https://id.example/token",
    client_id: probe, client_secret: made-up, scopes: [read, list], audience: orders } } } }
"#;
    let report = ["module web: the option `http.oauth2.endpoint_params.resource`"];
    assert_gives(&convert(&yaml(modules), &yaml(jobs)), monitors, &report);
}
