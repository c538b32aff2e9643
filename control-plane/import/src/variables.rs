//! Expands environment variables in resource files: `${NAME}`, `${NAME:-default}`, and `$${` for a
//! literal `${`. A filter, as in `${NAME|form}`, encodes the value.

use crate::encoding::Encoding;
use anyhow::{Result, bail};
use serde_json::Value;

/// Placeholder for an unset variable, chosen to be valid as a hostname, a label and a token.
pub const UNSET_PLACEHOLDER: &str = "unset.invalid";

/// A function that looks up a variable by name.
pub type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// A reference to a variable that has no value.
#[derive(Debug, PartialEq, Eq)]
pub struct UnsetVariable {
    pub variable: String,
    /// Path of the field that uses the variable, as shown in errors, such as `flow.steps[0].body`.
    pub field: String,
    /// JSON pointer to the field that uses the variable.
    pub pointer: String,
}

/// Expands all variables in `resource`. Returns the unset variables, which are replaced with a
/// placeholder.
pub fn expand(resource: &mut Value, environment: Environment<'_>) -> Result<Vec<UnsetVariable>> {
    let mut unset_variables = Vec::new();
    let mut failure = None;
    visit_strings(resource, "", "", &mut |text, field, pointer| {
        let mut missing_names = Vec::new();
        match expand_string(text, environment, &mut missing_names) {
            Ok(result) => *text = result,
            Err(error) => failure = Some(error.context(field.to_owned())),
        }
        let with_location =
            |variable| UnsetVariable { variable, field: field.into(), pointer: pointer.into() };
        unset_variables.extend(missing_names.into_iter().map(with_location));
    });

    for UnsetVariable { field, pointer, .. } in &unset_variables {
        let kind = resource["type"].as_str().unwrap_or("http");
        let prefix = match field.as_str() {
            "target" => scheme_prefix(kind),
            field if field.ends_with("url") || field.ends_with("proxy") => "https://",
            _ => "",
        };
        if let Some(Value::String(text)) = resource.pointer_mut(pointer)
            && text.starts_with(UNSET_PLACEHOLDER)
        {
            // Append a path that passes URL validation for every channel kind.
            let suffix = if field == "config.url" && text == UNSET_PLACEHOLDER {
                "/webhooks/0/unset"
            } else {
                ""
            };
            *text = format!("{prefix}{text}{suffix}");
        }
    }
    failure.map_or(Ok(unset_variables), Err)
}

/// Returns the URL scheme prefix for targets of the given monitor kind.
fn scheme_prefix(kind: &str) -> &'static str {
    match kind.to_ascii_lowercase().as_str() {
        "http" | "flow" => "https://",
        "websocket" => "wss://",
        _ => "",
    }
}

/// Escapes `${` so that `apply` doesn't treat literal text as a variable.
pub fn escape(resource: &mut Value) {
    visit_strings(resource, "", "", &mut |text, _, _| *text = text.replace("${", "$${"));
}

fn visit_strings(
    value: &mut Value,
    field: &str,
    pointer: &str,
    visit: &mut dyn FnMut(&mut String, &str, &str),
) {
    match value {
        Value::String(text) => visit(text, field, pointer),
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                let location = (format!("{field}[{index}]"), format!("{pointer}/{index}"));
                visit_strings(item, &location.0, &location.1, visit);
            }
        }
        Value::Object(fields) => {
            let dot = if field.is_empty() { "" } else { "." };
            for (name, value) in fields {
                let segment = name.replace('~', "~0").replace('/', "~1");
                let location = (format!("{field}{dot}{name}"), format!("{pointer}/{segment}"));
                visit_strings(value, &location.0, &location.1, visit);
            }
        }
        _ => {}
    }
}

/// Removes the filter from a reference such as `NAME|form`.
pub fn variable_name(reference: &str) -> &str {
    Encoding::split(reference).0
}

fn expand_string(
    text: &str,
    environment: Environment<'_>,
    missing_names: &mut Vec<String>,
) -> Result<String> {
    let lookup = |reference: &str| match Encoding::split(reference) {
        (name, Some(encoding)) => environment(name).map(|value| encoding.encode(&value)),
        (name, None) => environment(name),
    };
    let mut output = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("${") {
        if let Some(before) = before.strip_suffix('$') {
            output.extend([before, "${"]);
            rest = after;
            continue;
        }

        let Some(end) = find_closing_brace(after) else {
            bail!("`${{` is missing a closing `}}`; write `$${{` for a literal `${{`");
        };
        let value = match after[..end].split_once(":-") {
            Some((_, default)) if default.contains("${") => {
                bail!("a variable's default value cannot contain another variable")
            }
            // Treat an empty value as unset, as a shell does. CI pipelines set withheld secrets to
            // an empty string.
            Some((name, default)) => {
                lookup(name).filter(|value| !value.is_empty()).unwrap_or(default.to_owned())
            }
            None => lookup(&after[..end]).unwrap_or_else(|| {
                missing_names.push(variable_name(&after[..end]).to_owned());
                UNSET_PLACEHOLDER.to_owned()
            }),
        };
        output.extend([before, &value]);
        rest = &after[end + 1..];
    }
    Ok(output + rest)
}

/// Finds the brace that closes a variable. Braces may be nested, because a default can contain
/// `{{secret.NAME}}`.
fn find_closing_brace(text: &str) -> Option<usize> {
    let mut depth = 1_usize;
    text.bytes().position(|byte| {
        depth = depth + usize::from(byte == b'{') - usize::from(byte == b'}');
        depth == 0
    })
}
