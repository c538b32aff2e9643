//! Finds secrets in text other than JSON and URL-encoded forms: XML, YAML, configuration files,
//! multipart bodies, GraphQL, HTTP requests and the contents of JSON strings.
//!
//! When the end of a value is ambiguous, the longer match wins, because hiding too much is safer
//! than hiding too little.

use super::markup;
use super::names;
use super::span::{Place, Span, in_order};
use std::ops::Range;

/// Minimum length of a token after `Bearer` or `Basic`.
const TOKEN: usize = 8;

/// Returns the spans of the secrets in `text`, which starts at `offset` in the enclosing text.
///
/// Set `is_json_escaped` if `text` is the content of a JSON string, so that escaped newlines end a
/// line.
pub fn spans(text: &str, offset: usize, escaped: bool) -> Vec<Span> {
    let scan = Scan { text, escaped };
    let mut found = Vec::new();
    let mut at = 0;
    while let Some(word) = scan.word(at) {
        at = word.end;
        if let Some(value) = scan.secret(&word).filter(|value| !value.is_empty()) {
            at = at.max(value.end);
            found.push(Span::new(offset + value.start..offset + value.end, Place::ROOT));
        }
    }
    in_order(found)
}

struct Scan<'a> {
    text: &'a str,
    escaped: bool,
}

impl Scan<'_> {
    /// Returns the range of the next word, which consists of letters, digits and the punctuation
    /// allowed in names.
    fn word(&self, from: usize) -> Option<Range<usize>> {
        let joins = |c: char| c.is_alphanumeric() || "_-.%".contains(c);
        let start = from + self.text[from..].find(joins)?;
        let rest = &self.text[start..];
        let end = start + rest.find(|c| !joins(c)).unwrap_or(rest.len());
        // Exclude the letter of a preceding escape sequence, such as `\t`, from the word.
        let is_escape =
            self.escaped && self.text[..start].ends_with('\\') && rest.starts_with(['n', 'r', 't']);
        Some(start + usize::from(is_escape)..end)
    }

    /// Returns the range of the secret introduced by `word`, if any.
    fn secret(&self, word: &Range<usize>) -> Option<Range<usize>> {
        let (name, after) = (&self.text[word.clone()], &self.text[word.end..]);
        if after.starts_with("://") {
            return self.password(word.end + 3);
        }
        if ["bearer", "basic", "token"].contains(&name.to_ascii_lowercase().as_str()) {
            let token = self.token(word.end);
            if token.is_some() {
                return token;
            }
        }
        if let Some(value) = markup::named(self.text, word) {
            return Some(value);
        }

        // Skip GraphQL variable declarations (`$key: ID`), which have a type rather than a value.
        if !names::is_secret(name) || self.text[..word.start].ends_with('$') {
            return None;
        }
        markup::element(self.text, word).or_else(|| self.value(word))
    }

    /// Returns the range of the password in `user:password@host`.
    fn password(&self, start: usize) -> Option<Range<usize>> {
        let rest = &self.text[start..];
        let ends = |c: char| c.is_whitespace() || "/?#\"'<>\\".contains(c);
        let authority = &rest[..rest.find(ends).unwrap_or(rest.len())];
        let (user, _) = authority.rsplit_once('@')?;
        let colon = user.find(':')?;
        Some(start + colon + 1..start + user.len())
    }

    /// Returns the range of the token in `Bearer …` or `Basic …`.
    fn token(&self, end: usize) -> Option<Range<usize>> {
        let rest = self.text[end..].strip_prefix(' ')?;
        let joins = |c: char| c.is_ascii_alphanumeric() || "-._~+/=".contains(c);
        let token = &rest[..rest.find(|c| !joins(c)).unwrap_or(rest.len())];
        (token.len() >= TOKEN).then(|| end + 1..end + 1 + token.len())
    }

    /// Returns the range of the value after `name: ` or `name=`.
    fn value(&self, word: &Range<usize>) -> Option<Range<usize>> {
        let closing = ['\\', '"', '\'', '`', ']', ' ', '\t'];
        let after = self.text[word.end..].trim_start_matches(closing);
        let sign = after.chars().next().filter(|sign| "=:".contains(*sign))?;
        let after = after[1..].strip_prefix('>').unwrap_or(&after[1..]);
        let value = after.trim_start_matches([' ', '\t']);
        let from = self.text.len() - value.len();
        if self.is_variable(value) {
            return None;
        }
        if let Some(to) = self.quoted(from) {
            return Some(from..to);
        }

        let ends_pair = sign == '=' && value.len() == after.len();
        let to = self.line_end(from, ends_pair);
        let mut line = self.text[from..to].trim_end();

        // Inside brackets, as in `{ user: me, key: x }` or `orders(key: x)`, the value ends at the
        // next delimiter rather than at the end of the line.
        let before = self.text[..word.start].rfind(['\n', '{', '(']);
        if before.is_some_and(|at| !self.text[at..].starts_with('\n')) {
            line = &line[..line.find([',', ')', '}']).unwrap_or(line.len())];
        }
        if sign == ':' && (line.is_empty() || line.starts_with(['|', '>'])) {
            return Some(from..self.block_end(word.start, to));
        }
        Some(from..from + line.len())
    }

    /// Returns `true` if `value` refers to a declared GraphQL variable, such as `$key` with
    /// `$key: ID`.
    fn is_variable(&self, value: &str) -> bool {
        let Some(name) = value.strip_prefix('$') else { return false };
        let end = name.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(name.len());
        end > 0 && self.text.contains(&format!("{}:", &value[..=end]))
    }

    /// If a quoted value starts at `from`, returns the offset just past its closing quote.
    fn quoted(&self, from: usize) -> Option<usize> {
        let value = &self.text[from..];
        let backslashes = value.len() - value.trim_start_matches('\\').len();
        let quote = value[backslashes..].chars().next().filter(|c| "\"'`".contains(*c))?;

        let mut at = backslashes + 1;
        loop {
            let found = at + value[at..].find(quote)?;
            let before = &value[..found];
            let escapes = before.len() - before.trim_end_matches('\\').len();
            // A quote with more backslashes than the opening quote belongs to a nested string.
            if escapes == backslashes || backslashes == 0 && escapes.is_multiple_of(2) {
                return Some(from + found + 1);
            }
            at = found + 1;
        }
    }

    /// Returns the end of the line that contains `from`, or of the key-value pair if
    /// `stop_at_ampersand` is set.
    fn line_end(&self, from: usize, ends_pair: bool) -> usize {
        let mut chars = self.text[from..].char_indices();
        while let Some((at, c)) = chars.next() {
            let is_end = "\n\r".contains(c) || ends_pair && c == '&';
            let is_escape = self.escaped && c == '\\';
            if is_end || is_escape && chars.next().is_some_and(|(_, c)| "nr".contains(c)) {
                return from + at;
            }
        }
        self.text.len()
    }

    /// Returns the end of the YAML block whose key is at `start`. The block consists of the lines
    /// after `line_end` that are indented further than the key, or are list items at the same
    /// level.
    fn block_end(&self, start: usize, line_end: usize) -> usize {
        let indent = |line: &str| line.len() - line.trim_start_matches([' ', '\t']).len();
        let own = self.text[..start].rfind('\n').map_or(0, |at| at + 1);
        let own = indent(&self.text[own..]);

        let (mut at, mut end) = (line_end, line_end);
        for (number, line) in self.text[line_end..].split_inclusive('\n').enumerate() {
            let text = line.trim();
            let is_item = indent(line) == own && text.starts_with("- ");
            if number > 0 && !text.is_empty() {
                if indent(line) <= own && !is_item {
                    break;
                }
                end = at + line.trim_end().len();
            }
            at += line.len();
        }
        end
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::redaction::fields::span::redacted;

    fn shown(text: &str) -> String {
        redacted(text, &spans(text, 0, false)).replace("__redacted__", "#")
    }

    #[test]
    fn values_end_where_their_language_says() {
        for (text, expected) in [
            (
                "login:\n  user: me\n  password: a b, c\n  x: 1\n",
                "login:\n  user: me\n  password: #\n  x: 1\n",
            ),
            ("credentials:\n  user: me\n  x: y\nother: 1\n", "credentials:#\nother: 1\n"),
            ("passwords:\n- a\n- b\nother: 1\n", "passwords:#\nother: 1\n"),
            ("key: |2 # x\n  line 1\n\n  line 2\nother: 1", "key: #\nother: 1"),
            ("PASSWORD='a b'\nX=1", "PASSWORD='#'\nX=1"),
            ("PASSWORD=a b\nX=1", "PASSWORD=#\nX=1"),
            ("Server=x;Password=a;Database=y", "Server=x;Password=#"),
            (
                "mutation { login(user: \"me\", password: \"a\\\"b\") { id } }",
                "mutation { login(user: \"me\", password: \"#\") { id } }",
            ),
            (
                "query($key: ID!) { item(key: $key) { id } }",
                "query($key: ID!) { item(key: $key) { id } }",
            ),
            ("{ orders(first: 5, token: A) { id } }", "{ orders(first: 5, token: #) { id } }"),
            ("{\"password\": \"a\", \"x\": 1,}", "{\"password\": \"#\", \"x\": 1,}"),
            ("GET /?x=1&token=a&y=1 HTTP/1.0", "GET /?x=1&token=#&y=1 HTTP/1.0"),
            ("X-Api-Key: a\r\nHost: b\r\n", "X-Api-Key: #\r\nHost: b\r\n"),
            ("amqp://me:a%40b@mq.test/x", "amqp://me:#@mq.test/x"),
            ("Basic Zm9vOmJhcg== x", "Basic # x"),
            ("the password of nobody", "the password of nobody"),
            ("password=", "password="),
            ("\u{dc}bung: \u{df}", "\u{dc}bung: \u{df}"),
        ] {
            assert_eq!(shown(text), expected);
        }
    }

    #[test]
    fn within_a_json_string() {
        let text = r#"a\npin: 1\\n2\nx: 1 \"token\": \"b\", \Übung"#;
        let text = redacted(text, &spans(text, 0, true)).replace("__redacted__", "#");
        assert_eq!(text, r##"a\npin: #\nx: 1 \"token\": \"#\", \Übung"##);
    }
}
