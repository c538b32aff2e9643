//! Tests that convert entire files in each format and check the resulting resources and reports.

use super::documents::Document;
use super::{ImportOutput, blackbox, gatus, openstatus, resource, uptime_kuma};
use hyperverge_protocol::monitor::Kind;
use serde_json::{Value, json};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{Connection, SqliteConnection};

pub(super) fn parse_yaml(text: &str) -> Value {
    let options = serde_saphyr::options! { strict_booleans: true };
    serde_saphyr::from_str_with_options(text, options).expect("YAML")
}

pub(super) fn import_documents(
    values: &[&Value],
    importer: fn(&[Document], &mut ImportOutput),
) -> ImportOutput {
    let document = |value: &&Value| Document { value: (*value).clone(), ..Document::default() };
    let mut imported = ImportOutput::default();
    importer(&values.iter().map(document).collect::<Vec<_>>(), &mut imported);
    imported
}

pub(super) fn from_gatus(file: &Value) -> ImportOutput {
    import_documents(&[file], gatus::import)
}

pub(super) fn from_blackbox(modules: &Value, prometheus: &Value) -> ImportOutput {
    import_documents(&[modules, prometheus], blackbox::import)
}

/// Asserts that the import produced the expected monitors and report lines.
#[track_caller]
pub(super) fn assert_imported(imported: &ImportOutput, monitors: &str, report: &[&str]) {
    let lines =
        imported.omissions().into_iter().map(|(source, message)| format!("{source}: {message}"));
    assert_eq!(lines.collect::<Vec<_>>(), report);
    let mut expected: Vec<Value> = serde_json::from_value(parse_yaml(monitors)).expect("a list");
    expected.iter_mut().for_each(|monitor| monitor["kind"] = json!("Monitor"));
    assert_eq!(
        imported.monitors.iter().map(resource::PackedMonitor::resource).collect::<Vec<_>>(),
        expected
    );
}

/// Imports one entry of type `type_name` in each format.
fn import_type(type_name: &str) -> [ImportOutput; 4] {
    let host = "a.example";
    let address = "a.example:81";
    let url = format!("{type_name}://a.example:81");
    let is_url = ["http", "ws", "websocket"].contains(&type_name);
    let module = json!({ "prober": type_name, "dns": { "query_name": host } });
    let target = if is_url {
        "http://a.example"
    } else if type_name == "icmp" {
        host
    } else {
        address
    };
    let job = json!({ "params": { "module": "a" }, "static_configs": { "targets": target } });
    let request = json!({ "url": url, "host": host, "port": 81 });
    let entry = json!({
        "name": "a", "type": type_name, "url": "http://a.example", "hostname": host, "port": 81,
        "grpcUrl": address, "databaseConnectionString": url,
    });

    [
        from_blackbox(&json!({ "modules": { "a": module } }), &json!({ "scrape_configs": job })),
        from_gatus(&json!({ "endpoints": [{ "url": url, "body": "a" }] })),
        openstatus::convert(&json!({ "a": { "kind": type_name, "request": request } })),
        uptime_kuma::convert(&json!({ "monitorList": [entry] })),
    ]
}

#[test]
fn importers_recognise_all_supported_monitor_kinds() {
    for kind in Kind::ALL {
        // The type names in blackbox_exporter, Gatus, openstatus and Uptime Kuma. An empty string
        // means that there is no equivalent.
        let type_names = match kind {
            Kind::Http => ["http", "http", "http", "keyword"],
            Kind::Tcp => ["tcp", "tcp", "tcp", "port"],
            Kind::Icmp => ["icmp", "", "", "ping"],
            Kind::Dns => ["dns", "", "", "dns"],
            Kind::Tls => ["", "starttls", "", ""],
            Kind::Websocket => ["websocket", "wss", "", "websocket-upgrade"],
            Kind::Grpc => ["grpc", "grpcs", "", "grpc-keyword"],
            Kind::Udp | Kind::Ssh => ["", kind.as_str(), "", ""],
            Kind::Ntp | Kind::Smtp | Kind::Postgres | Kind::Mysql | Kind::Redis => {
                ["", "", "", kind.as_str()]
            }
            Kind::Heartbeat => ["", "", "", "push"],
            Kind::Imap | Kind::Flow | Kind::Domain => [""; 4],
        };

        for (format, type_name) in
            type_names.into_iter().enumerate().filter(|(_, type_name)| !type_name.is_empty())
        {
            let imported = &import_type(type_name)[format];
            let kinds: Vec<Kind> =
                imported.monitors.iter().map(|monitor| monitor.spec().kind).collect();
            assert_eq!(kinds, [kind], "{type_name} of format {format}: {:?}", imported.omissions());
        }
        let report =
            format!("{:?}", import_type(kind.as_str()).map(|imported| imported.omissions()));
        assert!(!report.contains("is not supported"), "{report}");
    }

    for imported in import_type("mqtt") {
        assert!(format!("{:?}", imported.omissions()).contains("is not supported"), "{imported:?}");
    }
}

#[test]
fn gatus_reports_invalid_entries_and_unknown_keys() {
    let file = r#"
web: { port: 8080 }
remote: { instances: [a] }
endpoints:
  - just a text
  - { name: late, url: "https://a.example", interval: soon }
  - { name: portless, url: "tcp://a.example" }
  - { name: silent, url: "udp://a.example:7" }
  - name: 404
    url: https://a.example
    enabled: 0
    enabeld: false
    interval: "30"
    method: post
    body: ~
    headers: { X-Try: 1 }
    client: { insecure: "yes", dns-resolver: "tcp://192.0.2.1:53" }
    conditions: "[STATUS] == 404"
"#;
    let monitors = r#"
- { name: "404", target: "https://a.example", enabled: false, interval: 30s, expect: { status: ["404"] },
    http: { method: POST, headers: { X-Try: "1" }, verify: false } }
"#;
    let report = [
        "the file: the `remote` option",
        "monitor: the entry must be an object",
        "late: `interval` must be a duration such as 30s",
        "portless: monitor skipped: `target` must include a port, such as db.example.com:5432",
        "silent: UDP checks require a payload: create a `udp` monitor and set `udp.send`",
        "404: the `enabeld` option. The monitor is paused",
        "404: the `client.dns-resolver` option. The monitor is paused",
    ];
    assert_imported(&from_gatus(&parse_yaml(file)), monitors, &report);
}

#[test]
fn gatus_preserves_variables_and_conditions() {
    let file = r#"
endpoints:
  - name: api
    url: https://${HOST}:${PORT}/
    interval: ${EVERY}
    conditions: ["[STATUS] < 400", "[STATUS] >= 200", "[BODY] == pat(*a*)", "[BODY] == pat(*b*)"]
  - { name: feed, url: "wss://a.example", body: hi, conditions: ["[BODY] == pat(*ho*)", "[IP] == 1"] }
  - { name: rpc, url: "grpcs://a.example:443", client: { insecure: true }, conditions: ["[BODY].status == SERVING"] }
  - { name: ping, url: "icmp://a.example", client: { insecure: true } }
"#;
    let monitors = r#"
- { name: api, target: "https://${HOST}:${PORT}/", interval: "${EVERY}",
    expect: { status: [200-399], body: a }, assert: ['response.body.contains("b")'] }
- { name: feed, type: websocket, target: "wss://a.example", enabled: false, websocket: { send: hi, expect: ho } }
- { name: rpc, type: grpc, target: "a.example:443", grpc: { tls: true }, tls: { verify: false } }
- { name: ping, type: icmp, target: a.example }
"#;
    assert_imported(
        &from_gatus(&parse_yaml(file)),
        monitors,
        &["feed: the condition `[IP] == 1`. The monitor is paused"],
    );
}

#[test]
fn openstatus_monitor_is_clamped_to_limits() {
    let file = r#"
shop:
  active: true
  assertions:
    - { compare: eq, kind: statusCode, target: 201 }
    - { compare: lt, kind: statusCode, target: "400" }
    - { compare: empty, kind: header, key: X-Debug, target: "" }
  frequency: 30s
  timeout: "45000"
  degradedAfter: 40000
  kind: http
  regions: [iad, ams]
  request: { headers: { Connection: close }, method: GET, body: a, url: "https://a.example" }
  retry: 3
"#;
    let monitors = r#"
- { name: shop, target: "https://a.example", enabled: false, interval: 30s, timeout: 30s, policy: { fail_after: 4 },
    expect: { status: ["201"] }, assert: [response.status < 400] }
"#;
    let report = [
        "shop: the assertion `header empty `. The monitor is paused",
        "shop: region settings: the monitor runs in all your regions",
        "shop: the `timeout` value 45s (using 30s instead)",
        "shop: the `Connection` header: it is a reserved header and cannot be overridden",
        "shop: the request body, which cannot be sent with GET. The monitor is paused",
    ];
    assert_imported(&openstatus::convert(&parse_yaml(file)), monitors, &report);
}

#[test]
fn blackbox_job_creates_one_monitor_per_target() {
    let modules = r#"
modules:
  post: { prober: http, timeout: 5s, http: { method: POST, body: '{}', fail_if_ssl: true, fail_if_not_ssl: false } }
  smtp: { prober: tcp, tcp: { query_response: [{ expect: "^220" }, { send: "QUIT\r" }] } }
  rpc: { prober: grpc, grpc: { tls: true, service: shop.Cart, metadata: { x-team: [shop] } } }
  feed: { prober: websocket, websocket: { headers: { A: b }, query_response: [{ send: hi }, { expect: ho }] } }
  hops: { prober: icmp, icmp: { ttl: 300 } }
"#;
    let prometheus = r#"
global: { scrape_interval: 30s }
scrape_configs:
  - { job_name: node, static_configs: [{ targets: ["a.example:9100"] }] }
  - { job_name: hops, params: { module: [hops] }, static_configs: [{ targets: [a.example] }] }
  - job_name: web
    params: { module: [post] }
    static_configs: [{ targets: [https://a.example, b.example], labels: { tier: 1 } }]
    dns_sd_configs: [{ names: [a.example] }]
    relabel_configs:
      - { source_labels: [__address__], target_label: __param_target }
      - { source_labels: [tier], action: drop, regex: 2 }
  - { job_name: mail, scrape_interval: 1m, params: { module: [smtp] }, static_configs: [{ targets: ["a.example:25"] }] }
  - { job_name: rpc, params: { module: [rpc] }, static_configs: [{ targets: [a.example] }] }
  - { job_name: feed, params: { module: [feed] }, static_configs: [{ targets: ["ws://a.example"] }] }
"#;
    let monitors = r#"
- &web { name: web-a-example, target: "https://a.example", interval: 30s, timeout: 5s, labels: { tier: "1" },
    http: { method: POST, body: "{}" }, assert: ["!has(tls.version)"] }
- { <<: *web, name: web-b-example, target: "http://b.example" }
- { name: mail-a-example-25, type: tcp, target: "a.example:25",
    tcp: { steps: [{ expect_regex: "(?mR)^220" }, { send: "QUIT\r\n" }] } }
- { name: rpc-a-example, type: grpc, target: "a.example:443", interval: 30s,
    grpc: { tls: true, service: shop.Cart, metadata: { x-team: shop } } }
- { name: feed-ws-a-example, type: websocket, target: "ws://a.example", interval: 30s,
    websocket: { headers: { A: b }, send: hi, expect: ho } }
"#;
    let report = [
        "module hops: `icmp.ttl` must be a whole number between 0 and 255, not 300",
        "hops a.example: monitor skipped: the module `hops` is missing or invalid",
        "web: the `dns_sd_configs` option",
    ];
    assert_imported(
        &from_blackbox(&parse_yaml(modules), &parse_yaml(prometheus)),
        monitors,
        &report,
    );
}

#[test]
fn uptime_kuma_import_converts_database_smtp_and_push_monitors() {
    let file = r#"
monitorList:
  - { name: pg, type: postgres, databaseConnectionString: "postgres://u:p%40@a.example:5433/shop?sslmode=no-verify&x=1" }
  - { name: my, type: mysql, databaseConnectionString: "mysql://u@a.example/shop", radiusPassword: p }
  - { name: kv, type: redis, databaseConnectionString: "rediss://:p@[2001:db8::1]:6380/2" }
  - { name: bad, type: redis, databaseConnectionString: "secret" }
  - { name: mail, type: smtp, hostname: a.example, port: "465", smtpSecurity: secure, interval: "300", active: 0.0 }
  - { name: rpc, type: grpc-keyword, grpcUrl: "a.example:81", grpcServiceName: Cart, grpcMethod: list, active: 1 }
  - { name: page, type: http, url: "https://a.example", keyword: old, headers: "{", packetSize: 56 }
  - { name: Job, type: push, interval: 86400, timeout: 48, maxretries: 1 }
"#;
    let monitors = r#"
- { name: pg, type: postgres, target: "a.example:5433", tls: { verify: false },
    login: { security: starttls, username: u, password: p@, database: shop } }
- { name: my, type: mysql, target: a.example, login: { username: u, password: p, database: shop } }
- { name: kv, type: redis, target: "[2001:db8::1]:6380", login: { security: tls, password: p } }
- { name: mail, type: smtp, target: "a.example:465", login: { security: tls }, interval: 5m, enabled: false }
- { name: rpc, type: grpc, target: "a.example:81", enabled: false }
- { name: page, target: "https://a.example", enabled: false }
- { name: job, title: Job, type: heartbeat, target: Job, interval: 1d }
"#;
    let report = [
        "pg: the connection string parameter `x`",
        "bad: the connection string must be a URL with a host",
        "rpc: the call to `Cart.list`: `grpc` checks call the standard health service instead. \
         The monitor is paused",
        "page: request headers, which must be a JSON object with string values. The monitor is paused",
        "Job: the push URL: update your job to use the ping URL on the new monitor's page",
        "Job: retries: use `heartbeat.grace` to set how late a ping can be",
    ];
    assert_imported(&uptime_kuma::convert(&parse_yaml(file)), monitors, &report);
}

#[tokio::test]
async fn kuma_backup_and_database_import_identically() {
    let monitors = r#"
- { name: my-shop, title: My Shop, target: "https://shop.example.com/", timeout: 48s, policy: { fail_after: 3 },
    http: { method: POST, headers: { X-A: "1" }, auth: { basic: { username: u, password: p } } },
    expect: { status: ["201"], body: Welcome }, warn: { certificate_share: "20%" }, labels: { team: web } }
"#;
    let report = ["My Shop: the `description` option"];
    let entry = json!({
        "name": "My Shop", "type": "keyword", "url": "https://shop.example.com/", "interval": 60, "timeout": 48,
        "maxretries": 2, "active": true, "method": "POST", "headers": "{\"X-A\": \"1\"}", "basic_auth_user": "u",
        "basic_auth_pass": "p", "accepted_statuscodes": ["201"], "keyword": "Welcome", "expiryNotification": true,
        "maxredirects": 10, "description": "A shop", "tags": [{ "name": "Team", "value": "web" }],
    });
    let backup = json!({ "version": "1.23.0", "monitorList": { "1": entry } });

    assert_imported(&uptime_kuma::convert(&backup), monitors, &report);

    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("kuma.db");
    let options = SqliteConnectOptions::new().filename(&file).create_if_missing(true);
    let mut connection = SqliteConnection::connect_with(&options).await.expect("a database");
    let sql = "CREATE TABLE monitor (id INTEGER PRIMARY KEY, name, type, url, interval, timeout DOUBLE, maxretries,
            active BOOLEAN, method, headers, basic_auth_user, basic_auth_pass, accepted_statuscodes_json, keyword,
            expiry_notification, maxredirects, description);
        INSERT INTO monitor VALUES (1, 'My Shop', 'keyword', 'https://shop.example.com/', 60, 48, 2, 1, 'POST',
            '{\"X-A\": \"1\"}', 'u', 'p', '[\"201\"]', 'Welcome', 1, NULL, 'A shop');
        CREATE TABLE tag AS SELECT 1 AS id, 'Team' AS name;
        CREATE TABLE monitor_tag AS SELECT 1 AS monitor_id, 1 AS tag_id, 'web' AS value;
        CREATE TABLE status_page (id INTEGER PRIMARY KEY, slug, title, published);
        CREATE TABLE status_page_cname (id INTEGER PRIMARY KEY, status_page_id, domain);
        CREATE TABLE \"group\" (id INTEGER PRIMARY KEY, name, weight, status_page_id);
        CREATE TABLE monitor_group (id INTEGER PRIMARY KEY, monitor_id, group_id, weight);
        INSERT INTO status_page VALUES (1, 'shop', 'Shop', 1);
        INSERT INTO status_page_cname VALUES (1, 1, 'status.example.com');
        INSERT INTO \"group\" VALUES (1, 'Later', 2, 1), (2, 'First', 1, 1);
        INSERT INTO monitor_group VALUES (1, 1, 1, 1), (2, 1, 2, 1)";
    sqlx::raw_sql(sql).execute(&mut connection).await.expect("filled");
    connection.close().await.expect("closed");

    let imported = uptime_kuma::read(&file).await.expect("read");
    assert_imported(&imported, monitors, &report);
    let group = |name: &str, part: &str| json!({ "name": name, "parts": [{ "name": part, "monitors": ["my-shop"] }] });
    let page = json!({
        "kind": "StatusPage", "name": "shop", "title": "Shop", "published": true, "host": "status.example.com",
        "groups": [group("First", "My Shop"), group("Later", "My Shop 2")],
    });
    assert_eq!(json!(imported.pages), json!([page]));
}
