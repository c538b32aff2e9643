//! Repairs YAML and JSON that was copied from a web page, a chat or a word processor.
//!
//! YAML treats a no-break space as a letter, so it silently becomes part of a key, or joins a key
//! to its value.

use std::borrow::Cow;

const NO_BREAK_SPACES: [char; 3] = ['\u{a0}', '\u{2007}', '\u{202f}'];

/// Replaces the no-break spaces in indentation and around keys and values. Those inside values are
/// preserved.
pub fn normalise_spaces(document: &str) -> Cow<'_, str> {
    if !document.contains(NO_BREAK_SPACES) {
        return document.into();
    }

    let mut output = String::with_capacity(document.len());
    // Lines that are indented beyond this column continue a string.
    let mut string_column = None;
    for line in document.split_inclusive('\n') {
        let continues_string = |indent: usize| string_column.is_some_and(|column| indent > column);
        let indent = line.chars().take_while(|c| is_space(*c)).count();
        if continues_string(line.len() - line.trim_start_matches(' ').len()) {
            output.push_str(line);
        } else if continues_string(indent) || line.trim().is_empty() {
            output.extend([&*" ".repeat(indent), line.trim_start_matches(is_space)]);
        } else {
            string_column = push_entry(line, &mut output);
        }
    }
    output.into()
}

fn is_space(c: char) -> bool {
    c == ' ' || NO_BREAK_SPACES.contains(&c)
}

/// Appends a line that starts a field or list item. Returns its column if the value is a scalar.
fn push_entry(line: &str, output: &mut String) -> Option<usize> {
    let column_of = |rest: &str| line[..line.len() - rest.len()].chars().count();
    let mut column = None;
    let mut value = line.trim_start_matches(is_space);
    while let Some(item) = value.strip_prefix('-').filter(|item| item.starts_with(is_space)) {
        column = Some(column_of(value));
        value = item.trim_start_matches(is_space);
    }
    if let Some(rest) = strip_key(value) {
        column = Some(column_of(value));
        value = rest;
    }
    let prefix = &line[..line.len() - value.len()];
    output.push_str(&prefix.replace(NO_BREAK_SPACES, " "));

    if value.starts_with(['{', '[', '"', '\'']) {
        push_inline(value, output);
    } else {
        let (text, rest) = value.split_at(plain_value_len(value, prefix));
        output.extend([text, &rest.replace(NO_BREAK_SPACES, " ")]);
    }
    let first_word = value.split_whitespace().find(|word| !word.starts_with(['&', '!']))?;
    if first_word.starts_with(['{', '[', '#']) { None } else { column }
}

/// Returns the length of an unquoted value, without its trailing spaces and comment.
fn plain_value_len(value: &str, prefix: &str) -> usize {
    // In `title: Shop #2`, a no-break space is deliberate unless one also follows the key.
    let is_separator = |c: char| c == ' ' || (is_space(c) && prefix.ends_with(c));
    let mut candidates = value.match_indices('#').map(|(index, _)| &value[..index]);
    candidates.find(|text| text.ends_with(is_separator)).unwrap_or(value).trim_end().len()
}

/// Returns the text after `key: `.
fn strip_key(entry: &str) -> Option<&str> {
    let after_key = match entry.chars().next()? {
        quote @ ('"' | '\'') => {
            entry[1..]
                .split_once(quote)
                .filter(|(key, _)| key.is_ascii() && !key.ends_with('\\'))?
                .1
        }
        '{' | '[' | '#' => return None,
        _ => entry.trim_start_matches(|c: char| c != ':' && !c.is_whitespace()),
    };
    let value = after_key.trim_start_matches(is_space).strip_prefix(':')?;
    value.starts_with(char::is_whitespace).then(|| value.trim_start_matches(is_space))
}

/// Appends a value such as `{ a: b }`, replacing the unquoted spaces next to its punctuation.
fn push_inline(text: &str, output: &mut String) {
    let mut quote = None;
    let mut is_escaped = false;
    let mut is_between_tokens = true;
    for (index, c) in text.char_indices() {
        let ends_token = || text[index + c.len_utf8()..].starts_with([':', ',', '}', ']']);
        let is_padding = quote.is_none() && is_space(c) && (is_between_tokens || ends_token());
        output.push(if is_padding { ' ' } else { c });
        match (quote, c) {
            _ if is_escaped => is_escaped = false,
            (Some('"'), '\\') => is_escaped = true,
            (Some(opening), _) if opening == c => quote = None,
            (None, '"' | '\'') if is_between_tokens => quote = Some(c),
            (None, _) if !c.is_whitespace() => is_between_tokens = "{[,:]}".contains(c),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_spaces_outside_values_are_replaced() {
        // Both `_` and `~` stand for a no-break space, but `~` must be preserved.
        for document in [
            "name:_shop\ntitle_: Prix~:~10\nhttp:_\r\n__method:_GET\n",
            "-_a:_1\n__b:_{_c:_d~e, f_: 'it''s:~g'_}\n",
            "a: b_\r\nc:_30s_#_d\ne: Shop~#2_ # f\n---_\n",
            "body: |\n  a:~b\n\n  ~c\nnext:_1\n",
            "-_body:_>\n____a:~b\n__next:_1\n",
            "a: \"b\n  c:~d\"\ne: f\n  g:~h\n",
            "{\n__\"a\":_\"b\\\":~c\",_\n__\"d~e\":_[1,_2]\n}",
        ] {
            let expected = document.replace('_', " ").replace('~', "\u{a0}");
            assert_eq!(normalise_spaces(&document.replace(['_', '~'], "\u{a0}")), expected);
        }
    }
}
