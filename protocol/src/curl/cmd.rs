//! Splits a command written for the Windows command prompt.
//!
//! As on Windows, there are two passes: the first removes caret escapes, and the second splits the
//! result at unquoted spaces.

use super::CurlError;
use super::shell::{SplitCommand, TRAILING_INPUT_WARNING};

pub(super) fn split(command: &str) -> Result<SplitCommand, CurlError> {
    let command = command.replace("\r\n", "\n");
    let (line, rest) = unescape_carets(&command);
    let omissions =
        Vec::from_iter((!rest.trim().is_empty()).then(|| TRAILING_INPUT_WARNING.to_owned()));
    Ok(SplitCommand { words: split_words(&line)?, omissions })
}

/// Removes caret escapes from the first command. Returns that command and the remaining input.
fn unescape_carets(command: &str) -> (String, &str) {
    let mut line = String::new();
    let mut chars = command.chars();
    let mut is_quoted = false;
    while let Some(c) = chars.next() {
        match c {
            '^' if !is_quoted => match chars.next() {
                // The caret joins two lines, and escapes the first character of the second.
                Some('\n') => line.extend(chars.next()),
                escaped => line.extend(escaped),
            },
            '&' | '|' | '<' | '>' | '\n' if !is_quoted => break,
            _ => {
                is_quoted ^= c == '"';
                line.push(c);
            }
        }
    }
    (line, chars.as_str())
}

fn split_words(line: &str) -> Result<Vec<String>, CurlError> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut chars = line.chars().peekable();
    let mut is_quoted = false;
    while let Some(c) = chars.next() {
        if c.is_whitespace() && !is_quoted {
            words.extend(word.take());
            continue;
        }
        let word = word.get_or_insert_default();
        match c {
            // Browsers double every backslash, although Windows only needs that before a quote.
            '\\' => word.push(chars.next_if(|next| matches!(next, '\\' | '"')).unwrap_or(c)),
            '"' if is_quoted && chars.next_if_eq(&'"').is_some() => word.push(c),
            '"' => is_quoted = !is_quoted,
            _ => word.push(c),
        }
    }
    words.extend(word);
    if is_quoted { Err(CurlError::Quote) } else { Ok(words) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_browser_generated_caret_escapes() {
        for (command, expected) in [
            ("^\"a^&b=^%^2F^\" ^\r\n  -k", &["a&b=%2F", "-k"][..]),
            (r#"^"^{^\^"a^\^":^\^"b^\^\n^\^"^}^""#, &[r#"{"a":"b\n"}"#]),
            ("^\"one^\n\ntwo^\"", &["one\ntwo"]),
            (r#""a&b^c" "{""a"":1}" """#, &["a&b^c", r#"{"a":1}"#, ""]),
        ] {
            let parsed = split(command).expect(command);
            assert_eq!(parsed.words, expected, "{command}");
            assert!(parsed.omissions.is_empty(), "{command}");
        }
    }

    #[test]
    fn second_command_warns_and_unterminated_quote_fails() {
        assert_eq!(
            split("^\"a^\" &\ncurl ^\"b^\"").expect("words").omissions,
            [TRAILING_INPUT_WARNING]
        );
        assert_eq!(split("^\"a").err(), Some(CurlError::Quote));
    }
}
