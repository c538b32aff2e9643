//! Tests that convert entire Postman collections and check the resulting monitors and reports.

use super::*;
use crate::tests::{assert_imported, parse_yaml};
use serde_json::json;

fn import_collection(items: &str, options: &Options) -> ImportOutput {
    let head = "info: { name: a }\nvariable: [{ key: base, value: 'https://old.example' }]";
    let environment = parse_yaml(
        "values: [{ key: base, value: 'https://a.example' }, { key: pin, value: '1234', type: secret }]",
    );
    convert(&parse_yaml(&format!("{head}{items}")), &[environment], options).expect("imported")
}

/// Converts a test script, and returns the expected status codes, the assertions and the skipped
/// lines.
fn convert_test_script(script: &str) -> (Value, Vec<String>, Vec<String>) {
    let event = json!([{ "listen": "test", "script": { "exec": script } }]);
    let root = json!({ "item": [{ "name": "a", "request": "https://a.example", "event": event }] });
    let imported = convert(&root, &[], &Options::default()).expect("imported");
    let spec = &imported.monitors[0].spec();
    (
        json!(spec.expect.status),
        spec.assert.clone(),
        imported.omissions().into_iter().map(|(_, message)| message).collect(),
    )
}

#[test]
fn requests_expand_variables_and_inherit_folder_auth() {
    let items = r#"
item:
  - name: Shop
    auth: { type: bearer, bearer: [{ key: token, value: "{{jwt}}" }] }
    item:
      - name: Order
        request:
          header: [{ key: X-Pin, value: "{{pin}}" }, { key: X-Off, value: "{{none}}", disabled: true }]
          url: { host: ["{{base}}"], path: [orders, ":id"], variable: [{ key: id, value: "7" }],
                 query: [{ key: q, value: "a b&c" }, { key: at, value: "{{$timestamp}}" }] }
      - { name: Buy, request: { method: POST, url: "{{base}}/buy", auth: { type: noauth },
          body: { mode: urlencoded, urlencoded: [{ key: a, value: "b c" }] } } }
      - { name: User, request: "{{base}}/users/{{user}}" }
      - { name: Old, request: { url: "{{base}}", auth: { type: ntlm } } }
"#;
    let monitors = r#"
- { name: a-order, title: Shop / Order, labels: { api: a }, target: "https://a.example/orders/7?q=a%20b%26c&at={{unix}}",
    http: { placeholders: true, headers: { X-Pin: "${API_A_PIN}" }, auth: { bearer: "${API_A_JWT}" } } }
- { name: a-buy, title: Shop / Buy, labels: { api: a }, target: "https://a.example/buy", enabled: false,
    http: { method: POST, body: a=b+c, headers: { Content-Type: application/x-www-form-urlencoded } } }
"#;
    let report = [
        "Shop / Old: `ntlm` authentication is not supported",
        "Shop / User: `user` has no value. Add --value user=VALUE",
    ];
    assert_imported(&import_collection(items, &Options::default()), monitors, &report);
}

#[test]
fn bearer_token_with_other_characters_becomes_a_header() {
    let items = r#"
item:
  - { name: Me, request: { url: "{{base}}/me", auth: { type: bearer, bearer: { token: "1|abc" } } } }
"#;
    let spec = import_collection(items, &Options::default()).monitors[0].spec().clone();
    assert_eq!(spec.http.headers["Authorization"], "Bearer 1|abc");
}

#[test]
fn secret_variables_are_encoded_for_their_position() {
    let items = r#"
item:
  - { name: b, request: { method: POST, url: "{{base}}/?key={{pin}}", header: "X-Pin: {{pin}}",
      body: { mode: urlencoded, urlencoded: [{ key: a, value: "{{pin}}" }] } } }
  - { name: c, request: { method: POST, url: "{{base}}", body: { mode: raw, raw: '["{{pin}}", {{pin}}]' } } }
"#;
    let imported = import_collection(items, &Options::default());
    for (value, query, form) in [
        ("\"#&%", "%22%23%26%25", "%22%23%26%25"),
        ("a%2B", "a%2B", "a%252B"),
        ("{{secret.A}}", "{{secret.A}}", "{{secret.A}}"),
    ] {
        let mut monitors: Value = imported.resources().map(|(_, monitor)| monitor).collect();
        let environment = |name: &str| (name == "API_A_PIN").then(|| value.to_owned());
        crate::variables::expand(&mut monitors, &environment).expect("expanded");
        assert_eq!(monitors[0]["target"], format!("https://a.example/?key={query}"));
        assert_eq!(monitors[0]["http"]["body"], format!("a={form}"));
        assert_eq!(monitors[0]["http"]["headers"]["X-Pin"], value);
        assert_eq!(monitors[1]["http"]["body"], format!("[{}, {value}]", json!(value)));
    }
}

#[test]
fn visible_query_key_pauses_the_monitor() {
    let items = r#"
item:
  - { name: b, request: { url: "{{base}}", auth: { type: apikey, apikey: { key: k, value: a, in: query } } } }
  - { name: c, request: "{{base}}?licence={{pin}}" }
  - { name: d, request: "{{base}}?key={{pin}}" }
"#;
    let imported = import_collection(items, &Options::default());
    let states = imported.monitors.iter().map(|monitor| monitor.spec().enabled);
    assert_eq!(states.collect::<Vec<_>>(), [false, false, true]);
}

#[test]
fn streams_and_graphql_errors_are_recognised() {
    let items = r#"
  - { name: b, request: { url: "{{base}}", header: "Accept: text/event-stream" } }
  - { name: c, request: { url: "{{base}}?t={{token}}", header: "Accept: text/event-stream" } }
  - { name: d, request: { method: POST, url: "{{base}}?t={{token}}", body: { mode: graphql, graphql: { query: "{ a }" } } } }
"#;
    let options = Options { all_methods: true, ..Options::default() };
    let monitors = import_collection(&format!("{BANK}{items}"), &options).monitors;
    assert!(monitors[4].spec().http.stream);
    assert!(!monitors[5].spec().enabled);
    assert!(monitors[6].spec().flow.steps[1].assert[0].contains("errors"));
}

#[test]
fn dependent_requests_convert_to_flow() {
    let items = r#"
item:
  - name: Create
    request: { method: POST, url: "{{base}}/orders" }
    event: [{ listen: test, script: { exec: ["const body = pm.response.json()",
      "if (body.id) { pm.environment.set('order.id', body.id) }", "pm.globals.set('unused', body.x)"] } }]
  - { name: Health, request: "{{base}}/health" }
  - { name: Cancel, request: { method: DELETE, url: "{{base}}/orders/{{order.id}}" } }
"#;
    let monitors = r#"
- name: a-create
  title: Create
  type: flow
  target: https://a.example
  timeout: 30s
  labels: { api: a }
  flow:
    steps:
      - { name: Create, method: POST, path: /orders, take: { order_id: response.json().id } }
      - { name: Cancel, method: DELETE, path: "/orders/{{order_id}}", cleanup: true }
- { name: a-health, title: Health, target: "https://a.example/health", labels: { api: a } }
"#;
    assert_imported(
        &import_collection(items, &Options { all_methods: true, ..Options::default() }),
        monitors,
        &[],
    );
    let default_import = import_collection(items, &Options::default());
    assert_eq!(
        default_import.monitors.iter().map(|monitor| monitor.spec().enabled).collect::<Vec<_>>(),
        [false, true, false]
    );
}

#[test]
fn postman_test_scripts_convert_to_expected_statuses_and_assertions() {
    let script = r#"
pm.test("status; of it", function () { pm.expect(pm.response.code).to.be.oneOf([200, 201, 404]); });
pm.test('body', () => {
    var data = JSON.parse(responseBody) // a comment
    pm.response.to.not.be.error
    pm.expect(data.items[0]["a-b"]).to.eql('it\'s')
    pm.expect(data.items.length).to.be.at.least(1)
    pm.expect(pm.response.text()).to.not.include("Fatal")
});
pm.test("time", () => pm.expect(pm.response.responseTime).to.be.below(200));
tests["old"] = responseBody.has("ok");"#;
    let assertions = [
        r#"response.json().items[0]["a-b"] == "it's""#,
        "size(response.json().items) >= 1",
        r#"!response.body.contains("Fatal")"#,
        "phases.total < 200",
        r#"response.body.contains("ok")"#,
    ];
    assert_eq!(
        convert_test_script(script),
        (json!(["200-201"]), assertions.map(String::from).into(), Vec::new())
    );
}

#[test]
fn comparisons_preserve_javascript_semantics() {
    let script = r#"var data = pm.response.json();
pm.expect([400, 404]).to.include(pm.response.code);
pm.expect(data.name).to.not.eql("Rum");
pm.expect(data.name).to.match(/^\w+$/);
tests["id"] = data.id == 42;"#;
    let assertions = [
        r#"!(has(response.json().name) && response.json().name == "Rum")"#,
        r#"response.json().name.matches("^[[:word:]]+$")"#,
        r#""id" in response.json() && string(response.json().id) == "42""#,
    ];
    assert_eq!(
        convert_test_script(script),
        (json!(["400", "404"]), assertions.map(String::from).into(), Vec::new())
    );
}

#[test]
fn unsupported_statement_report_omits_string_literals() {
    let script = "pm.sendRequest('https://b.example/?key=secret', function (error, answer) {
    pm.expect(answer.code).to.eql(500);
});
if (pm.response.code === 404) { pm.response.to.have.status(404) }
pm.response.to.have.status(204)";
    let skipped_lines = ["a test script that uses `sendRequest` (line 1). The monitor is paused"];
    assert_eq!(
        convert_test_script(script),
        (json!(["204"]), Vec::new(), skipped_lines.map(String::from).into())
    );
}

#[test]
fn recursive_or_oversized_variables_are_rejected() {
    let variable = json!([{ "key": "a", "value": "{{a}}" }, { "key": "b", "value": "{{c}}".repeat(999) }, { "key": "c", "value": "c".repeat(999) }]);
    let item = ["a", "b"].map(
        |name| json!({ "name": name, "request": format!("https://a.example/{{{{{name}}}}}") }),
    );
    let imported =
        convert(&json!({ "variable": variable, "item": item }), &[], &Options::default())
            .expect("read");
    assert_imported(
        &imported,
        "[]",
        &["a: the variable `a` refers to itself", "b: part of the request exceeds 65536 bytes"],
    );
}

const BANK: &str = r#"
item:
  - name: Sign in
    request: { method: POST, url: "{{base}}/login" }
    event: [{ listen: test, script: { exec: "pm.environment.set('token', pm.response.json().token)" } }]
  - { name: Send, request: { method: POST, url: "{{base}}/transfers?t={{token}}" } }
  - { name: Balance, request: "{{base}}/balance?t={{token}}" }
  - { name: Send, request: { method: POST, url: "{{base}}/messages" } }
"#;

#[test]
fn read_gets_only_the_writes_that_it_needs_and_the_user_named() {
    let import = |name: &str| {
        import_collection(
            BANK,
            &Options { allow_writes: vec![name.to_owned()], ..Options::default() },
        )
    };
    let active = |name| {
        import(name)
            .monitors()
            .filter(|monitor| monitor.resource["enabled"] != false)
            .map(|monitor| monitor.origin)
            .collect::<Vec<_>>()
    };
    assert_eq!(active("sign in"), ["Sign in", "Balance"]);
    assert_eq!(active("Send #2"), ["Send #2"]);
    assert!(active("Send").is_empty(), "an ambiguous name enabled a write");

    let steps = import("Sign in").monitors[2].spec().flow.steps;
    assert_eq!(
        steps.iter().map(|step| step.name.as_str()).collect::<Vec<_>>(),
        ["Sign in", "Balance"]
    );
}

#[test]
fn status_guards_are_resolved_against_the_allowed_statuses() {
    let test = "pm.expect(pm.response.json().a).to.eql(1)";
    for script in [
        format!("if (pm.response.code === 200) {{ {test} }} else {{ eval(a) }}"),
        format!("var code = pm.response.code\nif (code == 200 || code == 201) {test}"),
        format!("pm.test('a', () => {{ if (pm.response.code !== 200) return; {test} }})"),
    ] {
        assert_eq!(
            convert_test_script(&format!("{script}\npm.response.to.be.ok")),
            (json!(["200"]), vec!["response.json().a == 1".to_owned()], Vec::new()),
            "{script}"
        );
    }
}

#[test]
fn conditions_and_loops_enclose_their_tests() {
    let script =
        "pm.response.json().forEach(row => { if (row.a > 1) pm.expect(row.b).to.be.true })";
    assert_eq!(
        convert_test_script(script).1,
        [r#"response.json().all(item2, (!("a" in item2 && item2.a > 1) || item2.b == true))"#]
    );
}

#[test]
fn only_unconverted_code_that_may_test_the_response_pauses() {
    for (script, pauses) in [
        ("const a = Math.random(); console.log(a); pm.environment.set('a', a)", false),
        ("if (Math.random()) { pm.response.to.have.header('a') }", true),
        ("let a = 1; a++; pm.expect(pm.response.json().a).to.eql(a)", true),
        ("const lib = { a(b) { pm.expect(b).to.be.ok } }", false),
        ("const lib = { a(b) { pm.expect(b).to.be.ok } }; const c = lib.a(1)", true),
        ("pm.expect(pm.response.text()).to.satisfy(text => text.includes('a'))", false),
        ("const a = /a/.test(Math.random())", false),
        ("helpers.verify(pm.response)", true),
    ] {
        assert_eq!(convert_test_script(script).2.concat().contains("paused"), pauses, "{script}");
    }
}

#[test]
fn unknown_fields_pause_and_all_missing_values_are_reported() {
    let items = r#"
item:
  - { name: b, request: { url: "{{base}}", proxy: { host: p }, description: text } }
  - { name: c, request: { url: "{{host}}/:id", header: [{ key: a, value: "{{tenant}}" }] } }
"#;
    assert_imported(
        &import_collection(items, &Options::default()),
        "[{ name: a-b, target: 'https://a.example', enabled: false, labels: { api: a } }]",
        &[
            "b: the `request.proxy` option. The monitor is paused",
            "c: `host` has no value. Add --value host=VALUE",
            "c: `id` has no value. Add --value id=VALUE",
            "c: `tenant` has no value. Add --value tenant=VALUE",
        ],
    );
}

#[test]
fn requests_match_what_postman_sends() {
    let cases = r#"
- [{ url: "https://a.example/v1{{stage}}/a" }, /target, "https://a.example/v1/a"]
- [{ url: "https://a.example/{{$randomInt}}" }, /target, "https://a.example/437"]
- [{ header: "Cookie: a=1\nCookie: b=2" }, /http/headers/Cookie, "a=1; b=2"]
- [{ body: { mode: raw, raw: '["//"/* a */]// b', options: { raw: { language: json } } } }, /http/body, '["//"]']
- [{ body: { mode: graphql, graphql: { query: "query A { a }", operationName: A } } }, /http/graphql/operation_name, A]
- [{ auth: { type: apikey, apikey: { key: k, value: "a&b#", in: query } } }, /target, "https://a.example?k=a%26b%23"]
- [{ auth: { type: oauth2, oauth2: { accessToken: t, headerPrefix: Token } } }, /http/headers/Authorization, Token t]
- [{ auth: { type: oauth2, oauth2: { accessToken: t, addTokenTo: queryParams } } }, /target, "https://a.example?access_token=t"]
- [{ auth: { type: oauth2, oauth2: { grant_type: client_credentials, clientId: a, clientSecret: b,
     accessTokenUrl: "https://a.example", tokenRequestParams: [{ key: audience, value: c }] } } }, /http/auth/oauth2/audience, c]
"#;
    let cases: Vec<(Value, String, Value)> =
        serde_json::from_value(parse_yaml(cases)).expect("cases");
    let environments = [json!({ "values": [{ "key": "stage", "value": "" }] })];
    for (mut request, pointer, expected) in cases {
        request["method"] = json!("POST");
        request["url"] = json!(request["url"].as_str().unwrap_or("https://a.example"));
        let root = json!({ "variable": [{ "key": "stage", "value": "/test" }], "item": [{ "request": request }] });
        let imported = convert(&root, &environments, &Options::default()).expect("imported");
        assert_eq!(imported.monitors[0].resource().pointer(&pointer), Some(&expected), "{request}");
    }
}

#[test]
fn copied_script_and_inherited_token_add_no_writes_to_a_read() {
    let items = r#"
auth: { type: bearer, bearer: { token: "{{token}}" } }
item:
  - name: Register
    request: { method: POST, url: "{{base}}/users" }
    event: [{ listen: test, script: { exec: "pm.environment.set('token', pm.response.json().token)" } }]
  - name: Login
    request: { method: POST, url: "{{base}}/login" }
    event: &save [{ listen: test, script: { exec: "const a = pm.response.json(); if (a.token) pm.environment.set('token', a.token)" } }]
  - { name: Pay, request: { method: POST, url: "{{base}}/pay" }, event: *save }
  - { name: Read, request: { url: "{{base}}/read" }, event: *save }
"#;
    let steps = import_collection(items, &Options::default()).monitors[3].spec().flow.steps;
    assert_eq!(steps.iter().map(|step| step.name.as_str()).collect::<Vec<_>>(), ["Login", "Read"]);
}

#[test]
fn saving_a_field_requires_its_parent() {
    let script = "pm.environment.set('a', pm.response.json().user.id)";
    assert_eq!(convert_test_script(script).1, ["response.json().user != null"]);
}
