//! Finds secrets in XML, HTML and multipart forms.

use super::names;
use std::ops::Range;

/// Maximum length of an element's namespace prefix.
const MAX_PREFIX_BYTES: usize = 64;

/// If `name` is in an opening tag, such as `<password>`, returns the range of the element's
/// content.
pub(super) fn element_content(text: &str, name: &Range<usize>) -> Option<Range<usize>> {
    let preceding_text = &text[..name.start];
    let is_name_char = |c: char| c.is_ascii_alphanumeric() || "_-.:".contains(c);
    let prefix_len = preceding_text.len() - preceding_text.trim_end_matches(is_name_char).len();
    if prefix_len > MAX_PREFIX_BYTES
        || !preceding_text[..preceding_text.len() - prefix_len].ends_with('<')
    {
        return None;
    }

    let tag_end = name.end + text[name.end..].find('>')?;
    if text[name.end..tag_end].ends_with('/') || text[name.end..tag_end].contains('<') {
        return None;
    }
    let tag = &text[name.start - prefix_len..name.end];
    let content = &text[tag_end + 1..];
    let content_len = content.find(&format!("</{tag}")).unwrap_or(content.len());
    Some(tag_end + 1..tag_end + 1 + content_len)
}

/// If `word` is an attribute that declares a sensitive name, such as `name="password"`, returns the
/// range of the associated value.
pub(super) fn named_value(text: &str, word: &Range<usize>) -> Option<Range<usize>> {
    let word_is_one_of = |list: &[&str]| {
        list.iter().any(|candidate| text[word.clone()].eq_ignore_ascii_case(candidate))
    };
    if !word_is_one_of(&["name", "key", "field", "id"]) {
        return None;
    }

    let following_text = &text[word.end..];
    let declared_name = following_text.trim_start_matches(['=', '"', '\'', '>', ' ']);
    let end = declared_name
        .find(['"', '\'', '<', '>', ' ', '\r', '\n', ';', '/'])
        .unwrap_or(declared_name.len());
    if declared_name.len() == following_text.len() || !names::is_secret(&declared_name[..end]) {
        return None;
    }

    let name_end = text.len() - declared_name.len() + end;
    let preceding_text = &text[..word.start];
    let line_start = preceding_text.rfind('\n').map_or(0, |index| index + 1);
    if preceding_text[line_start..].contains("form-data") {
        return multipart_content(text, name_end);
    }
    let is_inside_tag = preceding_text
        .rfind(['<', '>'])
        .is_some_and(|index| preceding_text[index..].starts_with('<'));
    if is_inside_tag { tag_value(text, name_end) } else { None }
}

/// Returns the range of a multipart part's content. `header_offset` is a position in the part's
/// last header line.
fn multipart_content(text: &str, header_offset: usize) -> Option<Range<usize>> {
    let head = &text[header_offset..];
    let header_ends = ["\r\n\r\n", "\n\n"]
        .into_iter()
        .filter_map(|separator| Some(head.find(separator)? + separator.len()));
    let start = header_offset + header_ends.min()?;
    let content = &text[start..];
    let end = content.find("\n--").unwrap_or(content.len());
    Some(start..start + content[..end].trim_end_matches('\r').len())
}

/// Returns the range of the value after offset `name_end`. This is a `value` or `content`
/// attribute, a `<value>` element, or else the element's own text.
fn tag_value(text: &str, name_end: usize) -> Option<Range<usize>> {
    let tag_end = name_end + text[name_end..].find('>')?;
    let tag = &text[name_end..tag_end];
    let lowercase_tag = tag.to_ascii_lowercase();
    let find_attribute_end = |name: &&str| Some(lowercase_tag.find(name)? + name.len());
    if let Some(end) = ["value", "content="].iter().find_map(find_attribute_end) {
        let quoted_value = tag[end..].trim_start_matches(['=', ' ']);
        let quote = quoted_value.chars().next().filter(|c| "\"'".contains(*c))?;
        let start = tag_end - quoted_value.len() + 1;
        return Some(start..start + quoted_value[1..].find(quote)?);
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
    use crate::redaction::fields::span::redact_spans;
    use crate::redaction::fields::text;

    #[test]
    fn secrets_in_xml_and_multipart_bodies_are_redacted() {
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
            let output =
                redact_spans(text, &text::spans(text, 0, false)).replace("__redacted__", "#");
            assert_eq!(output, expected);
        }
    }
}
