//! Describes a page or challenge that a firewall or proxy returned in place of an API response.

use hyperverge_platform::text::decode_lossy;
use reqwest::StatusCode;
use reqwest::header::{CONTENT_SECURITY_POLICY, HeaderMap};

/// Maximum number of characters of the page's title to include in an error message.
const MAX_TITLE_CHARS: usize = 100;
const ADVICE: &str = "Check the URL, and any firewall or proxy in front of the server";

/// Explains a successful response that didn't come from the control plane.
///
/// Reports and status pages are HTML too, so they are recognised by the control plane's headers.
/// Either header is enough, because a proxy may remove or replace the other.
pub(super) fn describe_interception(
    status: StatusCode,
    headers: &HeaderMap,
    body: &[u8],
) -> Option<String> {
    let mut policies = headers.get_all(CONTENT_SECURITY_POLICY).iter();
    if headers.contains_key("x-request-id")
        || policies.any(|policy| policy.as_bytes().starts_with(b"default-src 'none'"))
    {
        return None;
    }
    if body.is_empty() && status != StatusCode::NO_CONTENT {
        return Some(format!("HTTP {status} without a body. {ADVICE}"));
    }
    describe(body)
}

/// Explains the response without its markup, or returns `None` if `body` isn't HTML.
pub(crate) fn describe(body: &[u8]) -> Option<String> {
    let text = decode_lossy(body);
    if !text.trim_start().starts_with('<') {
        return None;
    }

    let title = ["<title", "<h1"].into_iter().find_map(|tag| element_text(&text, tag));
    let title = title.map(|title| format!(" (\"{title:.MAX_TITLE_CHARS$}\")")).unwrap_or_default();
    Some(format!("an HTML page{title} instead of an API response. {ADVICE}"))
}

/// Returns the text that follows the first `opening_tag`, on one line.
fn element_text(html: &str, opening_tag: &str) -> Option<String> {
    let start = html.to_ascii_lowercase().find(opening_tag)?;
    let (_, content) = html[start..].split_once('>')?;
    let words: Vec<_> = content.split('<').next()?.split_whitespace().collect();
    (!words.is_empty()).then(|| words.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_is_described_by_its_title_or_heading() {
        for (page, expected) in [
            ("\n<!DOCTYPE html><TITLE id=a>Just a\n moment</TITLE>", "page (\"Just a moment\") in"),
            ("<title></title><h1>Blocked</h1>", "page (\"Blocked\") instead"),
            ("<html><title", "page instead"),
        ] {
            assert!(describe(page.as_bytes()).unwrap().contains(expected), "{page}");
        }
        assert_eq!(describe(b"no healthy upstream"), None);
    }
}
