//! Renders the Markdown subset used in posts: emphasis, code, lists, quotes and links.
//!
//! HTML is shown as text and images become links, so a post can't run scripts or load external
//! resources.

use super::appearance::safe_link_url;
use linkify::LinkFinder;
use pulldown_cmark::{Event, LinkType, Parser, Tag, TagEnd, TextMergeStream};

/// Maximum total length of the link URLs in one text. Reference-style links could otherwise repeat
/// a long URL many times.
const MAX_TOTAL_LINK_BYTES: usize = 16 * 1024;

/// Renders Markdown as HTML for the page, the feed and emails.
pub fn to_html(text: &str) -> String {
    let mut html = String::new();
    pulldown_cmark::html::push_html(&mut html, sanitised_events(text).into_iter());
    // Open links in the top-level window, because most sites won't load inside an embedded page's
    // frame.
    html.replace("<a href=", "<a target=\"_top\" href=")
}

/// Renders Markdown as plain text for emails, with each link's URL after its label.
pub fn to_plain_text(text: &str) -> String {
    let mut output = String::new();
    let mut open_link = None;
    let mut list_counters = Vec::new();
    for event in sanitised_events(text) {
        match event {
            Event::Text(text) | Event::Code(text) => output.push_str(&text),
            Event::Start(Tag::Link { dest_url, .. }) => open_link = Some((output.len(), dest_url)),
            Event::End(TagEnd::Link) => {
                let labelled_link = open_link.take().filter(|(label_start, url)| {
                    safe_link_url(&output[*label_start..]).as_deref() != Some(&**url)
                });
                output.extend(labelled_link.map(|(_, url)| format!(" ({url})")));
            }
            Event::Start(Tag::List(first_number)) => list_counters.push(first_number),
            Event::Start(Tag::Item) => {
                if !output.is_empty() && !output.ends_with('\n') {
                    output.push('\n');
                }
                match list_counters.last_mut() {
                    Some(Some(number)) => {
                        output.push_str(&format!("{number}. "));
                        *number += 1;
                    }
                    _ => output.push_str("- "),
                }
            }
            Event::End(TagEnd::List(_)) => {
                list_counters.pop();
                output.push_str("\n\n");
            }
            Event::End(TagEnd::Paragraph) => output.push_str("\n\n"),
            Event::HardBreak | Event::End(TagEnd::CodeBlock) => output.push('\n'),
            _ => {}
        }
    }
    output.trim_end().to_owned()
}

/// Parses `text`, replacing any elements that posts may not contain.
fn sanitised_events(text: &str) -> Vec<Event<'_>> {
    let mut events = Vec::new();
    let mut in_code_block = false;
    let mut link_bytes = 0;
    // Stack of open links. `None` marks a link that is rendered as plain text.
    let mut open_links: Vec<Option<String>> = Vec::new();
    for event in TextMergeStream::new(Parser::new(text)) {
        match event {
            Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                link_bytes += dest_url.len();
                let url = safe_link_url(&dest_url)
                    .filter(|_| open_links.is_empty() && link_bytes <= MAX_TOTAL_LINK_BYTES);
                events.extend(url.clone().map(link_start));
                open_links.push(url);
            }
            Event::End(TagEnd::Link | TagEnd::Image) => {
                let Some(url) = open_links.pop().flatten() else { continue };
                if matches!(events.last(), Some(Event::Start(Tag::Link { .. }))) {
                    events.push(Event::Text(url.into()));
                }
                events.push(Event::End(TagEnd::Link));
            }
            // Render headings as bold paragraphs, so that they don't disrupt the page's heading
            // structure.
            Event::Start(Tag::Heading { .. }) => {
                events.extend([Tag::Paragraph, Tag::Strong].map(Event::Start))
            }
            Event::End(TagEnd::Heading(_)) => {
                events.extend([TagEnd::Strong, TagEnd::Paragraph].map(Event::End))
            }
            Event::Start(Tag::HtmlBlock) => events.push(Event::Start(Tag::Paragraph)),
            Event::End(TagEnd::HtmlBlock) => events.push(Event::End(TagEnd::Paragraph)),
            Event::Html(text) | Event::InlineHtml(text) => events.push(Event::Text(text)),
            Event::SoftBreak => events.push(Event::HardBreak),
            Event::Text(text) if open_links.is_empty() && !in_code_block => {
                push_autolinked_text(&text, &mut events)
            }
            Event::Start(Tag::CodeBlock(_)) | Event::End(TagEnd::CodeBlock) => {
                in_code_block = !in_code_block;
                events.push(event);
            }
            other => events.push(other),
        }
    }
    events
}

fn push_autolinked_text(text: &str, events: &mut Vec<Event<'_>>) {
    for span in LinkFinder::new().spans(text) {
        let label = Event::Text(span.as_str().to_owned().into());
        match span.kind().and_then(|_| safe_link_url(span.as_str())) {
            Some(url) => events.extend([link_start(url), label, Event::End(TagEnd::Link)]),
            None => events.push(label),
        }
    }
}

fn link_start<'a>(url: String) -> Event<'a> {
    Event::Start(Tag::Link {
        link_type: LinkType::Inline,
        dest_url: url.into(),
        title: "".into(),
        id: "".into(),
    })
}
