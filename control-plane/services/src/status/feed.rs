//! Renders status pages as JSON, Atom feeds and badges.

use super::html::rfc3339;
use hyperverge_api_types::CorrectedSpan;
use hyperverge_control_core::status_page::{
    ComponentStatus, ComponentState, Post, RegionResponseTimes, ResponseTimes, PageSnapshot, Update, markdown,
};
use hyperverge_control_core::time::{Micros, Timestamp};
use maud::{PreEscaped, html};
use serde_json::{Value, json};

pub(super) fn json(standing: &PageSnapshot, times: &ResponseTimes) -> String {
    let parts = |parts: &Vec<ComponentStatus>| -> Value {
        parts.iter().map(|one| part(one, times.get(&one.name))).collect()
    };
    let groups = standing.groups.iter();
    let posts = [&standing.active_posts, &standing.scheduled_posts, &standing.past_posts].into_iter().flatten();
    let page = json!({
        "title": standing.title,
        "state": standing.state,
        "headline": standing.headline,
        "at": rfc3339(standing.generated_at),
        "groups": groups.map(|(name, all)| json!({ "name": name, "parts": parts(all) })).collect::<Value>(),
        "posts": posts.map(|one| post(one, standing.generated_at)).collect::<Value>(),
    });
    page.to_string()
}

fn part(one: &ComponentStatus, times: Option<&Vec<RegionResponseTimes>>) -> Value {
    let mut part = json!({ "name": one.name, "state": one.state, "uptime": one.uptime });
    if !one.corrections.is_empty() {
        part["measured_uptime"] = json!(one.measured_uptime);
        part["corrections"] =
            one.corrections.iter().map(|it| json!(CorrectedSpan::from(it))).collect();
    }
    if let Some(regions) = times {
        part["response_times"] = regions.iter().map(region).collect();
    }
    part
}

fn region(times: &RegionResponseTimes) -> Value {
    let ms = |us: Option<Micros>| us.map(|us| (us.as_micros() / 100) as f64 / 10.0);
    let half_hours = Vec::from_iter(times.half_hour_medians.iter().copied().map(ms));
    json!({ "label": times.label, "median_ms": ms(times.median()), "half_hours_ms": half_hours })
}

/// Converts an update to JSON, omitting its timestamp.
pub(crate) fn update(update: &Update) -> Value {
    let mut shown = json!({ "state": update.state, "text": update.text });
    if update.cancelled {
        shown["cancelled"] = true.into();
    }
    shown
}

/// Converts a post and its updates to JSON.
pub(crate) fn post(post: &Post, now: Timestamp) -> Value {
    let updates = post.updates.iter().map(|one| {
        let mut shown = update(one);
        shown["at"] = rfc3339(one.at).into();
        shown
    });
    json!({
        "id": post.id,
        "kind": post.kind,
        "title": post.title,
        "parts": post.components,
        "starts_at": rfc3339(post.starts_at),
        "ends_at": post.ended_at(now).or(post.ends_at).map(rfc3339),
        "updates": updates.collect::<Value>(),
    })
}

/// Renders an Atom feed with one entry per post, most recently updated first.
pub(super) fn atom(url: &str, standing: &PageSnapshot) -> String {
    let mut posts: Vec<&Post> =
        [&standing.active_posts, &standing.scheduled_posts, &standing.past_posts].into_iter().flatten().collect();
    posts.sort_by_key(|post| std::cmp::Reverse(post.updated_at()));
    let updated = posts.first().map_or(Timestamp::UNIX_EPOCH, |post| post.updated_at());

    let feed = html! {
        feed xmlns="http://www.w3.org/2005/Atom" {
            id { (url) }
            title { (standing.title) }
            updated { (rfc3339(updated)) }
            author { name { (standing.title) } }
            link rel="self" href=(format!("{url}.atom")) {}
            link href=(url) {}
            @for post in posts {
                entry {
                    id { "urn:uuid:" (post.id) }
                    title { @if post.is_cancelled() { "Cancelled: " } (post.title) }
                    published { (rfc3339(post.starts_at)) }
                    updated { (rfc3339(post.updated_at())) }
                    link href={ (url) "#post-" (post.id) } {}
                    content type="html" { (content(post)) }
                }
            }
        }
    };

    let text = format!(r#"<?xml version="1.0" encoding="utf-8"?>{}"#, feed.into_string());
    // XML does not allow these two characters, even escaped.
    text.replace(['\u{fffe}', '\u{ffff}'], " ")
}

/// Renders a post's updates as HTML, latest first.
fn content(post: &Post) -> String {
    let content = html! {
        @for update in post.updates.iter().rev() {
            p { (rfc3339(update.at)) " " b { (update.label()) "." } }
            (PreEscaped(markdown::to_html(&update.text)))
        }
    };
    // Markdown entities can decode to control characters, which XML does not allow.
    content.into_string().replace(|c: char| c.is_control() && c != '\n', " ")
}

/// Returns the badge label and colour for a state.
fn word(state: ComponentState) -> (&'static str, &'static str) {
    match state {
        ComponentState::Up => ("up", "#1a7f5a"),
        ComponentState::Degraded => ("degraded", "#b26a00"),
        ComponentState::Disrupted => ("disrupted", "#c2331b"),
        ComponentState::Maintenance => ("planned work", "#2456c8"),
        ComponentState::Unknown => ("no data", "#68727e"),
    }
}

pub(super) fn shields(standing: &PageSnapshot) -> String {
    let (message, color) = word(standing.state);
    json!({ "schemaVersion": 1, "label": standing.title, "message": message, "color": color })
        .to_string()
}

pub(super) fn badge(standing: &PageSnapshot) -> String {
    let (message, color) = word(standing.state);
    let width = |text: &str| 12 + text.chars().count() * 7;
    let (left, right) = (width(&standing.title), width(message));
    let badge = html! {
        svg xmlns="http://www.w3.org/2000/svg" width=(left + right) height="20" role="img"
            aria-label=(format!("{}: {message}", standing.title)) {
            rect width=(left) height="20" fill="#3a424d" {}
            rect x=(left) width=(right) height="20" fill=(color) {}
            g fill="#fff" font-family="Verdana,sans-serif" font-size="11" text-anchor="middle" {
                text x=(left / 2) y="14" textLength=(left - 12) { (standing.title) }
                text x=(left + right / 2) y="14" textLength=(right - 12) { (message) }
            }
        }
    };
    badge.into_string()
}
