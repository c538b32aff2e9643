//! Lists the metrics that Rust code declares, with their help strings.
//!
//! A declaration is a call, tuple or struct whose first string literal is a metric name, and which
//! also contains a sentence. Any other strings in it that could be names are the labels. The called
//! function's name gives the type, and a metric that is declared as data is a gauge.

use std::fmt::Write;

use anyhow::{Result, anyhow, ensure};
use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// A string with one of these prefixes must be declared, so that no metric is silently left out.
const NAME_PREFIXES: [&str; 4] = ["agent_", "hyperverge_", "monitor_", "probe_"];
const TYPES: [&str; 3] = ["counter", "histogram", "gauge"];

pub(super) fn render(source: &str) -> Result<String> {
    let tokens: TokenStream = source.parse().map_err(|error| anyhow!("invalid Rust: {error}"))?;
    let mut list = String::new();
    write_rows(tokens, &mut list)?;
    Ok(list)
}

fn write_rows(tokens: TokenStream, list: &mut String) -> Result<()> {
    let mut function = String::new();
    for token in tokens {
        if let TokenTree::Group(group) = &token {
            let is_call = group.delimiter() == Delimiter::Parenthesis;
            match format_row(if is_call { &function } else { "" }, &group.stream()) {
                Some(row) => writeln!(list, "{row}")?,
                None => write_rows(group.stream(), list)?,
            }
        } else if let Some(name) = string_value(&token).filter(|text| is_name(text)) {
            let is_metric = NAME_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
            ensure!(!is_metric, "`{name}` needs a help sentence in the same call");
        }
        function =
            if let TokenTree::Ident(name) = token { name.to_string() } else { String::new() };
    }
    Ok(())
}

/// Returns the list item, or `None` if `arguments` don't declare a metric.
fn format_row(function: &str, arguments: &TokenStream) -> Option<String> {
    let mut strings = arguments.clone().into_iter().filter_map(|token| string_value(&token));
    let name = strings.next().filter(|name| is_name(name))?;
    let help = strings.find(|text| text.ends_with('.'))?;

    let mut labels = nested_strings(arguments.clone());
    labels.retain(|text| is_name(text) && *text != name);
    let declared_type = TYPES.into_iter().find(|word| function.contains(word));
    let selector = if labels.is_empty() { name } else { format!("{name}{{{}}}", labels.join(",")) };
    Some(format!("- `{selector}` ({}): {help}", declared_type.unwrap_or("gauge")))
}

/// Returns all string literals, except those in blocks, which compute values instead of labels.
fn nested_strings(tokens: TokenStream) -> Vec<String> {
    let strings = tokens.into_iter().flat_map(|token| match token {
        TokenTree::Group(group) if group.delimiter() != Delimiter::Brace => {
            nested_strings(group.stream())
        }
        other => Vec::from_iter(string_value(&other)),
    });
    strings.collect()
}

/// Returns the text of a string literal, with continued lines joined.
fn string_value(token: &TokenTree) -> Option<String> {
    let TokenTree::Literal(literal) = token else { return None };
    let literal = literal.to_string();
    let text = literal.strip_prefix('"')?.strip_suffix('"')?;
    Some(text.split("\\\n").map(str::trim_start).collect())
}

fn is_name(text: &str) -> bool {
    text.starts_with(|ch: char| ch.is_ascii_lowercase())
        && text.chars().all(|ch| ch.is_ascii_lowercase() || ch.is_ascii_digit() || ch == '_')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_metrics_in_calls_and_structs() {
        let source = r#"fn new() {
            c.counter_vec("sent_total", "Sent, \
                by kind.", [("kind", kinds())]);
            Family { name: "probe_up", help: "Up.", values: || { "other" } };
        }"#;
        let list = render(source).unwrap();
        assert_eq!(
            list.lines().collect::<Vec<_>>(),
            ["- `sent_total{kind}` (counter): Sent, by kind.", "- `probe_up` (gauge): Up."]
        );
    }

    #[test]
    fn rejects_metric_without_help() {
        let error = render(r#"gauge("agent_up", help)"#).unwrap_err();
        assert_eq!(error.to_string(), "`agent_up` needs a help sentence in the same call");
    }
}
