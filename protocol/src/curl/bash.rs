//! Splits a command into words using bash's quoting rules, without expanding variables or running
//! commands.

use super::shell::{REST, Words};
use super::{CurlRule, report};
use std::str::Chars;

const VARIABLE: &str = "the value of a shell variable or command: the monitor has its plain text";
const BINARY: &str = "bytes that are not UTF-8: the monitor has them as Latin-1 characters";

struct Reader<'a> {
    chars: Chars<'a>,
    /// The current word, or `None` between words. Stored as bytes because `$'…'` can encode one
    /// character as several byte escapes.
    word: Option<Vec<u8>>,
    found: Words,
}

pub(super) fn split(command: &str) -> Result<Words, CurlRule> {
    let mut reader = Reader { chars: command.chars(), word: None, found: Words::default() };
    while let Some(c) = reader.chars.next() {
        match c {
            '\'' => reader.single_quoted()?,
            '"' => reader.double_quoted()?,
            '$' if reader.skip("'") => reader.dollar_quoted()?,
            '\\' => reader.escaped(),
            '#' if reader.word.is_none() => drop(reader.chars.find(|c| *c == '\n')),
            ';' | '&' | '|' | '<' | '>' => break,
            // A newline only ends the command if another `curl` follows, because trailing
            // backslashes are often lost when pasting.
            '\n' if reader.chars.as_str().trim_start().starts_with("curl ") => break,
            _ if c.is_whitespace() => reader.end_word(),
            _ => reader.push_expandable(c),
        }
    }

    reader.end_word();
    if !reader.chars.as_str().trim().is_empty() {
        report(&mut reader.found.left_out, REST);
    }
    Ok(reader.found)
}

impl Reader<'_> {
    fn skip(&mut self, text: &str) -> bool {
        let Some(rest) = self.chars.as_str().strip_prefix(text) else { return false };
        self.chars = rest.chars();
        true
    }

    fn push(&mut self, c: char) {
        self.word.get_or_insert_default().extend(c.encode_utf8(&mut [0; 4]).as_bytes());
    }

    /// Appends `c` to the current word, recording a warning if bash would start an expansion there.
    fn push_expandable(&mut self, c: char) {
        let begins_name = |c: char| c.is_ascii_alphabetic() || "_{(".contains(c);
        if c == '`' || (c == '$' && self.chars.as_str().starts_with(begins_name)) {
            report(&mut self.found.left_out, VARIABLE);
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
            report(&mut self.found.left_out, BINARY);
        }
        self.found.words.push(word);
    }

    /// Reads the escaped character or line continuation after an unquoted backslash.
    fn escaped(&mut self) {
        let rest = self.chars.as_str().trim_start_matches([' ', '\t', '\r']);
        // Also accept a backslash and a space between words as a continuation, because single-line
        // input fields replace newlines with spaces.
        if rest.starts_with('\n') || (self.word.is_none() && rest != self.chars.as_str()) {
            self.chars = rest.strip_prefix('\n').unwrap_or(rest).chars();
        } else if let Some(c) = self.chars.next() {
            self.push(c);
        }
    }

    fn single_quoted(&mut self) -> Result<(), CurlRule> {
        let (text, rest) = self.chars.as_str().split_once('\'').ok_or(CurlRule::Quote)?;
        self.word.get_or_insert_default().extend(text.as_bytes());
        self.chars = rest.chars();
        Ok(())
    }

    fn double_quoted(&mut self) -> Result<(), CurlRule> {
        self.word.get_or_insert_default();
        loop {
            match self.chars.next().ok_or(CurlRule::Quote)? {
                '"' => return Ok(()),
                '\\' if self.skip("\n") || self.skip("\r\n") => {}
                '\\' if self.chars.as_str().starts_with(['$', '`', '"', '\\']) => self.escaped(),
                c => self.push_expandable(c),
            }
        }
    }

    fn dollar_quoted(&mut self) -> Result<(), CurlRule> {
        self.word.get_or_insert_default();
        loop {
            match self.chars.next().ok_or(CurlRule::Quote)? {
                '\'' => return Ok(()),
                '\\' => self.dollar_escape(),
                c => self.push(c),
            }
        }
    }

    fn dollar_escape(&mut self) {
        if let Some(code) = self.number("x", 16, 2).or_else(|| self.number("", 8, 3)) {
            return self.word.get_or_insert_default().push(code as u8);
        }
        if let Some(mut code) = self.number("u", 16, 4).or_else(|| self.number("U", 16, 8)) {
            // Browsers encode emoji as UTF-16 surrogate pairs.
            if (0xd800..0xdc00).contains(&code)
                && let Some(low) = self.number("\\u", 16, 4)
            {
                code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
            }
            return self.push(char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER));
        }

        let meant = match self.chars.clone().next() {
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
        self.push(meant);
    }

    /// Reads `prefix` followed by up to `max_digits` digits. Consumes nothing if the input doesn't
    /// match.
    fn number(&mut self, prefix: &str, radix: u32, digits: usize) -> Option<u32> {
        let rest = self.chars.as_str().strip_prefix(prefix)?;
        let length = rest.chars().take(digits).take_while(|c| c.is_digit(radix)).count();
        let number = u32::from_str_radix(&rest[..length], radix).ok()?;
        self.chars = rest[length..].chars();
        Some(number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_escapes_give_the_words_of_bash() {
        for (command, words) in [
            (r#"a 'b "c' "d 'e" f\ g ''"#, &["a", "b \"c", "d 'e", "f g", ""][..]),
            (r#"'it'\''s' "\$1 \" \\ \n""#, &["it's", r#"$1 " \ \n"#]),
            ("a \\\n  b \\\r\n c\\\nd \\  e # note\n f", &["a", "b", "cd", "e", "f"]),
            (r"$'a\r\n\'\\\041\u0021\x21\q'", &["a\r\n'\\!!!\\q"]),
            (r"$'\xc3\xa4 \ud83e\uddc0 \U0001F9C0'", &["ä 🧀 🧀"]),
        ] {
            let found = split(command).expect(command);
            assert_eq!(found.words, words, "{command}");
            assert!(found.left_out.is_empty(), "{command}");
        }
    }

    #[test]
    fn variables_binary_bytes_and_further_commands_are_reported() {
        for (command, word, line) in [
            (r#""$(cat key) $KEY""#, "$(cat key) $KEY", VARIABLE),
            (r"$'K\xe4se'", "Käse", BINARY),
            ("a | jq .", "a", REST),
            ("a ;\ncurl b", "a", REST),
            ("a\ncurl b", "a", REST),
        ] {
            let found = split(command).expect(command);
            assert_eq!(found.words, [word]);
            assert_eq!(found.left_out, [line]);
        }
    }

    #[test]
    fn an_open_quote_is_refused() {
        for command in ["'a", "\"a", "$'a", r"$'a\'", "\"a\\"] {
            assert_eq!(split(command).err(), Some(CurlRule::Quote), "{command}");
        }
    }
}
