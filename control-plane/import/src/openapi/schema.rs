//! Extracts a self-contained response schema from a document and attaches it to the monitor.

use super::dialect::Dialect;
use super::document::Document;
use super::translation::{Loss, Translation};
use crate::draft::Draft;
use hyperverge_protocol::schema::Schema;
use serde_json::Value;

/// Sets `warn.schema`. A schema that can't be converted is reported as an omission, because the
/// monitor is still useful without it.
pub(super) fn add(
    document: Document<'_>,
    source: &Value,
    dialect: &mut Dialect,
    draft: &mut Draft,
) {
    match cut(document, source, dialect) {
        Ok((schema, left_out)) => {
            draft.left_out.extend(left_out);
            let has_constraints = schema.as_object().is_some_and(|keywords| !keywords.is_empty());
            draft.schema = has_constraints.then_some(schema);
        }
        Err(rule) => draft.leave_out(format!("the schema: it {rule}")),
    }
}

/// Returns a self-contained schema, and a description of each constraint that had to be dropped.
fn cut(
    document: Document<'_>,
    source: &Value,
    dialect: &mut Dialect,
) -> Result<(Value, Vec<String>), String> {
    let (mut schema, loss, left_out) =
        Translation::new(document, dialect, Loss::None).run(source)?;
    if loss > Loss::None {
        (schema, ..) = Translation::new(document, dialect, loss).run(source)?;
    }
    if schema.is_object() {
        Schema::compile(&schema).map_err(|rule| rule.to_string())?;
    }
    Ok((schema, left_out))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::yaml;
    use serde_json::json;

    /// Extracts the schema named `A` from a document with the given definitions.
    fn cut_of(version: &str, schemas: Value) -> Result<(Value, Vec<String>), String> {
        let root = json!({ "openapi": version, "definitions": schemas });
        let document = Document::new(&root).expect("a document");
        cut(document, &root["definitions"]["A"], &mut Dialect::new(true))
    }

    #[track_caller]
    fn assert_cuts(version: &str, schemas: &str, expected: &str, lines: usize) {
        let (schema, left_out) = cut_of(version, yaml(schemas)).expect("a schema");
        assert_eq!(schema, yaml(expected));
        assert_eq!(left_out.len(), lines, "{left_out:?}");
    }

    #[test]
    fn references_become_definitions_and_may_recur() {
        let schemas = r##"
A: { items: { $ref: "#/definitions/a~1b%20c", maxLength: 1 } }
a/b c: { properties: { next: { $ref: "#/definitions/a~1b%20c" } } }
Unused: { type: string }
"##;
        let defs = r##"$defs: { a_b_c: { properties: { next: { $ref: "#/$defs/a_b_c" } } } }"##;
        let items = r##"items: { $ref: "#/$defs/a_b_c""##;
        assert_cuts("3.0.3", schemas, &format!("{items} }}\n{defs}"), 0);
        assert_cuts("3.1.0", schemas, &format!("{items}, maxLength: 1 }}\n{defs}"), 0);
    }

    #[test]
    fn annotations_go_and_properties_of_their_names_stay() {
        let schemas = r#"
A: { description: a, x-a: 1, format: int64, $id: a, example: { $ref: a },
     properties: { description: { title: a, const: { title: a } }, x-a: {}, $ref: true } }
"#;
        let expected = "properties: { description: { const: { title: a } }, x-a: {}, $ref: true }";
        assert_cuts("3.1.0", schemas, expected, 0);
    }

    #[test]
    fn required_properties_that_are_only_written_become_optional() {
        let schemas = r##"
A: { allOf: [{ properties: { pin: { $ref: "#/definitions/Pin" } } }, { required: [id, pin] }] }
Pin: { writeOnly: true }
"##;
        let expected = r##"
allOf: [{ properties: { pin: { $ref: "#/$defs/Pin" } } }, { required: [id] }]
$defs: { Pin: {} }
"##;
        assert_cuts("3.0.3", schemas, expected, 0);
    }

    #[test]
    fn a_dropped_rule_never_makes_the_schema_stricter() {
        let schemas = r#"
A: { oneOf: [{ pattern: "^(?!a)" }, { pattern: "^a" }], not: { $ref: other.yaml },
     patternProperties: { "(?=b)": {} }, additionalProperties: false }
"#;
        assert_cuts("3.1.0", schemas, r#"anyOf: [{}, { pattern: "^a" }]"#, 3);
    }

    #[test]
    fn formats_tell_branches_apart_or_the_choice_may_overlap() {
        let checked = "oneOf: [{ format: ipv4 }, { format: ipv6 }]";
        assert_cuts(
            "3.0.3",
            &format!("A: {{ {checked} }}"),
            &format!("{checked}\nx-check-formats: true"),
            0,
        );
        assert_cuts(
            "3.0.3",
            "A: { oneOf: [{ format: iban }, { format: bic }] }",
            "anyOf: [{}, {}]",
            0,
        );
        assert_cuts("3.0.3", "A: { not: { format: iban } }", "{}", 1);
    }

    #[test]
    fn a_child_that_extends_its_parent_makes_no_loop() {
        let schemas = r##"
A: { $ref: "#/definitions/Pet" }
Pet: { required: [kind], discriminator: { propertyName: kind }, oneOf: [{ $ref: "#/definitions/Cat" }] }
Cat: { allOf: [{ $ref: "#/definitions/Pet" }, { required: [lives] }] }
"##;
        let expected = r##"{ $ref: "#/$defs/Pet", $defs: { Pet: { required: [kind] } } }"##;
        assert_cuts("3.0.3", schemas, expected, 1);
    }

    #[test]
    fn large_and_deep_schemas_are_refused() {
        let large = json!({ "enum": (0..20_000).collect::<Vec<_>>() });
        let deep = (0..60).fold(json!({}), |inner, _| json!({ "items": inner }));
        for schema in [large, deep] {
            let rule = cut_of("3.1.0", json!({ "A": schema })).expect_err("refused");
            assert!(rule.starts_with("must"), "{rule}");
        }
    }
}
