//! Builds the URL of a Postman request.

use super::collection::{enabled, text};
use super::variables::Variables;
use crate::documents::items;
use crate::draft::Draft;
use crate::values;
use hyperverge_protocol::placeholders::url_encode;
use serde_json::Value;

/// Returns `true` for type placeholders such as `<integer>`, which appear in collections generated
/// from OpenAPI.
fn is_stand_in(value: &str) -> bool {
    value
        .strip_prefix('<')
        .and_then(|it| it.strip_suffix('>'))
        .is_some_and(|it| !it.contains(['<', '>']))
}

pub(super) fn of(
    url: &Value,
    variables: &mut Variables<'_>,
    draft: &mut Draft,
) -> Result<String, String> {
    let joined = |parts: &Value, gap| match parts {
        Value::Array(parts) => {
            parts.iter().map(|it| text(it.get("value").unwrap_or(it))).collect::<Vec<_>>().join(gap)
        }
        whole => text(whole),
    };

    // Prefer the structured fields, because Postman builds the request from them and only uses
    // `raw` for display.
    let has_parts = !url["host"].is_null();
    let written = if has_parts {
        let marked = |before: &str, part: String, after: &str| {
            if part.is_empty() { part } else { format!("{before}{part}{after}") }
        };
        let path = joined(&url["path"], "/");
        let path = if url["path"] == serde_json::json!([""]) {
            "/".to_owned()
        } else {
            marked("/", path.trim_start_matches('/').to_owned(), "")
        };
        marked("", text(&url["protocol"]), "://")
            + &joined(&url["host"], ".")
            + &marked(":", text(&url["port"]), "")
            + &path
    } else {
        text(url.get("raw").unwrap_or(if url.is_object() { &Value::Null } else { url }))
    };

    let filled = variables.fill(written.trim(), draft)?;
    if filled.is_empty() {
        return Err("it has no URL".to_owned());
    }
    let filled = filled.split('#').next().unwrap_or_default();
    let (path, query) = filled.split_once('?').unwrap_or((filled, ""));

    let is_link = path.starts_with("{{");
    let mut address =
        if path.contains("://") || is_link { String::new() } else { "http://".to_owned() };
    for (index, part) in path.split('/').enumerate() {
        address.push_str(if index > 0 { "/" } else { "" });
        match part.strip_prefix(':').filter(|name| index > 0 && !name.is_empty()) {
            Some(name) => address.push_str(&path_variable(url, name, variables, draft)?),
            None => address.push_str(&part.replace(' ', "%20")),
        }
    }

    let mut pairs = Vec::from_iter((!query.is_empty()).then(|| escaped(query, "")));
    for pair in enabled(&url["query"]).filter(|pair| has_parts && !text(&pair["key"]).is_empty()) {
        let name = variables.fill(&text(&pair["key"]), draft)?;
        let value = match text(&pair["value"]) {
            value if !is_stand_in(&value) => variables.fill(&value, draft)?,
            _ => match variables.given(&name) {
                Some(given) => values::text(&given, draft),
                None => {
                    draft.leave_out(format!(
                        "the parameter `{name}`, which has no value. Add --value {name}=VALUE"
                    ));
                    continue;
                }
            },
        };
        let equals = if pair["value"].is_null() { "" } else { "=" };
        pairs.push(format!("{}{equals}{}", escaped(&name, "&="), escaped(&value, "&")));
    }

    Ok(if pairs.is_empty() { address } else { format!("{address}?{}", pairs.join("&")) })
}

/// Resolves a path variable segment such as `:id`.
fn path_variable(
    url: &Value,
    part: &str,
    variables: &mut Variables<'_>,
    draft: &mut Draft,
) -> Result<String, String> {
    let (name, ending) = part.split_at(part.find('.').unwrap_or(part.len()));
    let own = items(&url["variable"])
        .iter()
        .find(|one| one["key"] == name)
        .map(|one| text(&one["value"]));
    let value = match (variables.given(name), own.filter(|it| !it.is_empty() && !is_stand_in(it))) {
        (Some(given), _) => values::text(&given, draft),
        (None, Some(own)) => variables.fill(&own, draft)?,
        (None, None) => {
            return Err(format!("`:{name}` of its path has no value. Add --value {name}=VALUE"));
        }
    };
    Ok(escaped(&value, "?") + ending)
}

/// Percent-encodes characters that are invalid in a URL or listed in `reserved`. Existing escapes
/// are left unchanged.
fn escaped(text: &str, marks: &str) -> String {
    let is_plain = |c: char| c.is_ascii_graphic() && !"\"#<>".contains(c) && !marks.contains(c);
    text.chars().map(|c| if is_plain(c) { c.into() } else { url_encode(&c.to_string()) }).collect()
}
