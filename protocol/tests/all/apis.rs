//! Tests for API monitoring features: OAuth tokens, schemas, placeholders, and time and string
//! functions.

use hyperverge_protocol::expression::{Expression, Facts};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::outcome::{Observation, Outcome};
use hyperverge_protocol::schema::{Schema, SchemaRule};
use serde_json::{Value, json};

fn monitor(mut fields: Value) -> Result<MonitorSpec, Vec<String>> {
    fields["name"] = json!("shop");
    fields
        .as_object_mut()
        .expect("an object")
        .entry("target")
        .or_insert(json!("https://a.example/"));
    let read = MonitorSpec::from_json(fields.to_string().as_bytes());
    read.map_err(|problems| problems.into_iter().map(|one| one.field).collect())
}

fn flow(steps: Value) -> Value {
    json!({ "kind": "flow", "flow": { "steps": steps } })
}

#[test]
fn only_monitors_with_new_options_need_new_agents() {
    let oauth2 = json!({ "token_url": "https://b.example/", "client_id": "a", "client_secret": "b", "scopes": "x y" });
    let take = json!({ "name": "a", "path": "/", "take": { "uuid": "response.body" } });

    for (fields, needs) in [
        (json!({ "http": { "auth": { "oauth2": oauth2 } } }), true),
        (json!({ "kind": "websocket", "http": { "auth": { "bearer": "a" } } }), true),
        (
            json!({ "kind": "grpc", "target": "a.example:1", "http": { "proxy": "http://b.example:1" } }),
            true,
        ),
        (json!({ "tls": { "verify": false } }), true),
        (json!({ "warn": { "schema": { "const": null } } }), true),
        (json!({ "measure": { "size": "response.size" } }), true),
        (json!({ "assert": ["now > timestamp(0)"] }), true),
        (flow(json!([{ "name": "a", "path": "/{{uuid}}" }])), true),
        (flow(json!([take, { "name": "b", "path": "/{{uuid}}" }])), false),
        (json!({ "http": { "method": "POST", "body": "{{uuid}}" } }), false),
        (json!({ "assert": ["[1].all(now, now > 0)"] }), false),
    ] {
        assert_eq!(monitor(fields.clone()).unwrap().needs().contains("apis:1"), needs, "{fields}");
    }
}

#[test]
fn mistakes_name_their_field() {
    let step = |more: Value| {
        let mut step = json!({ "name": "a", "path": "/" });
        step.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        flow(json!([step]))
    };

    for (fields, field) in [
        (step(json!({ "url": "https://b.example/" })), "flow.steps[0].path"),
        (step(json!({ "path": "", "url": "https://{{uuid}}.example/" })), "flow.steps[0].url"),
        (step(json!({ "assert": ["values.id == 1"] })), "flow.steps[0].assert[0]"),
        (step(json!({ "until": "true", "every": "1m" })), "flow.steps[0].every"),
        (
            json!({ "target": "https://a.example/{{id}}", "http": { "placeholders": true } }),
            "http.placeholders",
        ),
        (json!({ "assert": ["now - now < duration('5 minuts')"] }), "assert[0]"),
        (json!({ "kind": "websocket", "http": { "method": "POST" } }), "http"),
        (json!({ "kind": "tcp", "target": "a.example:1", "measure": { "a": "1" } }), "measure"),
        (json!({ "warn": { "schema": { "type": "text" } } }), "warn.schema"),
    ] {
        assert_eq!(monitor(fields.clone()).unwrap_err(), [field], "{fields}");
    }
}

#[test]
fn expressions_know_times_values_and_parts_of_texts() {
    let (seen, values) = (Observation::bare(Outcome::Ok, None, ""), json!({ "id": 7 }));
    let body = br#"{"id": 7, "html": "<i name=\"csrf\" value=\"a/b\">"}"#;
    let facts =
        Facts::new(&seen, &[], body, false, 1_767_225_600_000).with_values(values.as_object());

    for source in [
        "now == timestamp('2026-01-01T01:00:00+01:00') && now == timestamp('2026-01-01')",
        "now == timestamp(1767225600) && now == timestamp(1767225600000) && now == timestamp('1767225600')",
        "now - timestamp('Wed, 31 Dec 2025 23:55:00 GMT') == duration('5m')",
        "timestamp('2025-12-31 23:00:00') + duration('90m') > now && int(duration('1h')) == 3600",
        "response.json().id == values.id",
        r#"response.json().html.extract('value="([^"]+)"').split('/')[1] == 'b'"#,
        "'größe'.substring(2, 4) == 'öß' && 'größe'.substring(4) == 'e' && 'größe'.indexOf('e') == 4",
        "'Bearer a'.replace('Bearer ', '') == 'a'",
    ] {
        assert_eq!(
            Expression::parse(source, Kind::Http).unwrap().judge(&facts),
            Ok(()),
            "{source}"
        );
    }
}

#[test]
fn schema_message_names_path_and_rule_but_no_value() {
    let item = json!({ "type": "object", "required": ["id"], "additionalProperties": false, "properties": {
        "id": { "type": "integer", "maximum": 9 }, "state": { "enum": ["a"] },
        "next": { "anyOf": [{ "type": "null" }, { "$ref": "#/$defs/item" }] } } });
    let schema =
        Schema::compile(&json!({ "items": { "$ref": "#/$defs/item" }, "$defs": { "item": item } }))
            .unwrap();

    assert_eq!(schema.judge(&json!([{ "id": 1, "next": { "id": 2, "next": null } }])), Ok(()));
    for (item, message) in [
        (json!({ "id": "s3cret" }), "$[0].id is string, expected integer (type)"),
        (json!({}), "$[0].id is missing (required)"),
        (json!({ "id": 1, "state": "s3cret" }), "$[0].state breaks the rule `enum`"),
        (json!({ "id": 1, "more": 1 }), "$[0].more is not allowed (additionalProperties)"),
        (json!({ "id": 1, "next": { "id": 10 } }), "$[0].next.id breaks the rule `maximum`"),
        (json!({ "id": 1, "next": 1 }), "$[0].next breaks the rule `anyOf`"),
    ] {
        assert_eq!(
            schema.judge(&json!([item])),
            Err(format!("the answer breaks the schema: {message}"))
        );
    }
}

#[test]
fn schema_reads_no_file() {
    let file = format!("file://{}/../docs/openapi.json", env!("CARGO_MANIFEST_DIR"));
    assert!(matches!(Schema::compile(&json!({ "$ref": file })), Err(SchemaRule::Reference(_))));
    assert!(matches!(Schema::compile(&json!({ "$schema": file })), Err(SchemaRule::Invalid(_))));
}

#[test]
fn schema_work_is_bounded() {
    let twice = |to: String| json!({ "allOf": [{ "$ref": to }, { "$ref": to }] });
    let mut doubled = json!({ "$ref": "#/$defs/0", "$defs": { "22": {} } });
    (0..22).for_each(|level| {
        doubled["$defs"][level.to_string()] = twice(format!("#/$defs/{}", level + 1))
    });
    for schema in [doubled, json!({ "$ref": "#" })] {
        assert_eq!(Schema::compile(&schema).unwrap_err(), SchemaRule::TooMuchWork);
    }

    let nested = (0..120).fold(json!(1), |inner, _| json!([inner]));
    let judged =
        Schema::compile(&json!({ "items": twice("#".to_owned()) })).unwrap().judge(&nested);
    assert!(judged.unwrap_err().contains("too large for the schema"));
    assert_eq!(
        Schema::compile(&json!({ "items": { "$ref": "#" } })).unwrap().judge(&nested),
        Ok(())
    );
}

#[test]
fn price_is_a_multiple_of_a_cent() {
    let price = json!({ "anyOf": [{ "type": "null" }, { "type": "number", "multipleOf": 0.01 }] });
    let schema = Schema::compile(&json!({ "items": price })).unwrap();
    let cents: Vec<f64> = (0..5_000).map(|cents| f64::from(cents) / 100.0).collect();
    assert_eq!(schema.judge(&json!(cents)), Ok(()));
    assert!(schema.judge(&json!([19.99, 19.995])).unwrap_err().contains("$[1]"));
}
