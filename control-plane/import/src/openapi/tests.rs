//! Tests that import complete OpenAPI documents and check the resulting monitors and reports.

use super::*;
use crate::resource;
use crate::tests::{assert_imported, parse_yaml};
use serde_json::json;

fn options(base_url: Option<&str>, values: &[&str]) -> Options {
    Options {
        base_url: base_url.map(str::to_owned),
        values: values
            .iter()
            .map(|argument| crate::values::parse_pair(argument).expect("a pair"))
            .collect(),
        ..Options::default()
    }
}

/// Imports a minimal OpenAPI 3.0 document, titled `a` and with one server, with `fields` appended.
fn import(fields: &str, values: &[&str]) -> ImportOutput {
    let preamble = "openapi: 3.0.3\ninfo: { title: a }\nservers: [{ url: 'https://a.example' }]";
    convert(&parse_yaml(&format!("{preamble}{fields}")), None, &options(None, values))
        .expect("imported")
}

fn field_values(imported: &ImportOutput, pointer: &str) -> Value {
    let resources = imported.monitors.iter().map(resource::PackedMonitor::resource);
    resources.map(|monitor| monitor.pointer(pointer).cloned().unwrap_or_default()).collect()
}

#[test]
fn swagger_2_imports_status_credentials_and_schema() {
    let document = r##"
swagger: 2.0
info: { title: Pet Shop }
host: pets.example
basePath: /v2
produces: [application/xml, application/json]
securityDefinitions: { login: { type: basic } }
security: [{ login: [] }]
paths:
  /pets/{id}:
    parameters: [{ name: id, in: path, required: true, type: integer, x-example: 7 }]
    delete: {}
    get:
      operationId: getPet
      responses: { 200: { schema: { $ref: "#/definitions/Pet" } }, 404: {} }
  /photo:
    get: { security: [], responses: { 200: { schema: { type: file } } } }
definitions:
  Pet: { type: object, properties: { name: { type: string, x-nullable: true } } }
"##;
    let monitors = r##"
- name: pet-shop-get-pet
  target: https://pets.example/v2/pets/7
  labels: { api: pet-shop }
  http:
    headers: { Accept: application/json }
    auth:
      basic: { username: "${API_PET_SHOP_LOGIN_USERNAME}", password: "${API_PET_SHOP_LOGIN_PASSWORD}" }
  expect: { status: ["200"] }
  warn:
    headers: { Content-Type: "(?i)^(application/json|application/xml) *(;|$)" }
    schema:
      $ref: "#/$defs/Pet"
      $defs: { Pet: { type: object, properties: { name: { type: [string, "null"] } } } }
- { name: pet-shop-photo, target: "https://pets.example/v2/photo", labels: { api: pet-shop },
    expect: { status: ["200"] } }
"##;
    let imported = convert(&parse_yaml(document), None, &Options::default()).expect("imported");
    assert_imported(&imported, monitors, &["DELETE /pets/{id}: only GET operations are imported"]);
}

#[test]
fn base_url_overrides_document_server() {
    let resolve_target = |servers: &str, base_url| {
        let document =
            format!("openapi: 3.1.0\nservers: {servers}\npaths: {{ /a: {{ get: {{}} }} }}");
        let imported = convert(&parse_yaml(&document), None, &options(base_url, &[])).ok()?;
        Some(imported.monitors[0].spec().target)
    };
    let with_variable = "[{ url: 'https://{r}.example/v1/', variables: { r: { default: eu } } }]";
    let local_first = "[{ url: 'http://localhost:8080' }, { url: 'https://c.example/v1' }]";
    for (servers, base_url, expected) in [
        (with_variable, None, Some("https://eu.example/v1/a")),
        (with_variable, Some("http://b.example:81"), Some("http://b.example:81/v1/a")),
        (with_variable, Some("https://b.example/v2/"), Some("https://b.example/v2/a")),
        ("[{ url: /v1 }]", Some("https://b.example"), Some("https://b.example/v1/a")),
        ("[{ url: v1 }]", Some("https://b.example"), Some("https://b.example/v1/a")),
        (
            "[{ url: /v1 }, { url: 'https://c.example' }]",
            Some("https://b.example"),
            Some("https://b.example/v1/a"),
        ),
        (local_first, Some("https://b.example"), Some("https://b.example/v1/a")),
        (local_first, Some("http://localhost:1"), Some("http://localhost:1/a")),
        (local_first, None, Some("https://c.example/v1/a")),
        ("[{ url: /v1 }]", None, None),
        ("[{ url: 'https://{tenant}.example' }]", None, None),
    ] {
        assert_eq!(
            resolve_target(servers, base_url).as_deref(),
            expected,
            "{servers} {base_url:?}"
        );
    }
}

#[test]
fn supplied_values_take_precedence_over_examples() {
    let paths = r#"
paths:
  /orders/{id}:
    get:
      operationId: getOrder
      parameters:
        - { name: id, in: path, required: true, example: 1 }
        - { name: limit, in: query, example: 50 }
        - { name: page, in: query, example: 2 }
        - { name: token, in: query, required: true }
        - { name: X-Tenant, in: header, required: true, example: "${HOME}" }
  /users/{id}: { get: {} }
"#;
    let imported = import(paths, &["getOrder.id=a/b", "id=5", "limit=1", "token=${MY_TOKEN}"]);
    let order_url = "https://a.example/orders/a%2Fb?limit=1&token=${MY_TOKEN|query}";
    assert_eq!(field_values(&imported, "/target"), json!([order_url, "https://a.example/users/5"]));
    assert_eq!(field_values(&imported, "/http/headers/X-Tenant"), json!(["$${HOME}", null]));
    assert_eq!(imported.omissions(), []);
}

#[test]
fn skipped_operations_are_reported_with_reason() {
    let paths = r#"
paths:
  .b.example/: { get: {} }
  /a/{id}: { get: { parameters: [{ name: Authorization, in: header, required: true, example: a }] } }
  /b: { $ref: "https://b.example/paths.yaml" }
  /c: { get: { requestBody: { required: true } } }
  /d: { get: { deprecated: true } }
  /e: { get: { security: [{ unknown: [] }] } }
  /f.uninstall: { get: { operationId: f } }
"#;
    let report = [
        ".b.example/: paths must start with /",
        "/b: `https://b.example/paths.yaml` refers to an external file that was not loaded",
        "GET /a/{id}: `Authorization` has no value. Add --value Authorization=VALUE",
        "GET /a/{id}: `id` has no value. Add --value id=VALUE",
        "GET /c: the operation requires a request body, which GET checks cannot send",
        "GET /d: the operation is deprecated. To import it anyway, add `--path / --operation /d`",
        "GET /e: the security scheme `unknown` is not defined in the document",
        "GET /f.uninstall: the operation may have side effects (uninstall), which every check \
         would repeat. To import it anyway, add `--path / --operation f`",
        "--value typo: no GET operation has this parameter",
    ];
    assert_imported(&import(paths, &["typo=1"]), "[]", &report);
}

#[test]
fn security_schemes_use_environment_variables() {
    let fields = r#"
components:
  securitySchemes:
    jwt: { type: http, scheme: Bearer }
    header: { type: apiKey, in: header, name: X-Api-Key }
    query: { type: apiKey, in: query, name: licence }
    cookie: { type: apiKey, in: cookie, name: sid }
    person: { type: oauth2, flows: { implicit: {} } }
    machine: { type: oauth2, flows: { clientCredentials: { tokenUrl: /token } } }
paths:
  /a: { get: { security: [{ jwt: [], header: [], query: [], cookie: [] }] } }
  /b: { get: { security: [{ person: [] }, { machine: [read] }] } }
  /c: { get: { security: [{ jwt: [] }, {}] } }
  /d: { get: { security: [{ person: [] }] } }
"#;
    let imported = import(fields, &[]);
    let expected = r#"
- auth: { bearer: "${API_A_JWT_TOKEN}" }
  headers: { X-Api-Key: "${API_A_HEADER_KEY}", Cookie: "sid=${API_A_COOKIE_KEY}" }
- auth:
    oauth2: { token_url: "https://a.example/token", scopes: [read],
      client_id: "${API_A_MACHINE_CLIENT_ID}", client_secret: "${API_A_MACHINE_CLIENT_SECRET}" }
- null
- auth: { bearer: "${API_A_PERSON_TOKEN}" }
"#;
    assert_eq!(field_values(&imported, "/http"), parse_yaml(expected));
    assert_eq!(
        field_values(&imported, "/target")[0],
        "https://a.example/a?licence=${API_A_QUERY_KEY|query}"
    );
    let reported_entries: Vec<String> =
        imported.omissions().into_iter().map(|(entry_name, _)| entry_name).collect();
    assert_eq!(reported_entries, ["GET /a", "GET /d"], "the visible key, and the fixed token");
}

#[test]
fn base_url_pauses_monitors_whose_token_url_is_on_another_server() {
    let document = parse_yaml(
        r#"
openapi: 3.0.3
servers: [{ url: "https://a.example" }]
components:
  securitySchemes:
    relative: { type: oauth2, flows: { clientCredentials: { tokenUrl: /token } } }
    absolute: { type: oauth2, flows: { clientCredentials: { tokenUrl: "https://id.example/t" } } }
paths:
  /a: { get: { security: [{ relative: [] }] } }
  /b: { get: { security: [{ absolute: [] }] } }
"#,
    );
    for (base_url, enabled) in [
        (None, json!([null, null])),
        (Some("https://id.example"), json!([null, null])),
        (Some("https://staging.example"), json!([null, false])),
    ] {
        let imported = convert(&document, None, &options(base_url, &[])).expect("imported");
        assert_eq!(field_values(&imported, "/enabled"), enabled, "{base_url:?}");
    }
}

#[test]
fn responses_determine_expected_status_and_schema() {
    let paths = r#"
x-list: &list { content: { application/json: { schema: { type: array } } } }
x-text: &text { content: { application/json: { schema: { type: string } } } }
paths:
  /a: { get: { responses: { 200: *list, 206: *text, 302: {} } } }
  /b: { get: { responses: { 200: *list, 204: {} } } }
  /c: { get: { responses: { 302: {}, 304: {}, default: *list } } }
  /d: { get: { responses: { default: *list } } }
"#;
    let imported = import(paths, &[]);
    let statuses = json!([["200", "206"], ["200", "204"], ["302"], null]);
    assert_eq!(field_values(&imported, "/expect/status"), statuses);
    assert_eq!(field_values(&imported, "/http/redirects"), json!([null, null, 0, null]));
    let schemas = "[{ anyOf: [{ type: array }, { type: string }] }, null, null, { type: array }]";
    assert_eq!(field_values(&imported, "/warn/schema"), parse_yaml(schemas));
}

#[test]
fn invalid_schema_is_reported_without_dropping_monitor() {
    let paths = r##"
x-loop: { $ref: "#/x-loop" }
paths:
  /a: { get: { responses: { 200: { content: { application/json: { schema: { $ref: "#/x-loop" } } } } } } }
"##;
    let imported = import(paths, &[]);
    assert_eq!(field_values(&imported, "/warn/schema"), json!([null]));
    assert!(
        imported.omissions()[0].1.starts_with("schema validation: the schema is too complex"),
        "{:?}",
        imported.omissions()
    );
}

#[test]
fn unsupported_documents_are_rejected() {
    for file in ["a text", "{ openapi: 4.0.0 }", "{ swagger: '1.2' }"] {
        assert!(convert(&parse_yaml(file), None, &Options::default()).is_err(), "{file}");
    }
}

#[test]
fn hyperverge_openapi_document_imports_with_all_schemas() {
    let root = serde_json::from_str(include_str!("../../../../docs/openapi.json")).expect("JSON");
    let options = options(Some("https://hyperverge.example"), &[]);
    let imported = convert(&root, None, &options).expect("imported");
    let draft = imported.monitors.iter().find(|monitor| monitor.name == "hyperverge-list-monitors");
    let list_monitors = draft.expect("a monitor").resource();
    assert_eq!(list_monitors["http"]["auth"]["bearer"], "${API_HYPERVERGE_BEARER_TOKEN}");
    assert!(list_monitors["warn"]["schema"]["$defs"]["Monitor"].is_object(), "{list_monitors}");
    let schema_omissions =
        imported.omissions().into_iter().filter(|(_, description)| description.contains("schema"));
    assert_eq!(schema_omissions.count(), 0, "{:?}", imported.omissions());
}

/// Imports a Swagger 2.0 operation as the CLI does, except that every referenced file is missing.
fn import_swagger_operation(operation: &str) -> Result<ImportOutput> {
    let text = format!("swagger: 2.0\nhost: a.example\npaths: {{ /a: {{ get: {operation} }} }}");
    let mut bundle = Bundle::new(text.as_bytes(), "file:///api/main.yaml".parse()?)?;
    while let Some(file) = bundle.next_file() {
        bundle.add(&file, Err(anyhow::anyhow!("the file does not exist")))?;
    }
    convert(&bundle.into_document(), None, &Options::default())
}

#[test]
fn unresolved_reference_never_leaves_an_active_monitor_without_its_schema() {
    let enabled = |status: u16, reference: &str| {
        let response = format!("{status}: {{ schema: {{ $ref: '{reference}' }} }}");
        import_swagger_operation(&format!("{{ responses: {{ {response} }} }}"))
            .map(|imported| imported.monitors[0].spec().enabled)
    };
    let error = enabled(200, "pet.yaml").expect_err("a missing file").to_string();
    assert!(error.contains("`pet.yaml`: the file does not exist"), "{error}");
    assert!(enabled(404, "error.yaml").expect("the file isn't needed"));
    for reference in ["#/definitions/Typo", "https://b.example/pet.yaml"] {
        assert!(!enabled(200, reference).expect("imported"), "{reference}");
    }
}

#[test]
fn numeric_examples_are_sent_as_written() {
    let operation = "{ summary: é, parameters: [
        { name: a, in: query, required: true, x-example: 1.10 },
        { name: b, in: query, required: true, enum: [12e3] }],
      responses: { 200: { schema: { type: number, enum: [1.50], maximum: 2.50 } } } }";
    let spec = import_swagger_operation(operation).expect("imported").monitors[0].spec();
    assert_eq!(spec.target, "https://a.example/a?a=1.10&b=12e3");
    assert_eq!(spec.warn.schema, Some(json!({ "type": "number", "enum": [1.5], "maximum": 2.5 })));
}

#[test]
fn swagger_2_properties_accept_null_unless_they_forbid_it() {
    let operation = "{ responses: { 200: { schema: { properties: {
        a: { type: string }, b: { type: string, x-nullable: false } } } } } }";
    let imported = import_swagger_operation(operation).expect("imported");
    assert_eq!(
        field_values(&imported, "/warn/schema/properties"),
        json!([{ "a": { "type": ["string", "null"] }, "b": { "type": "string" } }])
    );
}

#[test]
fn unknown_operation_fields_are_reported() {
    let imported = import_swagger_operation("{ paramters: [a], x-team: b }").expect("imported");
    assert_eq!(imported.omissions(), [("GET /a".into(), "the `paramters` option".into())]);
}
