//! Output helpers for commands. A closed pipe isn't treated as an error.

use crate::client::ClientError;
use hyperverge_protocol::problem::FieldProblem;
use reqwest::StatusCode;
use serde_json::Value;
use std::fmt::Display;
use std::io::{self, ErrorKind, Write};
use std::process::ExitCode;
use std::sync::OnceLock;

/// The first error from writing to standard output. Commands keep running after a write error, so
/// that their exit code still reflects their result.
static OUTPUT_ERROR: OnceLock<io::Error> = OnceLock::new();

/// Prints `text` without sanitising it or appending a newline.
pub(crate) fn raw(text: &str) {
    let mut out = io::stdout().lock();
    if let Err(error) = out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        OUTPUT_ERROR.set(error).ok();
    }
}

/// Returns `true` if standard output can no longer be written, in which case a read-only command
/// can stop.
pub(crate) fn is_closed() -> bool {
    OUTPUT_ERROR.get().is_some()
}

/// Fails if any output was lost, for example because the disk is full.
pub fn complete() -> anyhow::Result<()> {
    match OUTPUT_ERROR.get().filter(|error| error.kind() != ErrorKind::BrokenPipe) {
        Some(error) => anyhow::bail!("writing the output: {error}"),
        None => Ok(()),
    }
}

/// Prints a sanitised line to standard error.
pub(crate) fn aside(text: &str) {
    writeln!(io::stderr(), "{}", plain(text)).ok();
}

/// Prints a sanitised line to standard output.
pub(crate) fn line(text: &str) {
    raw(&(plain(text) + "\n"));
}

/// Prints `text` in the given ANSI colour code, followed by `rest` without colour.
pub(crate) fn coloured(text: &str, rest: &str, colour: Option<&str>) {
    let (text, rest) = (plain(text), plain(rest));
    let text =
        colour.map_or_else(|| text.clone(), |colour| format!("\u{1b}[{colour}m{text}\u{1b}[0m"));
    raw(&format!("{}\n", format!("{text}  {rest}").trim_end()));
}

/// Clears the terminal.
pub(crate) fn clear() {
    raw("\u{1b}[2J\u{1b}[H");
}

/// Prints multi-line text, removing control characters other than newlines and tabs.
pub(crate) fn text(text: &str) {
    raw(&(plain_lines(text.trim_end()) + "\n"));
}

/// Prints a value as formatted JSON.
pub(crate) fn json(answer: &Value) {
    raw(&(json_text(answer) + "\n"));
}

/// Formats JSON with all control characters escaped. serde_json only escapes those below U+0020,
/// but terminals also interpret U+0080 to U+009F.
fn json_text(value: &Value) -> String {
    let mut text = String::new();
    for c in format!("{value:#}").chars() {
        match is_control(c) && c != '\n' {
            true => text.push_str(&format!("\\u{:04x}", u32::from(c))),
            false => text.push(c),
        }
    }
    text
}

/// Prints a table. Each column is as wide as its widest cell.
pub(crate) fn table(head: &[&str], rows: &[Vec<String>]) {
    let width = |column: usize| {
        let cells = rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count());
        cells.chain([head[column].len()]).max().unwrap_or(0)
    };
    let widths: Vec<usize> = (0..head.len()).map(width).collect();

    let write = |cells: Vec<&str>| {
        let padded: Vec<String> =
            cells.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}")).collect();
        line(padded.join("  ").trim_end());
    };
    write(head.to_vec());
    for row in rows {
        write(row.iter().map(String::as_str).collect());
    }
}

/// Builds a table row by converting each argument to a string.
macro_rules! row {
    ($($cell:expr),+ $(,)?) => {
        vec![$($cell.to_string()),+]
    };
}
pub(crate) use row;

/// Formats `value`, or returns an empty string if it is `None`.
pub(crate) fn optional(value: &Option<impl Display>) -> String {
    value.as_ref().map(ToString::to_string).unwrap_or_default()
}

/// Unicode characters that change the direction of the following text, such as U+202E.
pub(crate) const BIDI_CONTROLS: [char; 12] = [
    '\u{61c}', '\u{200e}', '\u{200f}', '\u{202a}', '\u{202b}', '\u{202c}', '\u{202d}', '\u{202e}',
    '\u{2066}', '\u{2067}', '\u{2068}', '\u{2069}',
];

fn is_control(c: char) -> bool {
    c.is_control() || BIDI_CONTROLS.contains(&c)
}

/// Replaces control characters with spaces, so that text from targets or users can't manipulate the
/// terminal.
pub(crate) fn plain(text: &str) -> String {
    text.chars().map(|c| if is_control(c) { ' ' } else { c }).collect()
}

/// Replaces control characters with spaces, except for newlines and tabs.
pub(crate) fn plain_lines(text: &str) -> String {
    let is_removed = |c: char| is_control(c) && !matches!(c, '\n' | '\t');
    text.replace("\r\n", "\n").replace(is_removed, " ")
}

/// Prints an error and returns its exit code (see [`crate::command`]).
pub fn failure(error: &anyhow::Error) -> ExitCode {
    let mut out = io::stderr();
    let known = error.downcast_ref::<ClientError>();
    if let Some(ClientError::Problem { title, detail, errors, .. }) = known {
        let title = title.as_deref().unwrap_or("The control plane refused");
        writeln!(out, "hyperverge: {}: {}", plain(title), plain(detail)).ok();
        for FieldProblem { field, rule } in beyond(detail, errors) {
            writeln!(out, "  {} {}", plain(field), plain(rule)).ok();
        }
    } else {
        writeln!(out, "hyperverge: {}", plain_lines(&format!("{error:#}"))).ok();
    }

    let other = if error.is::<crate::malformed::Malformed>() { 5 } else { 1 };
    ExitCode::from(known.map_or(other, code))
}

/// Returns the errors that `detail` doesn't already mention. It usually starts with the first
/// error.
fn beyond<'a>(detail: &str, errors: &'a [FieldProblem]) -> &'a [FieldProblem] {
    match errors.split_first() {
        Some((first, rest)) if detail.starts_with(first.to_string().trim()) => rest,
        _ => errors,
    }
}

fn code(error: &ClientError) -> u8 {
    match error {
        ClientError::NotSignedIn | ClientError::OtherControlPlane { .. } => 3,
        ClientError::Unreachable { .. } | ClientError::Incomplete => 6,
        ClientError::Tokens { .. } | ClientError::Shape { .. } => 1,
        ClientError::Problem { status, .. } => match *status {
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => 3,
            StatusCode::NOT_FOUND => 4,
            StatusCode::TOO_MANY_REQUESTS => 6,
            status if status.is_client_error() => 5,
            _ => 6,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::yaml;
    use serde_json::json;

    #[test]
    fn json_and_yaml_escape_every_control_character() {
        for control in ('\0'..='\u{9f}').filter(|c| c.is_control()).chain(BIDI_CONTROLS) {
            let (short, long) = (format!("é{control}2J"), "word ".repeat(40));
            let texts = [short.clone(), format!("a\n{short}"), format!("{long}{short}")];
            let value = json!({ short: texts });
            let (json, yaml) = (json_text(&value), yaml(&value));
            assert_eq!(serde_json::from_str::<Value>(&json).unwrap(), value);
            assert_eq!(serde_saphyr::from_str::<Value>(&yaml).unwrap(), value);
            for text in [json, yaml] {
                assert_eq!(plain_lines(&text), text, "{control:?}");
            }
        }
    }

    #[test]
    fn text_loses_bidirectional_controls() {
        let text = "a\u{202e}b\u{2067}c\u{200f}שלום";
        assert_eq!([plain(text), plain_lines(text)], ["a b c שלום"; 2]);
    }

    #[test]
    fn lines_keep_only_line_feeds_and_tabs() {
        assert_eq!(plain_lines("a\r\n\tb\u{1b}[2J\u{9b}2J\rc\u{7f}"), "a\n\tb [2J 2J c ");
    }
}
