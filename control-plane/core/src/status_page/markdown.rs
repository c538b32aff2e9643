//! Renders the Markdown subset used in posts: emphasis, code, lists, quotes and links.
//!
//! HTML is shown as text and images become links, so a post can't run scripts or load external
//! resources.

use super::appearance::link_url;
use linkify::LinkFinder;
use pulldown_cmark::{Event, LinkType, Parser, Tag, TagEnd, TextMergeStream};

/// Maximum total length of the link URLs in one text. Reference-style links could otherwise repeat
/// a long URL many times.
const LINK_BYTES: usize = 16 * 1024;

/// Renders Markdown as HTML for the page, the feed and emails.
pub fn html(text: &str) -> String {
    let mut html = String::new();
    pulldown_cmark::html::push_html(&mut html, events(text).into_iter());
    // Open links in the top-level window, because most sites won't load inside an embedded page's
    // frame.
    html.replace("<a href=", "<a target=\"_top\" href=")
}

/// Renders Markdown as plain text for emails, with each link's URL after its label.
pub fn plain(text: &str) -> String {
    let (mut plain, mut link, mut lists) = (String::new(), None, Vec::new());
    for event in events(text) {
        match event {
            Event::Text(text) | Event::Code(text) => plain.push_str(&text),
            Event::Start(Tag::Link { dest_url, .. }) => link = Some((plain.len(), dest_url)),
            Event::End(TagEnd::Link) => {
                let hidden = link
                    .take()
                    .filter(|(at, url)| link_url(&plain[*at..]).as_deref() != Some(&**url));
                plain.extend(hidden.map(|(_, url)| format!(" ({url})")));
            }
            Event::Start(Tag::List(first)) => lists.push(first),
            Event::Start(Tag::Item) => {
                if !plain.is_empty() && !plain.ends_with('\n') {
                    plain.push('\n');
                }
                match lists.last_mut() {
                    Some(Some(number)) => {
                        plain.push_str(&format!("{number}. "));
                        *number += 1;
                    }
                    _ => plain.push_str("- "),
                }
            }
            Event::End(TagEnd::List(_)) => {
                lists.pop();
                plain.push_str("\n\n");
            }
            Event::End(TagEnd::Paragraph) => plain.push_str("\n\n"),
            Event::HardBreak | Event::End(TagEnd::CodeBlock) => plain.push('\n'),
            _ => {}
        }
    }
    plain.trim_end().to_owned()
}

/// Parses `text`, replacing any elements that posts may not contain.
fn events(text: &str) -> Vec<Event<'_>> {
    let (mut events, mut is_code, mut link_bytes) = (Vec::new(), false, 0);
    // Stack of open links. `None` marks a link that is rendered as plain text.
    let mut links: Vec<Option<String>> = Vec::new();
    for event in TextMergeStream::new(Parser::new(text)) {
        match event {
            Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                link_bytes += dest_url.len();
                let url =
                    link_url(&dest_url).filter(|_| links.is_empty() && link_bytes <= LINK_BYTES);
                events.extend(url.clone().map(link));
                links.push(url);
            }
            Event::End(TagEnd::Link | TagEnd::Image) => {
                let Some(url) = links.pop().flatten() else { continue };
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
            Event::Text(text) if links.is_empty() && !is_code => add_with_links(&text, &mut events),
            Event::Start(Tag::CodeBlock(_)) | Event::End(TagEnd::CodeBlock) => {
                is_code = !is_code;
                events.push(event);
            }
            other => events.push(other),
        }
    }
    events
}

fn add_with_links(text: &str, events: &mut Vec<Event<'_>>) {
    for span in LinkFinder::new().spans(text) {
        let words = Event::Text(span.as_str().to_owned().into());
        match span.kind().and_then(|_| link_url(span.as_str())) {
            Some(url) => events.extend([link(url), words, Event::End(TagEnd::Link)]),
            None => events.push(words),
        }
    }
}

fn link<'a>(url: String) -> Event<'a> {
    Event::Start(Tag::Link {
        link_type: LinkType::Inline,
        dest_url: url.into(),
        title: "".into(),
        id: "".into(),
    })
}
