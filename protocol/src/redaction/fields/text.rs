//! Finds secrets in texts that are neither JSON nor a form: XML, YAML, settings, multipart,
//! GraphQL, HTTP requests, and the content of JSON strings.
//!
//! If the end of a value is not clear, it ends later. It is better to hide too much than too
//! little.

use super::markup;
use super::names;
use super::span::{Place, Span, in_order};
use std::ops::Range;

/// The length of the shortest token after `Bearer` and `Basic`.
const TOKEN: usize = 8;

/// The secrets of `text`, whose first byte is at `offset` of the whole text. `escaped`: it is the
/// content of a JSON string, in which `\n` ends a line.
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
    /// The next run of letters, digits and what joins them in a name.
    fn word(&self, from: usize) -> Option<Range<usize>> {
        let joins = |c: char| c.is_alphanumeric() || "_-.%".contains(c);
        let start = from + self.text[from..].find(joins)?;
        let rest = &self.text[start..];
        let end = start + rest.find(|c| !joins(c)).unwrap_or(rest.len());
        // The letter of an escape such as `\n` does not belong to the word.
        let is_escape =
            self.escaped && self.text[..start].ends_with('\\') && rest.starts_with(['n', 'r', 't']);
        Some(start + usize::from(is_escape)..end)
    }

    /// The secret that belongs to the name `word`.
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
        // A variable of GraphQL is only declared here, and has no value.
        if !names::is_secret(name) || self.text[..word.start].ends_with('$') {
            return None;
        }
        markup::element(self.text, word).or_else(|| self.value(word))
    }

    /// The password of `user:password@host`.
    fn password(&self, start: usize) -> Option<Range<usize>> {
        let rest = &self.text[start..];
        let ends = |c: char| c.is_whitespace() || "/?#\"'<>\\".contains(c);
        let authority = &rest[..rest.find(ends).unwrap_or(rest.len())];
        let (user, _) = authority.rsplit_once('@')?;
        let colon = user.find(':')?;
        Some(start + colon + 1..start + user.len())
    }

    /// The token of `Bearer …` and `Basic …`.
    fn token(&self, end: usize) -> Option<Range<usize>> {
        let rest = self.text[end..].strip_prefix(' ')?;
        let joins = |c: char| c.is_ascii_alphanumeric() || "-._~+/=".contains(c);
        let token = &rest[..rest.find(|c| !joins(c)).unwrap_or(rest.len())];
        (token.len() >= TOKEN).then(|| end + 1..end + 1 + token.len())
    }

    /// What follows `name: ` or `name=`.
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
        // `{ user: me, key: x }` and `orders(key: x)` hold several values on a line.
        let before = self.text[..word.start].rfind(['\n', '{', '(']);
        if before.is_some_and(|at| !self.text[at..].starts_with('\n')) {
            line = &line[..line.find([',', ')', '}']).unwrap_or(line.len())];
        }
        if sign == ':' && (line.is_empty() || line.starts_with(['|', '>'])) {
            return Some(from..self.block_end(word.start, to));
        }
        Some(from..from + line.len())
    }

    /// Whether `value` is a GraphQL variable: `$key` with the declaration `$key: ID`.
    fn is_variable(&self, value: &str) -> bool {
        let Some(name) = value.strip_prefix('$') else { return false };
        let end = name.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(name.len());
        end > 0 && self.text.contains(&format!("{}:", &value[..=end]))
    }

    /// The end of a quoted value that begins at `from`, quotes included.
    fn quoted(&self, from: usize) -> Option<usize> {
        let value = &self.text[from..];
        let backslashes = value.len() - value.trim_start_matches('\\').len();
        let quote = value[backslashes..].chars().next().filter(|c| "\"'`".contains(*c))?;
        let mut at = backslashes + 1;
        loop {
            let found = at + value[at..].find(quote)?;
            let before = &value[..found];
            let escapes = before.len() - before.trim_end_matches('\\').len();
            // With more backslashes, the quote belongs to a text further in.
            if escapes == backslashes || backslashes == 0 && escapes.is_multiple_of(2) {
                return Some(from + found + 1);
            }
            at = found + 1;
        }
    }

    /// The end of the line, or of the pair, in which `from` is.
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

    /// The end of a YAML block: the lines after `line_end` that are indented deeper than the
    /// line of `start`, or are items of a list there.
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
