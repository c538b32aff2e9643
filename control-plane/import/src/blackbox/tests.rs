//! Tests for the `blackbox_exporter` importer.

use crate::tests::{assert_imported, from_blackbox as convert, import_documents, parse_yaml};
use hyperverge_protocol::monitor::Step;
use hyperverge_protocol::pattern::Pattern;

#[test]
fn consecutive_expect_patterns_match_separate_lines() {
    let modules = "modules: { a: { prober: tcp, tcp: { query_response: [{ expect: 220 }, { expect: hello$ }] } } }";
    let jobs =
        "scrape_configs: [{ params: { module: a }, static_configs: { targets: 'a.example:25' } }]";
    let imported = convert(&parse_yaml(modules), &parse_yaml(jobs));
    let steps = imported.monitors[0].spec().tcp.steps;
    let [Step::ExpectRegex(source)] = steps.as_slice() else {
        panic!("{imported:?}");
    };
    let pattern = Pattern::parse(source).expect("valid");
    for (response, is_up) in [
        ("220 hello\r\n", false),
        ("hello\r\n220\r\n", false),
        ("220 a\r\nhello\r\n", true),
        ("220\nb\nsay hello\n", true),
    ] {
        assert_eq!(pattern.is_match(response.as_bytes()), Ok(is_up), "{response:?}");
    }
}

#[test]
fn labels_and_relabel_rules_select_module_and_target() {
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
- { name: path-a-example-b, target: "http://a.example/b" }
"#;
    assert_imported(&convert(&parse_yaml(modules), &parse_yaml(jobs)), monitors, &[]);
}

#[test]
fn import_note_for_multiple_monitors_is_reported_once() {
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
    let imported = convert(&parse_yaml(modules), &parse_yaml(jobs));
    let [(_, note)] = &imported.omissions()[..] else { panic!("{imported:?}") };
    assert!(note.contains("empty NOERROR response"), "{note}");

    let modules = modules.replace(", query_type: A", "");
    let imported = convert(&parse_yaml(&modules), &parse_yaml(jobs));
    assert!(format!("{:?}", imported.omissions()).contains("query type ANY"), "{imported:?}");
}

#[test]
fn oauth2_credentials_and_audience_are_imported() {
    let modules = r#"
modules:
  web: { prober: http, http: { oauth2: { token_url: "https://id.example/token", client_id: probe,
    client_secret: made-up, scopes: [read, list], endpoint_params: { audience: orders, resource: shop } } } }
"#;
    let jobs = r#"
scrape_configs: [{ job_name: web, params: { module: [web] }, static_configs: [{ targets: ["https://a.example"] }] }]
"#;
    let monitors = r#"
- { name: web-a-example, target: "https://a.example", enabled: false, http: { auth: { oauth2: { token_url: "https://id.example/token",
    client_id: probe, client_secret: made-up, scopes: [read, list], audience: orders } } } }
"#;
    let report =
        ["web a.example: the `http.oauth2.endpoint_params.resource` option. The monitor is paused"];
    assert_imported(&convert(&parse_yaml(modules), &parse_yaml(jobs)), monitors, &report);
}

#[test]
fn imports_probe_resource_and_helm_values() {
    let values = r#"
config: { modules: { port: { prober: tcp, timeout: 1m } } }
serviceMonitor: { defaults: { interval: 5s }, targets: [{ name: db, url: "a.example:5432", module: port }] }
"#;
    let probe = r#"
kind: Probe
metadata: { name: shop }
spec:
  targets: { staticConfig: { static: ["https://192.0.2.1/a", old.example], relabelingConfigs: [
    { sourceLabels: [instance], regex: old.*, action: Drop }, { targetLabel: __param_hostname, replacement: a.example }] } }
"#;
    let monitors = r#"
- { name: db-a-example-5432, type: tcp, target: "a.example:5432", interval: 5s, timeout: 4500ms }
- { name: shop-192-0-2-1-a, target: "https://a.example/a", network: { addresses: [192.0.2.1] } }
"#;
    let report = [
        "module http_2xx: the module definition (using the exporter's default instead)",
        "shop old.example: the target is dropped by `relabel_configs`",
    ];
    assert_imported(
        &import_documents(&[&parse_yaml(values), &parse_yaml(probe)], super::import),
        monitors,
        &report,
    );
}

#[test]
fn file_sd_path_resolves_relative_to_config() {
    let dir = tempfile::tempdir().unwrap();
    let configuration = r#"
modules: { port: { prober: tcp } }
scrape_configs:
  - { job_name: snmp, metrics_path: /snmp, params: { module: [if] }, static_configs: [{ targets: [a.example] }] }
  - job_name: a
    metrics_path: /probe
    file_sd_configs: [{ files: [/in/a/container/targets/*.json] }]
    relabel_configs:
      - { source_labels: [__address__], regex: '(.*)\|(?P<host>.*)', target_label: __param_target, replacement: "${host}:22" }
      - { source_labels: [__address__], regex: '(.*)\|.*', target_label: __param_module }
"#;
    std::fs::write(dir.path().join("prometheus.yml"), configuration).unwrap();
    std::fs::create_dir(dir.path().join("targets")).unwrap();
    let targets =
        r#"[{ "targets": ["port|a.example", "port|a.example"], "labels": { "team": "db" } }]"#;
    std::fs::write(dir.path().join("targets/one.json"), targets).unwrap();

    let imported = crate::disk::import_blackbox(&[dir.path().to_owned()]).unwrap();
    let monitors =
        r#"[{ name: a-a-example-22, type: tcp, target: "a.example:22", labels: { team: db } }]"#;
    assert_imported(&imported, monitors, &[]);
}

#[test]
fn icmp_packets_and_timeout_shrink_for_short_interval() {
    let modules = "modules: { a: { prober: icmp, icmp: { preferred_ip_protocol: ipv4, ip_protocol_fallback: false } } }";
    let jobs = "[{ job_name: a, scrape_interval: 1s, params: { module: a }, static_configs: { targets: a.example } }]";
    let monitors = r#"
- { name: a-a-example, type: icmp, target: a.example, interval: 1s, timeout: 500ms, icmp: { packets: 1 },
    network: { family: ipv4 } }
"#;
    assert_imported(&convert(&parse_yaml(modules), &parse_yaml(jobs)), monitors, &[]);
}
