//! Splits a command into words using bash's quoting rules, without expanding variables or running
//! commands. Also accepts PowerShell's line continuations, and a word processor's curly quotes.

use super::shell::{SplitCommand, TRAILING_INPUT_WARNING};
use super::{CurlError, record_omission};
use std::str::Chars;

const VARIABLE_WARNING: &str =
    "shell variables and command substitutions (copied literally, without expansion)";
const INVALID_UTF8_WARNING: &str = "invalid UTF-8 bytes (converted to Latin-1 characters)";

struct Lexer<'a> {
    chars: Chars<'a>,
    /// The current word, or `None` between words. Stored as bytes because `$'…'` can encode one
    /// character as several byte escapes.
    word: Option<Vec<u8>>,
    output: SplitCommand,
}

pub(super) fn split(command: &str) -> Result<SplitCommand, CurlError> {
    let mut lexer = Lexer { chars: command.chars(), word: None, output: SplitCommand::default() };
    while let Some(c) = lexer.chars.next() {
        match c {
            '\'' => lexer.read_single_quoted()?,
            '"' => lexer.read_double_quoted()?,
            '$' if lexer.consume_prefix("'") => lexer.read_ansi_c_quoted()?,
            '‘' => lexer.read_curly_quoted('’')?,
            '“' => lexer.read_curly_quoted('”')?,
            '\\' => lexer.read_escape(),
            '`' if lexer.word.is_none()
                && lexer.chars.as_str().starts_with(char::is_whitespace) => {}
            '#' if lexer.word.is_none() => drop(lexer.chars.find(|c| *c == '\n')),
            ';' | '&' | '|' | '<' | '>' => break,
            // A newline only ends the command if another `curl` follows, because trailing
            // backslashes are often lost when pasting.
            '\n' if lexer.chars.as_str().trim_start().starts_with("curl ") => break,
            _ if c.is_whitespace() => lexer.end_word(),
            _ => lexer.push_checking_expansion(c),
        }
    }

    lexer.end_word();
    if !lexer.chars.as_str().trim().is_empty() {
        record_omission(&mut lexer.output.omissions, TRAILING_INPUT_WARNING);
    }
    Ok(lexer.output)
}

impl Lexer<'_> {
    fn consume_prefix(&mut self, prefix: &str) -> bool {
        let Some(rest) = self.chars.as_str().strip_prefix(prefix) else { return false };
        self.chars = rest.chars();
        true
    }

    fn push(&mut self, c: char) {
        self.word.get_or_insert_default().extend(c.encode_utf8(&mut [0; 4]).as_bytes());
    }

    /// Appends `c` to the current word, recording a warning if bash would start an expansion there.
    fn push_checking_expansion(&mut self, c: char) {
        let starts_expansion = |c: char| c.is_ascii_alphabetic() || "_{(".contains(c);
        if c == '`' || (c == '$' && self.chars.as_str().starts_with(starts_expansion)) {
            record_omission(&mut self.output.omissions, VARIABLE_WARNING);
        }
        self.push(c);
    }

    fn end_word(&mut self) {
        let Some(bytes) = self.word.take() else { return };
        let mut word = String::new();
        for chunk in bytes.utf8_chunks() {
            word.push_str(chunk.valid());
            // Decode invalid UTF-8 as Latin-1, because Firefox writes `ä` as `\xe4`.
            word.extend(chunk.invalid().iter().copied().map(char::from));
        }
        if word.len() != bytes.len() {
            record_omission(&mut self.output.omissions, INVALID_UTF8_WARNING);
        }
        self.output.words.push(word);
    }

    /// Reads the escaped character or line continuation after an unquoted backslash.
    fn read_escape(&mut self) {
        let rest = self.chars.as_str().trim_start_matches([' ', '\t', '\r']);
        // Also accept a backslash and a space between words as a continuation, because single-line
        // input fields replace newlines with spaces.
        if rest.starts_with('\n') || (self.word.is_none() && rest != self.chars.as_str()) {
            self.chars = rest.strip_prefix('\n').unwrap_or(rest).chars();
        } else if let Some(c) = self.chars.next() {
            self.push(c);
        }
    }

    fn read_single_quoted(&mut self) -> Result<(), CurlError> {
        let (text, rest) = self.chars.as_str().split_once('\'').ok_or(CurlError::Quote)?;
        self.word.get_or_insert_default().extend(text.as_bytes());
        self.chars = rest.chars();
        Ok(())
    }

    /// Reads up to the `closing` quote, which doubles as an apostrophe inside a word.
    fn read_curly_quoted(&mut self, closing: char) -> Result<(), CurlError> {
        self.word.get_or_insert_default();
        loop {
            match self.chars.next().ok_or(CurlError::Quote)? {
                c if c == closing && !self.chars.as_str().starts_with(char::is_alphanumeric) => {
                    return Ok(());
                }
                '‘' | '’' => self.push('\''),
                '“' | '”' => self.push('"'),
                c => self.push(c),
            }
        }
    }

    fn read_double_quoted(&mut self) -> Result<(), CurlError> {
        self.word.get_or_insert_default();
        loop {
            match self.chars.next().ok_or(CurlError::Quote)? {
                '"' => return Ok(()),
                '\\' if self.consume_prefix("\n") || self.consume_prefix("\r\n") => {}
                '\\' if self.chars.as_str().starts_with(['$', '`', '"', '\\']) => {
                    self.read_escape()
                }
                c => self.push_checking_expansion(c),
            }
        }
    }

    fn read_ansi_c_quoted(&mut self) -> Result<(), CurlError> {
        self.word.get_or_insert_default();
        loop {
            match self.chars.next().ok_or(CurlError::Quote)? {
                '\'' => return Ok(()),
                '\\' => self.read_ansi_c_escape(),
                c => self.push(c),
            }
        }
    }

    fn read_ansi_c_escape(&mut self) {
        if let Some(code) = self.read_number("x", 16, 2).or_else(|| self.read_number("", 8, 3)) {
            return self.word.get_or_insert_default().push(code as u8);
        }
        if let Some(mut code) =
            self.read_number("u", 16, 4).or_else(|| self.read_number("U", 16, 8))
        {
            // Browsers encode emoji as UTF-16 surrogate pairs.
            if (0xd800..0xdc00).contains(&code)
                && let Some(low_surrogate) = self.read_number("\\u", 16, 4)
            {
                code = 0x10000 + ((code & 0x3ff) << 10) + (low_surrogate & 0x3ff);
            }
            return self.push(char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER));
        }

        let unescaped = match self.chars.clone().next() {
            Some('n') => '\n',
            Some('r') => '\r',
            Some('t') => '\t',
            Some('a') => '\x07',
            Some('b') => '\x08',
            Some('v') => '\x0b',
            Some('f') => '\x0c',
            Some('e' | 'E') => '\x1b',
            Some(c @ ('\\' | '\'' | '"' | '?')) => c,
            _ => return self.push('\\'),
        };
        self.chars.next();
        self.push(unescaped);
    }

    /// Reads `prefix` followed by up to `max_digits` digits. Consumes nothing if the input doesn't
    /// match.
    fn read_number(&mut self, prefix: &str, radix: u32, max_digits: usize) -> Option<u32> {
        let rest = self.chars.as_str().strip_prefix(prefix)?;
        let length = rest.chars().take(max_digits).take_while(|c| c.is_digit(radix)).count();
        let number = u32::from_str_radix(&rest[..length], radix).ok()?;
        self.chars = rest[length..].chars();
        Some(number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_quotes_and_escapes_like_bash() {
        for (command, words) in [
            (r#"a 'b "c' "d 'e" f\ g ''"#, &["a", "b \"c", "d 'e", "f g", ""][..]),
            (r#"'it'\''s' "\$1 \" \\ \n""#, &["it's", r#"$1 " \ \n"#]),
            ("a \\\n  b \\\r\n c\\\nd \\  e # note\n f", &["a", "b", "cd", "e", "f"]),
            (r"$'a\r\n\'\\\041\u0021\x21\q'", &["a\r\n'\\!!!\\q"]),
            ("‘{“a”:“it’s”}’ “b c” '‘d’' `\r\n e", &[r#"{"a":"it's"}"#, "b c", "‘d’", "e"]),
            (r"$'\xc3\xa4 \ud83e\uddc0 \U0001F9C0'", &["ä 🧀 🧀"]),
        ] {
            let parsed = split(command).expect(command);
            assert_eq!(parsed.words, words, "{command}");
            assert!(parsed.omissions.is_empty(), "{command}");
        }
    }

    #[test]
    fn unsupported_shell_features_produce_warnings() {
        for (command, word, warning) in [
            (r#""$(cat key) $KEY""#, "$(cat key) $KEY", VARIABLE_WARNING),
            (r"$'K\xe4se'", "Käse", INVALID_UTF8_WARNING),
            ("a | jq .", "a", TRAILING_INPUT_WARNING),
            ("a ;\ncurl b", "a", TRAILING_INPUT_WARNING),
            ("a\ncurl b", "a", TRAILING_INPUT_WARNING),
        ] {
            let parsed = split(command).expect(command);
            assert_eq!(parsed.words, [word]);
            assert_eq!(parsed.omissions, [warning]);
        }
    }

    #[test]
    fn unterminated_quote_is_rejected() {
        for command in ["'a", "\"a", "$'a", r"$'a\'", "\"a\\"] {
            assert_eq!(split(command).err(), Some(CurlError::Quote), "{command}");
        }
    }
}
