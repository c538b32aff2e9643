//! Finds secrets in XML, HTML and multipart forms.

use super::names;
use std::ops::Range;

/// Maximum length of an element's namespace prefix.
const PREFIX: usize = 64;

/// If `name` is in an opening tag, such as `<password>`, returns the range of the element's
/// content.
pub(super) fn element(text: &str, name: &Range<usize>) -> Option<Range<usize>> {
    let before = &text[..name.start];
    let is_name = |c: char| c.is_ascii_alphanumeric() || "_-.:".contains(c);
    let prefix = before.len() - before.trim_end_matches(is_name).len();
    if prefix > PREFIX || !before[..before.len() - prefix].ends_with('<') {
        return None;
    }

    let open = name.end + text[name.end..].find('>')?;
    if text[name.end..open].ends_with('/') || text[name.end..open].contains('<') {
        return None;
    }
    let (tag, content) = (&text[name.start - prefix..name.end], &text[open + 1..]);
    let close = content.find(&format!("</{tag}")).unwrap_or(content.len());
    Some(open + 1..open + 1 + close)
}

/// If `word` is an attribute that declares a sensitive name, such as `name="password"`, returns the
/// range of the associated value.
pub(super) fn named(text: &str, word: &Range<usize>) -> Option<Range<usize>> {
    let is_name =
        |list: &[&str]| list.iter().any(|one| text[word.clone()].eq_ignore_ascii_case(one));
    if !is_name(&["name", "key", "field", "id"]) {
        return None;
    }

    let after = &text[word.end..];
    let given = after.trim_start_matches(['=', '"', '\'', '>', ' ']);
    let end = given.find(['"', '\'', '<', '>', ' ', '\r', '\n', ';', '/']).unwrap_or(given.len());
    if given.len() == after.len() || !names::is_secret(&given[..end]) {
        return None;
    }

    let from = text.len() - given.len() + end;
    let before = &text[..word.start];
    let line = before.rfind('\n').map_or(0, |at| at + 1);
    if before[line..].contains("form-data") {
        return part(text, from);
    }
    let is_tag = before.rfind(['<', '>']).is_some_and(|at| before[at..].starts_with('<'));
    if is_tag { value(text, from) } else { None }
}

/// Returns the range of a multipart part's content. `from` is an offset in the part's last header
/// line.
fn part(text: &str, from: usize) -> Option<Range<usize>> {
    let head = &text[from..];
    let blank =
        ["\r\n\r\n", "\n\n"].into_iter().filter_map(|end| Some(head.find(end)? + end.len()));
    let start = from + blank.min()?;
    let content = &text[start..];
    let end = content.find("\n--").unwrap_or(content.len());
    Some(start..start + content[..end].trim_end_matches('\r').len())
}

/// Returns the range of the value after offset `from`. This is a `value` or `content` attribute, a
/// `<value>` element, or else the element's own text.
fn value(text: &str, from: usize) -> Option<Range<usize>> {
    let tag_end = from + text[from..].find('>')?;
    let tag = &text[from..tag_end];
    let lower = tag.to_ascii_lowercase();
    let end_of = |name: &&str| Some(lower.find(name)? + name.len());
    if let Some(end) = ["value", "content="].iter().find_map(end_of) {
        let given = tag[end..].trim_start_matches(['=', ' ']);
        let quote = given.chars().next().filter(|c| "\"'".contains(*c))?;
        let start = tag_end - given.len() + 1;
        return Some(start..start + given[1..].find(quote)?);
    }

    let content = &text[tag_end + 1..];
    // Handle sibling elements: `<name>password</name><value>…</value>`.
    if let Some(value) = content.trim_start().strip_prefix("<value>") {
        let start = text.len() - value.len();
        return Some(start..start + value.find("</value>").unwrap_or(value.len()));
    }
    Some(tag_end + 1..tag_end + 1 + content.find('<').unwrap_or(content.len()))
}

#[cfg(test)]
mod tests {
    use crate::redaction::fields::span::redacted;
    use crate::redaction::fields::text;

    #[test]
    fn elements_attributes_and_parts() {
        for (text, expected) in [
            (
                "<a><Password x='1'>p&amp;w</Password><b>1</b></a>",
                "<a><Password x='1'>#</Password><b>1</b></a>",
            ),
            ("<s:token>a</s:token><b>1</b>", "<s:token>#</s:token><b>1</b>"),
            ("<login user=\"u\" apikey = 'k'/>", "<login user=\"u\" apikey = '#'/>"),
            (
                "<param name=\"password\">a</param><b>1</b>",
                "<param name=\"password\">#</param><b>1</b>",
            ),
            (
                "<add key=\"ApiKey\" value=\"a\"/><b>1</b>",
                "<add key=\"ApiKey\" value=\"#\"/><b>1</b>",
            ),
            ("<name>password</name><value>a</value>", "<name>password</name><value>#</value>"),
            ("<name>user</name><value>a</value>", "<name>user</name><value>a</value>"),
            (
                "--b\r\nContent-Disposition: form-data; name=\"password\"\r\n\r\na\r\nb\r\n--b--",
                "--b\r\nContent-Disposition: form-data; name=\"password\"\r\n\r\n#\r\n--b--",
            ),
            (
                "--b\nX: form-data; name=token\n\na\n--b--",
                "--b\nX: form-data; name=token\n\n#\n--b--",
            ),
        ] {
            let shown = redacted(text, &text::spans(text, 0, false)).replace("__redacted__", "#");
            assert_eq!(shown, expected);
        }
    }
}
