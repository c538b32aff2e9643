//! Fuzzes the importers for other monitoring tools' files and for curl commands.

use crate::Target;
use hyperverge_import::openapi::Options;
use hyperverge_import::upload::{File, Format, convert};
use hyperverge_protocol::curl;
use std::collections::BTreeMap;

const GATUS_SEED: &str = r#"endpoints:
- {name: a, url: "https://a.example/${P}", interval: 1m, headers: {A: b}, alerts: [{type: slack}],
   conditions: ["[STATUS] == any(200, 201)", "len([BODY].a[0].b) > 1", "[BODY] == pat(*a*)", "[RESPONSE_TIME] < 9"]}
suites: [{name: s, context: {a: b}, endpoints: [{name: c, url: "https://a.example/[CONTEXT].a", store: {d: "[BODY].id"}}]}]
alerting: {slack: {webhook-url: "https://a.example/"}}"#;
const BLACKBOX_SEED: &str = r#"modules: {m: {prober: http, timeout: 5s, http: {valid_status_codes: [200], fail_if_body_matches_regexp: [a]}}}
scrape_configs:
- {job_name: a, metrics_path: /probe, params: {module: [m]}, static_configs: [{targets: ["https://a.example"], labels: {a: b}}],
   relabel_configs: [{source_labels: [__address__], target_label: __param_target}, {action: labelmap, regex: (a), replacement: $1_b}]}"#;
const OPENAPI_SEED: &str = r##"{openapi: 3.0.0, info: {title: a}, servers: [{url: "https://a.example/{v}", variables: {v: {default: b}}}],
 security: [{k: []}], paths: {"/a/{id}": {get: {parameters: [{name: id, in: path, required: true, example: [1], style: label}],
   responses: {"200": {content: {application/json: {schema: {$ref: "#/components/schemas/A"}}}}}}}},
 components: {securitySchemes: {k: {type: apiKey, in: header, name: K}},
   schemas: {A: {allOf: [{type: object, properties: {a: {$ref: "#/components/schemas/A"}, b: {pattern: a+, nullable: true}}}]}}}}"##;
const UPTIME_KUMA_SEED: &str = r#"{"monitorList": [{"id": 1, "name": "a", "type": "json-query", "url": "https://a.example", "interval": 60,
 "jsonPath": "a.b[0]", "expectedValue": "c", "headers": "{\"A\": \"b\"}", "accepted_statuscodes": ["200-299"], "tags": [{"name": "t"}]}]}"#;
const OPENSTATUS_SEED: &str = r#"a: {kind: http, frequency: 1m, regions: [ams], request: {url: "https://a.example", headers: {A: b}},
  assertions: [{kind: statusCode, compare: eq, target: 200}, {kind: textBody, compare: contains, target: a}]}"#;
const POSTMAN_SEED: &str = r#"{"variable": [{"key": "b", "value": "https://a.example"}], "auth": {"type": "bearer", "bearer": [{"key": "token", "value": "{{t}}"}]},
 "item": [{"name": "a", "request": {"method": "POST", "url": "{{b}}/a", "body": {"mode": "urlencoded", "urlencoded": [{"key": "c", "value": "{{$guid}}"}]}},
   "event": [{"listen": "test", "script": {"exec": ["pm.test('a', () => { var d = pm.response.json(); pm.expect(d.a[0]).to.not.match(/a/i) })",
     "if (1) { pm.environment.set(`e`, d.id) } tests['b'] = responseCode.code === 200 // c"]}}]},
  {"item": [{"request": {"url": {"host": ["{{b}}"], "path": [":f"], "variable": [{"key": "f", "value": "{{e}}"}], "query": [{"key": "g"}]}}}]}]}"#;
const URL_LIST_SEED: &str =
    "name;url;interval;status;tags\n\"a\";https://a.example;1m;200,3xx;b=c\n";
const CURL_SEED: &str = r#"curl -sL -X POST 'https://a.example/a?b=c' -H "A: b" -u a:b --data-urlencode $'a=\n' --max-time 5"#;

pub(crate) fn targets() -> Vec<Target> {
    let run = |input: &[u8]| curl::convert(&String::from_utf8_lossy(input)).is_ok();
    vec![
        import_target("import-gatus", GATUS_SEED, || Format::Gatus),
        import_target("import-blackbox", BLACKBOX_SEED, || Format::Blackbox),
        import_target("import-openapi", OPENAPI_SEED, || Format::Openapi(Options::default())),
        import_target("import-uptime-kuma", UPTIME_KUMA_SEED, || Format::UptimeKuma),
        import_target("import-openstatus", OPENSTATUS_SEED, || Format::Openstatus),
        import_target("import-postman", POSTMAN_SEED, || Format::Postman(Default::default())),
        import_target("import-urls", URL_LIST_SEED, || Format::Urls),
        Target { name: "import-curl", seeds: vec![CURL_SEED.into()], run: Box::new(run) },
    ]
}

fn import_target(name: &'static str, seed: &str, format: fn() -> Format) -> Target {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let variables = BTreeMap::from([("P".to_owned(), "a".to_owned())]);
    let run = move |input: &[u8]| {
        let files = vec![File { name: "upload".to_owned(), content: input.to_vec() }];
        runtime
            .block_on(convert(format(), files, &variables))
            .is_ok_and(|output| !output.resources.is_empty())
    };
    Target { name, seeds: vec![seed.into()], run: Box::new(run) }
}
