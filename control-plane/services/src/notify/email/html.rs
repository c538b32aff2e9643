//! The HTML form of a mail: one narrow column with inline styles, and nothing to download.

use hyperverge_control_core::notification::{Outgoing, colour, links};
use hyperverge_control_core::status_page::markdown;
use maud::{DOCTYPE, Markup, PreEscaped, html};

const BODY: &str =
    "margin:0;padding:16px;font:15px/1.5 -apple-system,'Segoe UI',Helvetica,Arial,sans-serif";
const BUTTON: &str = "display:inline-block;margin:4px 8px 4px 0;padding:8px 14px;border:1px solid #888;\
                      border-radius:4px;text-decoration:none";
const LABEL: &str = "padding:2px 16px 2px 0;color:#777;font-weight:normal;white-space:nowrap";

/// The message as a page. `why_you`: why the reader gets it.
pub(super) fn html(outgoing: &Outgoing, why_you: &str) -> String {
    let words = &outgoing.message;
    let subscription = outgoing.subscription.as_ref();
    let edge = subscription.and_then(|one| one.colour.clone());
    let edge = edge.unwrap_or_else(|| format!("#{:06x}", colour(outgoing)));
    let column = format!("max-width:600px;padding-left:16px;border-left:4px solid {edge}");
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width";
            }
            body style=(BODY) {
                div style=(column) {
                    p style="margin-top:0;font-size:18px" { strong { (lines(&words.lead)) } }
                    @if let Some(text) = subscription.and_then(|one| one.markdown.as_deref()) {
                        (PreEscaped(markdown::html(text)))
                    } @else {
                        @for note in &words.notes { p { (lines(note)) } }
                    }
                    table role="presentation" style="border-collapse:collapse" {
                        @for fact in &words.facts {
                            tr {
                                th align="left" valign="top" style=(LABEL) { (fact.label) }
                                td style="padding:2px 0;overflow-wrap:anywhere" { (fact.text) }
                            }
                        }
                    }
                    (list("Affected", &words.members))
                    (list("Seen from each region", &words.regions))
                    p { @for (label, url) in links(outgoing) { a href=(url) style=(BUTTON) { (label) } " " } }
                }
                p style="max-width:600px;color:#777;font-size:12px" { (why_you) }
            }
        }
    };
    page.into_string()
}

fn lines(text: &str) -> Markup {
    html! { @for (index, line) in text.lines().enumerate() { @if index > 0 { br; } (line) } }
}

fn list(title: &str, items: &[String]) -> Markup {
    html! {
        @if !items.is_empty() {
            p style="margin-bottom:0;color:#777" { (title) }
            ul style="margin-top:4px;padding-left:20px" { @for item in items { li { (item) } } }
        }
    }
}
