//! Finds the secrets in a request that a user wrote: values with sensitive [`names`], and values
//! that look like [`keys`].
//!
//! Responses are only searched by name, because their request IDs and hashes help with debugging.

use super::span::{PathHash, Span, sort_and_dedup};
use super::{MARKER, json, keys, names, pairs, text};
use std::ops::Range;

/// Characters that end a value in free text, in addition to whitespace.
const DELIMITERS: &str = "\"'`<>()[]{},;&|\\";

/// Returns the spans of the secrets in a header or body of any format, sorted by position.
pub fn spans(text: &str) -> Vec<Span> {
    if pairs::is_form(text) {
        return pair_spans(text, 0, PathHash::ROOT);
    }
    document_spans(text)
}

/// Like [`spans`], but never treats `text` as form data.
pub fn document_spans(text: &str) -> Vec<Span> {
    json::spans_with(text, |string| text_spans(string, true))
        .unwrap_or_else(|| text_spans(text, false))
}

/// Returns the spans of the secrets in a URL's path and query, sorted by position.
pub fn url_spans(url: &str, is_path_key: fn(&str, &str) -> bool) -> Vec<Span> {
    let path_end = url.find(['?', '#']).unwrap_or(url.len());
    let host_start = url.find("://").map_or(0, |index| index + 3).min(path_end);
    let mut offset =
        url[host_start..path_end].find('/').map_or(path_end, |slash| host_start + slash);

    // Identify an API key by the URL path that precedes it, because that path determines who owns
    // the key. The API's version doesn't.
    let mut location = PathHash::ROOT.child("path");
    let mut spans = Vec::new();
    let mut parent = "";
    for segment in url[offset..path_end].split_inclusive(['/', ';']) {
        let name = segment.trim_end_matches(['/', ';']);
        if let Some((name, value)) = name.split_once('=').filter(|(name, _)| names::is_secret(name))
        {
            let start = offset + name.len() + 1;
            spans.push(Span::new(start..start + value.len(), location.child(name)));
        } else if is_path_key(parent, name) {
            spans.push(Span::new(offset..offset + name.len(), location));
            location = location.child(MARKER);
        } else if !is_version(name) {
            location = location.child(name);
        }
        offset += segment.len();
        parent = name;
    }
    spans.retain(|span| !span.range.is_empty());

    if path_end < url.len() {
        spans.extend(pair_spans(&url[path_end + 1..], path_end + 1, PathHash::ROOT.child("query")));
    }
    spans
}

fn is_version(segment: &str) -> bool {
    segment.strip_prefix('v').is_some_and(|number| number.parse::<u8>().is_ok())
}

fn pair_spans(text: &str, offset: usize, path: PathHash) -> Vec<Span> {
    let mut key_spans = Vec::new();
    let mut start = offset;
    for part in text.split_inclusive(['&', ';']) {
        let pair = part.trim_end_matches(['&', ';']).trim_end();
        let is_id = pair.split_once('=').is_some_and(|(name, id)| keys::is_id_parameter(name, id));
        if !is_id && let Some(name_len) = key_offset(pair, &['=']) {
            let place = path.child(pair[..name_len].trim_end_matches('='));
            key_spans.push(Span::new(start + name_len..start + pair.len(), place));
        }
        start += part.len();
    }
    merge(pairs::spans(text, offset, path), key_spans)
}

fn text_spans(text: &str, is_json_escaped: bool) -> Vec<Span> {
    let mut key_spans = Vec::new();
    for Range { start, end } in token_ranges(text, is_json_escaped) {
        let token = &text[start..end];
        let is_placeholder = text[..start].trim_end_matches(' ').ends_with("{{");
        let is_multipart_boundary = token.starts_with("boundary=")
            || (token.starts_with("--") && !token.contains('='))
            || text[..start].ends_with("boundary=\"");
        if is_placeholder || is_multipart_boundary {
            continue;
        }

        if token.contains("://") {
            for span in url_spans(token, keys::is_path_key) {
                key_spans.push(Span::new(
                    start + span.range.start..start + span.range.end,
                    PathHash::ROOT,
                ));
            }
        } else if let Some(name_len) = key_offset(token, &['=', ':'])
            && !keys::is_id(&token[name_len..])
        {
            key_spans.push(Span::new(start + name_len..end, PathHash::ROOT));
        }
    }
    merge(text::spans(text, 0, is_json_escaped), key_spans)
}

/// Returns where the key starts in `name=key` or a bare `key`, or `None` if there is no key.
fn key_offset(text: &str, separators: &[char]) -> Option<usize> {
    match text.split_once(separators) {
        Some((name, value)) if !keys::is_key(name) => keys::is_key(value).then_some(name.len() + 1),
        Some(_) => Some(0),
        None => keys::is_key(text).then_some(0),
    }
}

/// Splits `text` at whitespace and [`DELIMITERS`]. A JSON escape is never split, so that the string
/// stays valid when a token is replaced.
fn token_ranges(text: &str, is_json_escaped: bool) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    let mut start = 0;
    let mut chars = text.char_indices();
    while let Some((index, c)) = chars.next() {
        if !c.is_whitespace() && !DELIMITERS.contains(c) {
            continue;
        }
        if is_json_escaped && c == '\\' {
            match chars.next() {
                Some((_, '/')) => continue,
                Some((_, 'u')) => _ = chars.nth("0000".len() - 1),
                _ => {}
            }
        }
        ranges.push(start..index);
        start = chars.offset();
    }
    ranges.push(start..text.len());
    ranges.retain(|range| !range.is_empty());
    ranges
}

/// Adds the keys that aren't part of a named secret. Both lists must be sorted.
fn merge(mut named_spans: Vec<Span>, mut key_spans: Vec<Span>) -> Vec<Span> {
    key_spans.retain(|key| {
        let next = named_spans.partition_point(|named| named.range.end <= key.range.start);
        named_spans.get(next).is_none_or(|named| named.range.start >= key.range.end)
    });
    named_spans.append(&mut key_spans);
    sort_and_dedup(named_spans)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::redaction::fields::span::redact_spans;

    const KEY: &str = "k4Jq81LmZx7Pw2Rt9Vy5";

    #[test]
    fn keys_are_found_in_any_part_of_a_url() {
        for template in [
            "https://a.test/v3/@/status?q=London",
            "https://a.test/@/@",
            "https://a.test/?q=London&id=@&units=metric",
            "https://a.test/?@",
            "/v3/@",
        ] {
            let url = template.replace('@', KEY);
            let redacted = redact_spans(&url, &url_spans(&url, keys::is_path_key));
            assert_eq!(redacted, template.replace('@', MARKER));
        }
    }

    #[test]
    fn position_decides_whether_an_id_is_a_key() {
        for id in [
            "550e8400-e29b-41d4-a716-446655440011",
            "507f1f77bcf86cd799439011",
            "01ARZ3NDEKTSV4RRFFQ69G5FAV",
        ] {
            for (template, is_hidden) in [
                ("/v1/products/@/reviews", false),
                ("/line-item/@.json", false),
                ("/search?tenantId=@&id=@", false),
                ("/static/main.@.js", false),
                ("/@", true),
                ("/v2/@/status", true),
                ("/api/push/@", true),
                ("/web-hooks/@", true),
                ("/access-tokens/@", true),
                ("/?appid=@", true),
                ("/?licence=@", true),
            ] {
                let url = format!("https://a.test{}", template.replace('@', id));
                assert_eq!(!url_spans(&url, keys::is_path_key).is_empty(), is_hidden, "{url}");
            }
            assert_eq!(spans(&format!(r#"{{"order": "{id}"}}"#)), []);
            assert_eq!(spans(&format!(r#"{{"token": "{id}"}}"#)).len(), 1);
        }
    }

    #[test]
    fn keys_are_found_in_any_body_format() {
        for template in [
            "@",
            "q=London&id=@",
            r#"{"id": "@", "params": ["@"], "text": "a\n@\u0026@", "password": "@"}"#,
            r#"{"hook": "https://a.test/services/@?x=1"}"#,
            "<Licence>@</Licence>",
            "GET https://a.test/@ HTTP/1.0\r\nX-Id: @\r\n",
        ] {
            let body = template.replace('@', KEY);
            assert_eq!(redact_spans(&body, &spans(&body)), template.replace('@', MARKER));
        }
    }

    #[test]
    fn hosts_placeholders_and_boundaries_stay_visible() {
        for template in
            ["https://@.a.test/", "{{ @ }}", "multipart/form-data; boundary=@", "--@\r\n\r\n--@--"]
        {
            assert_eq!(spans(&template.replace('@', KEY)), [], "{template}");
        }
    }
}
