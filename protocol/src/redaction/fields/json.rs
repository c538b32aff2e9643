//! Finds secrets in JSON.

use super::span::{PathHash, Span, redact_spans, sort_and_dedup};
use super::{names, text};
use crate::redaction::json_tokens::string_len;
use std::ops::Range;

/// Returns the spans of the secrets in `text`, or `None` if it is not a sequence of one or more
/// JSON documents.
pub fn spans(text: &str) -> Option<Vec<Span>> {
    spans_with(text, |string| text::spans(string, 0, true))
}

/// Like [`spans`], but uses `string_spans` to search the escaped contents of each string.
pub(super) fn spans_with(text: &str, string_spans: fn(&str) -> Vec<Span>) -> Option<Vec<Span>> {
    if !text.trim_start().starts_with(['{', '[', '"']) {
        return None;
    }

    // Validate first. The parser rejects more than 128 levels of nesting, which bounds the
    // scanner's recursion.
    let documents = serde_json::Deserializer::from_str(text).into_iter::<serde_json::Value>();
    for document in documents {
        document.ok()?;
    }

    let mut scanner = JsonScanner { text, string_spans, spans: Vec::new() };
    let mut pos = 0;
    let mut index = 0;
    while !text[pos..].trim().is_empty() {
        pos = scanner.scan_value(pos, PathHash::ROOT.child(&format!("{index}")));
        index += 1;
    }
    Some(sort_and_dedup(scanner.spans))
}

/// Scans text that is known to be valid JSON.
struct JsonScanner<'a> {
    text: &'a str,
    string_spans: fn(&str) -> Vec<Span>,
    spans: Vec<Span>,
}

impl JsonScanner<'_> {
    /// Scans the next value at or after `pos`, and returns its end offset.
    fn scan_value(&mut self, pos: usize, path: PathHash) -> usize {
        let pos = self.skip_whitespace(pos);
        match self.text[pos..].chars().next() {
            Some('{') => self.scan_object(pos + 1, path),
            Some('[') => self.scan_array(pos + 1, path),
            Some('"') => {
                let end = self.string_end(pos);
                self.scan_string(pos + 1..end - 1, path);
                end
            }
            _ => {
                let rest = &self.text[pos..];
                let is_delimiter = |c: char| c.is_whitespace() || ",]}".contains(c);
                pos + rest.find(is_delimiter).unwrap_or(rest.len())
            }
        }
    }

    /// Scans a JSON string, which may contain embedded text in another format. When a redacted
    /// document is edited, secrets in this string can only be restored if the rest of the string is
    /// unchanged.
    fn scan_string(&mut self, range: Range<usize>, path: PathHash) {
        let inner = &self.text[range.clone()];
        let spans = (self.string_spans)(inner);
        if spans.is_empty() {
            return;
        }

        let path = path.child(&redact_spans(inner, &spans));
        for (index, span) in spans.into_iter().enumerate() {
            let range = range.start + span.range.start..range.start + span.range.end;
            self.spans.push(Span::new(range, path.child(&format!("{index}"))));
        }
    }

    /// Scans an array. Elements can be reordered, so they are identified by their redacted text
    /// rather than by index.
    fn scan_array(&mut self, mut pos: usize, path: PathHash) -> usize {
        loop {
            pos = self.skip_whitespace(pos);
            match self.text[pos..].chars().next() {
                Some(']') | None => return pos + 1,
                Some(',') => pos += 1,
                Some(_) => {
                    let first_span = self.spans.len();
                    let end = self.scan_value(pos, PathHash::ROOT);
                    if first_span < self.spans.len() {
                        let element_path = path.child(&self.redacted_text(pos..end, first_span));
                        self.spans[first_span..]
                            .iter_mut()
                            .for_each(|span| span.place = element_path.join(span.place));
                    }
                    pos = end;
                }
            }
        }
    }

    /// Returns the redacted text of `range`, which must contain every span from index `first_span`
    /// onwards.
    fn redacted_text(&self, range: Range<usize>, first_span: usize) -> String {
        let relative_spans = self.spans[first_span..].iter().map(|span| {
            let relative_range = span.range.start - range.start..span.range.end - range.start;
            Span { range: relative_range, ..span.clone() }
        });
        redact_spans(&self.text[range.clone()], &sort_and_dedup(relative_spans.collect()))
    }

    fn scan_object(&mut self, mut pos: usize, path: PathHash) -> usize {
        // Include the GraphQL query in the path of each secret variable, because the query
        // determines how the secret is used.
        let mut query = None;
        let mut variables = 0..0;
        // Also detect name-value pairs such as `{"name": "password", "value": "…"}`.
        let mut pair_name: Option<String> = None;
        let mut pair_value = None;

        loop {
            pos = self.skip_whitespace(pos);
            match self.text[pos..].chars().next() {
                Some('}') | None => break,
                Some(',') => {
                    pos += 1;
                    continue;
                }
                Some(_) => {}
            }

            let key_end = self.string_end(pos);
            let name: String = serde_json::from_str(&self.text[pos..key_end]).unwrap_or_default();
            let start = self.skip_whitespace(self.skip_whitespace(key_end) + 1);
            let field_path = path.child(&name);
            let first_span = self.spans.len();
            pos = self.scan_value(start, field_path);
            let value = &self.text[start..pos];

            match name.to_ascii_lowercase().as_str() {
                "name" | "key" | "field" => {
                    pair_name = pair_name.or(serde_json::from_str(value).ok())
                }
                "value" => pair_value = Some(start..pos),
                "query" => query = Some(start..pos),
                "variables" => variables = first_span..self.spans.len(),
                _ => {}
            }
            if names::is_secret(&name) && !is_trivial_value(value) {
                self.spans.push(Span { json: true, ..Span::new(start..pos, field_path) });
            }
        }

        if let Some(query) = query {
            let query_path = PathHash::ROOT.child(&self.text[query]);
            let variables = self.spans[variables].iter_mut();
            variables.for_each(|span| span.place = query_path.join(span.place));
        }
        if let (Some(name), Some(range)) = (pair_name, pair_value)
            && names::is_secret(&name)
        {
            self.spans.push(Span { json: true, ..Span::new(range, path.child(&name)) });
        }
        pos + 1
    }

    fn skip_whitespace(&self, pos: usize) -> usize {
        self.text.len() - self.text[pos..].trim_start().len()
    }

    /// Returns the end offset of the string that starts at `start`.
    fn string_end(&self, start: usize) -> usize {
        string_len(&self.text[start..]).map_or(self.text.len(), |len| start + len)
    }
}

/// Returns `true` for empty, null and boolean values, which cannot be secrets.
fn is_trivial_value(value: &str) -> bool {
    ["", "\"\"", "null", "true", "false", "{}", "[]"].contains(&value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redacted_json_remains_valid() {
        for (text, expected) in [
            (r#"{"user":"u","password":"a\"b"}"#, r##"{"user":"u","password":"#"}"##),
            (r#"{"pin": 1234, "token": null}"#, r##"{"pin": "#", "token": null}"##),
            (r#"{"tokens": [{"v": "a"}], "x": [1]}"#, r##"{"tokens": "#", "x": [1]}"##),
            (r#"[{"a": {"secret": "b"}}, "c"]"#, r##"[{"a": {"secret": "#"}}, "c"]"##),
            (r#"{"name": "password", "value": "a"}"#, r##"{"name": "password", "value": "#"}"##),
            (r#"{"q": "login(pw: \"a\")", "b": 1}"#, r##"{"q": "login(pw: \"#\")", "b": 1}"##),
            (r#"{"in": "{\"token\":\"a\",\"x\":1}"}"#, r##"{"in": "{\"token\":\"#\",\"x\":1}"}"##),
            (r#"{"p\u0061ss": "a"}"#, r##"{"p\u0061ss": "#"}"##),
            (r#"{"dsn": "postgres://me:a@db/x"}"#, r##"{"dsn": "postgres://me:#@db/x"}"##),
            (r#"{"h": "Bearer abcdefgh"}"#, r##"{"h": "Bearer #"}"##),
            (r#"{"max_tokens": 5, "é": "C:\\Übung"}"#, r#"{"max_tokens": 5, "é": "C:\\Übung"}"#),
        ] {
            let output =
                redact_spans(text, &spans(text).expect("JSON")).replace("__redacted__", "#");
            assert_eq!(output, expected);
            serde_json::from_str::<serde_json::Value>(&output).expect("still JSON");
        }

        let two_documents = "{\"a\": 1}\n{\"password\":\n\"b\"}\n";
        let output = redact_spans(two_documents, &spans(two_documents).expect("two documents"));
        assert_eq!(output, "{\"a\": 1}\n{\"password\":\n\"__redacted__\"}\n");

        let deeply_nested = "[".repeat(60_000) + &"]".repeat(60_000);
        assert_eq!(spans(&deeply_nested), None);
    }
}
