//! Splits JavaScript into tokens.

use serde_json::Value;

/// Multi-character operators, sorted so that the longest match is found first.
const MARKS: [&str; 11] = ["===", "!==", "==", "!=", "<=", ">=", "=>", "&&", "||", "?.", "+="];

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Token<'a> {
    Name(&'a str),
    Mark(&'a str),
    Literal(Value),
    /// A regular expression with its flags.
    Pattern(&'a str, &'a str),
    /// An unsupported token, such as a template literal with an embedded expression.
    Other,
}

/// A token and its position in the source.
#[derive(Debug)]
pub(super) struct Placed<'a> {
    pub(super) token: Token<'a>,
    pub(super) line: usize,
    /// The source text from the start of the token onwards.
    pub(super) rest: &'a str,
}

pub(super) fn of(source: &str) -> Vec<Placed<'_>> {
    let (mut tokens, mut rest, mut line) = (Vec::<Placed<'_>>::new(), source, 1);
    while let Some(first) = rest.chars().next() {
        let run = |is_part: fn(char) -> bool| rest.find(|c| !is_part(c)).unwrap_or(rest.len());
        let after_value =
            !matches!(tokens.last().map(|it| &it.token), Some(Token::Mark("(" | "," | "=")));

        let (token, length) = match first {
            _ if first.is_whitespace() => (None, first.len_utf8()),
            _ if rest.starts_with("//") => (None, run(|c| c != '\n')),
            _ if rest.starts_with("/*") => (None, rest.find("*/").map_or(rest.len(), |at| at + 2)),
            '"' | '\'' | '`' => {
                let end = closing(rest, first);
                (Some(text(&rest[1..end], first)), rest.ceil_char_boundary(end + 1))
            }
            '/' if !after_value => {
                let end = closing(rest, '/');
                let after = rest.ceil_char_boundary(end + 1);
                let flags = rest[after..].bytes().take_while(u8::is_ascii_alphabetic).count();
                (Some(Token::Pattern(&rest[1..end], &rest[after..after + flags])), after + flags)
            }
            '0'..='9' => {
                let length = run(|c| c.is_ascii_alphanumeric() || c == '.');
                (
                    Some(
                        serde_json::from_str(&rest[..length]).map_or(Token::Other, Token::Literal),
                    ),
                    length,
                )
            }
            _ if first.is_alphabetic() || "_$".contains(first) => {
                let length = run(|c| c.is_alphanumeric() || "_$".contains(c));
                let word = &rest[..length];
                (Some(Token::Name(word)), length)
            }
            _ => {
                let length = MARKS
                    .iter()
                    .find(|it| rest.starts_with(*it))
                    .map_or(first.len_utf8(), |it| it.len());
                (Some(Token::Mark(&rest[..length])), length)
            }
        };

        tokens.extend(token.map(|token| Placed { token, line, rest }));
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    tokens
}

/// Returns the byte offset of the `quote` that closes the literal at the start of `source`.
fn closing(source: &str, quote: char) -> usize {
    let mut is_escaped = false;
    let ends = |(_, c): &(usize, char)| {
        let ends = !is_escaped && (*c == quote || (*c == '\n' && quote != '`'));
        is_escaped = !is_escaped && *c == '\\';
        ends
    };
    source.char_indices().skip(1).find(ends).map_or(source.len(), |(at, _)| at)
}

/// Parses a string literal by converting it to JSON, which supports the common JavaScript escapes
/// but only double quotes.
fn text(inside: &str, quote: char) -> Token<'static> {
    if quote == '`' && inside.contains("${") {
        return Token::Other;
    }

    let (mut json, mut chars) = (String::from('"'), inside.chars());
    while let Some(c) = chars.next() {
        match (c, if c == '\\' { chars.next() } else { None }) {
            (_, Some(plain @ ('\'' | '`'))) => json.push(plain),
            (_, Some(escaped)) => json.extend(['\\', escaped]),
            ('"', None) => json.push_str("\\\""),
            ('\n', None) => json.push_str("\\n"),
            (c, None) => json.push(c),
        }
    }
    serde_json::from_str(&(json + "\"")).map_or(Token::Other, Token::Literal)
}
