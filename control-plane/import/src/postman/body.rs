//! Converts a Postman request's body.

use super::collection::{enabled, text};
use super::variables::Variables;
use crate::draft::Draft;
use hyperverge_protocol::monitor::Graphql;
use hyperverge_protocol::placeholders::split_template;
use serde_json::{Map, Value};
use url::form_urlencoded::byte_serialize;

const BOUNDARY: &str = "hyperverge-boundary";
const FROM_FILE: &str = "its body comes from a file, which a check cannot send";

pub(super) struct Body {
    pub(super) text: String,
    pub(super) content_type: String,
    pub(super) graphql: Option<Box<Graphql>>,
}

pub(super) fn of(
    body: &Value,
    variables: &mut Variables<'_>,
    draft: &mut Draft,
) -> Result<Option<Body>, String> {
    let mut fill = |value: &Value| variables.fill(&text(value), draft);
    let mut graphql = None;
    let mode = if body["disabled"] == true { None } else { body["mode"].as_str() };
    let (content, mime_type) = match mode {
        Some("raw") => (fill(&body["raw"])?, raw_type(body).to_owned()),
        Some("urlencoded") => {
            let mut pairs = Vec::new();
            for pair in enabled(&body["urlencoded"]) {
                pairs.push(format!(
                    "{}={}",
                    in_form(&fill(&pair["key"])?),
                    in_form(&fill(&pair["value"])?)
                ));
            }
            (pairs.join("&"), "application/x-www-form-urlencoded".to_owned())
        }
        Some("formdata") => {
            let mut parts = String::new();
            for part in enabled(&body["formdata"]) {
                if part["type"] == "file" {
                    return Err(FROM_FILE.to_owned());
                }
                let name = fill(&part["key"])?.replace('"', "%22").replace(['\r', '\n'], " ");
                let head = format!("Content-Disposition: form-data; name=\"{name}\"");
                parts += &format!("--{BOUNDARY}\r\n{head}\r\n\r\n{}\r\n", fill(&part["value"])?);
            }
            let end = if parts.is_empty() { String::new() } else { format!("--{BOUNDARY}--\r\n") };
            (parts + &end, format!("multipart/form-data; boundary={BOUNDARY}"))
        }
        Some("graphql") => {
            let (query, given) =
                (fill(&body["graphql"]["query"])?, fill(&body["graphql"]["variables"])?);
            let given = if given.trim().is_empty() { "{}" } else { &given };
            let variables = serde_json::from_str::<Map<String, Value>>(given).ok();
            let whole =
                format!(r#"{{"query":{},"variables":{given}}}"#, Value::from(query.as_str()));
            graphql = variables
                .filter(|_| !query.contains("{{"))
                .map(|variables| Box::new(Graphql { query, variables }));
            (whole, "application/json".to_owned())
        }
        Some("file") => return Err(FROM_FILE.to_owned()),
        _ => return Ok(None),
    };
    Ok((!content.is_empty()).then_some(Body { text: content, content_type: mime_type, graphql }))
}

fn raw_type(body: &Value) -> &'static str {
    match body["options"]["raw"]["language"].as_str() {
        Some("json") => "application/json",
        Some("xml") => "application/xml",
        Some("html") => "text/html",
        Some("javascript") => "application/javascript",
        _ => "text/plain",
    }
}

/// Form-encodes a string. Placeholders are left intact, because the agent encodes their values at
/// run time.
fn in_form(text: &str) -> String {
    let piece = |(text, name): (&str, Option<&str>)| {
        byte_serialize(text.as_bytes()).collect::<String>()
            + &name.map(|it| format!("{{{{{it}}}}}")).unwrap_or_default()
    };
    split_template(text).map(piece).collect()
}
