//! Expands environment variables in resource files: `${NAME}`, `${NAME:-default}`, and `$${` for a
//! literal `${`.

use anyhow::{Result, bail};
use serde_json::Value;

/// Placeholder for an unset variable, chosen to be valid as a hostname, a label and a token.
const STAND_IN: &str = "unset.invalid";

/// A function that looks up a variable by name.
pub type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// A reference to a variable that has no value.
#[derive(Debug, PartialEq, Eq)]
pub struct Unset {
    pub variable: String,
    /// Path of the field that uses the variable, as shown in errors, such as `flow.steps[0].body`.
    pub field: String,
    /// JSON pointer to the field that uses the variable.
    pub pointer: String,
}

/// Expands all variables in `resource`. Returns the unset variables, which are replaced with a
/// placeholder.
pub fn expand(resource: &mut Value, environment: Environment<'_>) -> Result<Vec<Unset>> {
    let (mut unset, mut failure) = (Vec::new(), None);
    each_text(resource, ("", ""), &mut |text, field, pointer| {
        let mut missing = Vec::new();
        match expanded(text, environment, &mut missing) {
            Ok(done) => *text = done,
            Err(error) => failure = Some(error.context(field.to_owned())),
        }
        let at = |variable| Unset { variable, field: field.into(), pointer: pointer.into() };
        unset.extend(missing.into_iter().map(at));
    });

    for Unset { field, pointer, .. } in &unset {
        let kind = resource["type"].as_str().unwrap_or("http");
        let start = match field.as_str() {
            "target" => scheme(kind),
            field if field.ends_with("url") || field.ends_with("proxy") => "https://",
            _ => "",
        };
        if let Some(Value::String(text)) = resource.pointer_mut(pointer)
            && text.starts_with(STAND_IN)
        {
            // Append a path that passes URL validation for every channel kind.
            let end =
                if field == "config.url" && text == STAND_IN { "/webhooks/0/unset" } else { "" };
            *text = format!("{start}{text}{end}");
        }
    }
    failure.map_or(Ok(unset), Err)
}

/// Returns the URL scheme prefix for targets of the given monitor kind.
fn scheme(kind: &str) -> &'static str {
    match kind.to_ascii_lowercase().as_str() {
        "http" | "flow" => "https://",
        "websocket" => "wss://",
        _ => "",
    }
}

/// Escapes `${` so that `apply` doesn't treat literal text as a variable.
pub fn escape(resource: &mut Value) {
    each_text(resource, ("", ""), &mut |text, _, _| *text = text.replace("${", "$${"));
}

fn each_text(
    value: &mut Value,
    (field, pointer): (&str, &str),
    change: &mut dyn FnMut(&mut String, &str, &str),
) {
    match value {
        Value::String(text) => change(text, field, pointer),
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                let place = (format!("{field}[{index}]"), format!("{pointer}/{index}"));
                each_text(item, (&place.0, &place.1), change);
            }
        }
        Value::Object(fields) => {
            let dot = if field.is_empty() { "" } else { "." };
            for (name, value) in fields {
                let step = name.replace('~', "~0").replace('/', "~1");
                let place = (format!("{field}{dot}{name}"), format!("{pointer}/{step}"));
                each_text(value, (&place.0, &place.1), change);
            }
        }
        _ => {}
    }
}

fn expanded(text: &str, environment: Environment<'_>, missing: &mut Vec<String>) -> Result<String> {
    let (mut done, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once("${") {
        if let Some(before) = before.strip_suffix('$') {
            done.extend([before, "${"]);
            rest = after;
            continue;
        }

        let Some(end) = closing_brace(after) else {
            bail!("`${{` has no `}}` after it; write `$${{` for a plain `${{`");
        };
        let value = match after[..end].split_once(":-") {
            Some((_, default)) if default.contains("${") => {
                bail!("the default of a variable cannot hold another variable")
            }
            // Treat an empty value as unset, as a shell does. CI pipelines set withheld secrets to
            // an empty string.
            Some((name, default)) => {
                environment(name).filter(|value| !value.is_empty()).unwrap_or(default.to_owned())
            }
            None => environment(&after[..end]).unwrap_or_else(|| {
                missing.push(after[..end].to_owned());
                STAND_IN.to_owned()
            }),
        };
        done.extend([before, &value]);
        rest = &after[end + 1..];
    }
    Ok(done + rest)
}

/// Finds the brace that closes a variable. Braces may be nested, because a default can contain
/// `{{secret.NAME}}`.
fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 1_usize;
    text.bytes().position(|byte| {
        open = open + usize::from(byte == b'{') - usize::from(byte == b'}');
        open == 0
    })
}
