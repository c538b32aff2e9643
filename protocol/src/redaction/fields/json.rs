//! Finds secrets in JSON.

use super::span::{Place, Span, in_order, redacted};
use super::{names, text};
use std::ops::Range;

/// Returns the spans of the secrets in `text`, or `None` if it is not a sequence of one or more
/// JSON documents.
pub fn spans(text: &str) -> Option<Vec<Span>> {
    if !text.trim_start().starts_with(['{', '[', '"']) {
        return None;
    }

    // Validate first. The parser rejects more than 128 levels of nesting, which bounds the
    // scanner's recursion.
    let documents = serde_json::Deserializer::from_str(text).into_iter::<serde_json::Value>();
    for document in documents {
        document.ok()?;
    }

    let mut walk = Walk { text, found: Vec::new() };
    let (mut at, mut number) = (0, 0);
    while !text[at..].trim().is_empty() {
        at = walk.value(at, Place::ROOT.within(&format!("{number}")));
        number += 1;
    }
    Some(in_order(walk.found))
}

/// Scans text that is known to be valid JSON.
struct Walk<'a> {
    text: &'a str,
    found: Vec<Span>,
}

impl Walk<'_> {
    /// Scans the next value at or after `pos`, and returns its end offset.
    fn value(&mut self, at: usize, place: Place) -> usize {
        let at = self.space_end(at);
        match self.text[at..].chars().next() {
            Some('{') => self.object(at + 1, place),
            Some('[') => self.list(at + 1, place),
            Some('"') => {
                let end = self.string_end(at);
                self.string(at + 1..end - 1, place);
                end
            }
            _ => {
                let rest = &self.text[at..];
                let ends = |c: char| c.is_whitespace() || ",]}".contains(c);
                at + rest.find(ends).unwrap_or(rest.len())
            }
        }
    }

    /// Scans a string, which may contain embedded text in another format. Its secrets can only be
    /// restored if the rest of the string is unchanged.
    fn string(&mut self, range: Range<usize>, place: Place) {
        let inner = &self.text[range.clone()];
        let spans = text::spans(inner, 0, true);
        if spans.is_empty() {
            return;
        }

        let place = place.within(&redacted(inner, &spans));
        for (number, span) in spans.into_iter().enumerate() {
            let range = range.start + span.range.start..range.start + span.range.end;
            self.found.push(Span::new(range, place.within(&format!("{number}"))));
        }
    }

    /// Scans an array. Elements can be reordered, so they are identified by their redacted text
    /// rather than by index.
    fn list(&mut self, mut at: usize, place: Place) -> usize {
        loop {
            at = self.space_end(at);
            match self.text[at..].chars().next() {
                Some(']') | None => return at + 1,
                Some(',') => at += 1,
                Some(_) => {
                    let first = self.found.len();
                    let end = self.value(at, Place::ROOT);
                    if first < self.found.len() {
                        let place = place.within(&self.shown(at..end, first));
                        self.found[first..]
                            .iter_mut()
                            .for_each(|span| span.place = place.around(span.place));
                    }
                    at = end;
                }
            }
        }
    }

    /// Returns the redacted text of `range`, which must contain every span from index `first_span`
    /// onwards.
    fn shown(&self, range: Range<usize>, first: usize) -> String {
        let inner = self.found[first..].iter().map(|span| {
            let inner = span.range.start - range.start..span.range.end - range.start;
            Span { range: inner, ..span.clone() }
        });
        redacted(&self.text[range.clone()], &in_order(inner.collect()))
    }

    fn object(&mut self, mut at: usize, place: Place) -> usize {
        // Secrets in GraphQL variables are tied to the query, because the query determines how they
        // are used.
        let (mut query, mut variables) = (None, 0..0);
        // Also detect name-value pairs such as `{"name": "password", "value": "…"}`.
        let (mut called, mut valued): (Option<String>, _) = (None, None);

        loop {
            at = self.space_end(at);
            match self.text[at..].chars().next() {
                Some('}') | None => break,
                Some(',') => {
                    at += 1;
                    continue;
                }
                Some(_) => {}
            }

            let colon = self.string_end(at);
            let name: String = serde_json::from_str(&self.text[at..colon]).unwrap_or_default();
            let start = self.space_end(self.space_end(colon) + 1);
            let (field, first) = (place.within(&name), self.found.len());
            at = self.value(start, field);
            let value = &self.text[start..at];

            match name.to_ascii_lowercase().as_str() {
                "name" | "key" | "field" => called = called.or(serde_json::from_str(value).ok()),
                "value" => valued = Some(start..at),
                "query" => query = Some(start..at),
                "variables" => variables = first..self.found.len(),
                _ => {}
            }
            if names::is_secret(&name) && !is_plain(value) {
                self.found.push(Span { json: true, ..Span::new(start..at, field) });
            }
        }

        if let Some(query) = query {
            let place = Place::ROOT.within(&self.text[query]);
            let variables = self.found[variables].iter_mut();
            variables.for_each(|span| span.place = place.around(span.place));
        }
        if let (Some(name), Some(range)) = (called, valued)
            && names::is_secret(&name)
        {
            self.found.push(Span { json: true, ..Span::new(range, place.within(&name)) });
        }
        at + 1
    }

    fn space_end(&self, at: usize) -> usize {
        self.text.len() - self.text[at..].trim_start().len()
    }

    /// Returns the end offset of the string that starts at `start`.
    fn string_end(&self, at: usize) -> usize {
        let mut is_escaped = false;
        for (index, byte) in self.text.bytes().enumerate().skip(at + 1) {
            match byte {
                b'"' if !is_escaped => return index + 1,
                b'\\' => is_escaped = !is_escaped,
                _ => is_escaped = false,
            }
        }
        self.text.len()
    }
}

/// Returns `true` for empty, null and boolean values, which cannot be secrets.
fn is_plain(value: &str) -> bool {
    ["", "\"\"", "null", "true", "false", "{}", "[]"].contains(&value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_stays_one() {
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
            let shown = redacted(text, &spans(text).expect("JSON")).replace("__redacted__", "#");
            assert_eq!(shown, expected);
            serde_json::from_str::<serde_json::Value>(&shown).expect("still JSON");
        }

        let two = "{\"a\": 1}\n{\"password\":\n\"b\"}\n";
        let shown = redacted(two, &spans(two).expect("two documents"));
        assert_eq!(shown, "{\"a\": 1}\n{\"password\":\n\"__redacted__\"}\n");

        let deep = "[".repeat(60_000) + &"]".repeat(60_000);
        assert_eq!(spans(&deep), None);
    }
}
