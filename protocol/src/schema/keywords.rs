//! Detects unknown JSON Schema keywords. Validators ignore them, so a misspelt keyword silently has
//! no effect.

use super::SHOWN_CHARS;
use crate::redaction::excerpt;
use serde_json::Value;
use std::collections::BTreeMap;

/// Maximum number of unknown keywords reported per schema.
const NAMED: usize = 10;
/// Keywords whose value is a schema or an array of schemas.
const WITH_SCHEMAS: &str = "additionalItems additionalProperties allOf anyOf contains contentSchema \
    else if items not oneOf prefixItems propertyNames then unevaluatedItems unevaluatedProperties";
/// Keywords whose value maps names to schemas.
const WITH_NAMES: &str =
    "$defs definitions dependencies dependentSchemas patternProperties properties";
/// Keywords without subschemas from all drafts, plus OpenAPI's annotations.
const PLAIN: &str = "$anchor $comment $dynamicAnchor $id $recursiveAnchor $ref $schema $vocabulary \
    const contentEncoding contentMediaType default dependentRequired deprecated description \
    discriminator enum example examples exclusiveMaximum exclusiveMinimum externalDocs format id \
    maxContains maxItems maxLength maxProperties maximum minContains minItems minLength \
    minProperties minimum multipleOf pattern readOnly required title type uniqueItems writeOnly xml";

/// Returns a warning for each unknown keyword, ignoring `x-` extensions.
pub(crate) fn unknown_keywords(root: &Value) -> Vec<String> {
    let is_among = |words: &str, keyword: &str| words.split(' ').any(|word| word == keyword);
    let (mut open, mut unknown) = (vec![(root, "#".to_owned())], BTreeMap::new());

    while let Some((schema, at)) = open.pop() {
        for (keyword, value) in schema.as_object().into_iter().flatten() {
            match value {
                Value::Array(list) if is_among(WITH_SCHEMAS, keyword) => open.extend(
                    list.iter()
                        .enumerate()
                        .map(|(index, it)| (it, format!("{at}/{keyword}/{index}"))),
                ),
                _ if is_among(WITH_SCHEMAS, keyword) => {
                    open.push((value, format!("{at}/{keyword}")))
                }
                Value::Object(named) if is_among(WITH_NAMES, keyword) => open
                    .extend(named.iter().map(|(name, it)| (it, format!("{at}/{keyword}/{name}")))),
                _ if is_among(PLAIN, keyword) || keyword.starts_with("x-") => {}
                _ => drop(unknown.entry(keyword.as_str()).or_insert_with(|| at.clone())),
            }
        }
    }

    unknown.into_iter().take(NAMED).map(|(keyword, at)| phrase(keyword, &at)).collect()
}

fn phrase(keyword: &str, at: &str) -> String {
    let (shown, at) = (excerpt(keyword, SHOWN_CHARS), excerpt(at, SHOWN_CHARS));
    let known: Vec<&str> =
        [WITH_SCHEMAS, WITH_NAMES, PLAIN].iter().flat_map(|it| it.split(' ')).collect();
    let hint = crate::json::nearest(&shown, &known).map(|word| format!("; did you mean `{word}`?"));
    let hint = hint.unwrap_or_default();
    format!("has the unknown keyword `{shown}` at {at}, which checks nothing{hint}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn misspelt_keyword_is_named_and_a_property_is_not() {
        let order = json!({ "requried": ["id"], "x-team": 1, "const": { "any": 1 } });
        let schema = json!({ "properties": { "requried": { "allOf": [order] } } });
        let expected = "has the unknown keyword `requried` at #/properties/requried/allOf/0, \
            which checks nothing; did you mean `required`?";
        assert_eq!(unknown_keywords(&schema), [expected]);
    }
}
