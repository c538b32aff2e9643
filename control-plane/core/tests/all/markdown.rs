//! Tests Markdown rendering for status page posts.

use hyperverge_control_core::status_page::markdown::{to_html, to_plain_text};
use proptest::prelude::*;

const MARKUP_FRAGMENTS: [&str; 22] = [
    "<script>",
    "<img src=x onerror=a>",
    "<",
    ">",
    "\"",
    "[a](",
    "![a](",
    ")",
    "[r]",
    "\n\n[r]: ",
    "javascript:a",
    "java&#9;script:a",
    "JAVASCRIPT://a.b/%0Aa",
    "data:text/html,a",
    "https://a.example/",
    "**",
    "`",
    "\n",
    "\n\n",
    "# ",
    "- ",
    " ",
];

#[test]
fn rendering_preserves_line_breaks_lists_and_links() {
    let text = "**Cards** fail.\nSee [help](example.com/help) or https://a.example/x_y_z.\n\n1. Wait\n2. Retry";
    assert_eq!(
        to_plain_text(text),
        "Cards fail.\nSee help (https://example.com/help) or https://a.example/x_y_z.\n\n1. Wait\n2. Retry"
    );
    for expected in [
        "<strong>Cards</strong> fail.<br />",
        r#"href="https://example.com/help">help</a>"#,
        r#"href="https://a.example/x_y_z">"#,
        "<li>Retry</li>",
    ] {
        assert!(to_html(text).contains(expected), "{expected}: {}", to_html(text));
    }
}

proptest! {
    #[test]
    fn html_contains_only_allowed_tags(pieces in prop::collection::vec(prop::sample::select(&MARKUP_FRAGMENTS[..]), 0..24)) {
        let html = to_html(&pieces.concat());
        for rest in html.split('<').skip(1) {
            let tag = rest.split('>').next().unwrap_or_default().trim_matches(['/', ' ']);
            let is_allowed_tag = "a p br hr em strong code pre ul li blockquote".split(' ').any(|name| name == tag);
            let value = tag.strip_prefix(r#"a target="_top" href="https://"#).or(tag.strip_prefix(r#"code class=""#));
            prop_assert!(is_allowed_tag || value.is_some_and(|value| value.matches('"').count() == 1), "{html}");
        }
    }
}
