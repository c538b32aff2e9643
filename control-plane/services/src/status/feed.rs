//! Renders status pages as JSON, Atom feeds and badges.

use super::html::format_rfc3339;
use hyperverge_api_types::CorrectedSpan;
use hyperverge_control_core::status_page::{
    ComponentState, ComponentStatus, PageSnapshot, Post, RegionResponseTimes, ResponseTimes,
    Update, markdown,
};
use hyperverge_control_core::time::{Micros, Timestamp};
use hyperverge_control_core::time_text::format_utc;
use maud::{Html, html};
use serde_json::{Value, json};

pub(super) fn json(status: &PageSnapshot, times: &ResponseTimes) -> String {
    let parts = |parts: &Vec<ComponentStatus>| -> Value {
        parts
            .iter()
            .map(|component| component_json(component, times.get(&component.name)))
            .collect()
    };
    let groups = status.groups.iter();
    let posts =
        [&status.active_posts, &status.scheduled_posts, &status.past_posts].into_iter().flatten();
    let mut page = json!({
        "title": status.title,
        "headline": status.headline,
        "at": format_rfc3339(status.generated_at),
        "groups": groups.map(|(name, components)| json!({ "name": name, "parts": parts(components) })).collect::<Value>(),
        "posts": posts.map(|entry| post_json(entry, status.generated_at)).collect::<Value>(),
    });
    set_state(&mut page, status.state);
    page.to_string()
}

/// Adds `state` to a page or component. Clients rely on the released values of `state`, so a pause
/// is reported as `unknown` with an additional field.
fn set_state(value: &mut Value, state: ComponentState) {
    if state == ComponentState::Paused {
        value["state"] = json!(ComponentState::Unknown);
        value["paused"] = true.into();
    } else {
        value["state"] = json!(state);
    }
}

fn component_json(component: &ComponentStatus, times: Option<&Vec<RegionResponseTimes>>) -> Value {
    let mut value = json!({ "name": component.name, "uptime": component.uptime });
    set_state(&mut value, component.state);
    if let Some(since) = component.uptime_since {
        value["uptime_since"] = format_rfc3339(since).into();
    }
    if !component.corrections.is_empty() {
        value["measured_uptime"] = json!(component.measured_uptime);
        value["corrections"] = component
            .corrections
            .iter()
            .map(|correction| json!(CorrectedSpan::from(correction)))
            .collect();
    }
    if let Some(regions) = times {
        value["response_times"] = regions.iter().map(region_json).collect();
    }
    value
}

fn region_json(times: &RegionResponseTimes) -> Value {
    let to_millis =
        |micros: Option<Micros>| micros.map(|micros| (micros.as_micros() / 100) as f64 / 10.0);
    let half_hours = Vec::from_iter(times.half_hour_medians.iter().copied().map(to_millis));
    json!({ "label": times.label, "median_ms": to_millis(times.median()), "half_hours_ms": half_hours })
}

/// Converts an update to JSON, omitting its timestamp.
pub(crate) fn update_json(update: &Update) -> Value {
    let mut value = json!({ "state": update.state, "text": update.text });
    if let Some(impact) = update.impact {
        value["impact"] = json!(impact);
    }
    if update.cancelled {
        value["cancelled"] = true.into();
    }
    value
}

/// Converts a post and its updates to JSON.
pub(crate) fn post_json(post: &Post, now: Timestamp) -> Value {
    let updates = post.updates.iter().map(|update| {
        let mut value = update_json(update);
        value["at"] = format_rfc3339(update.at).into();
        value
    });
    json!({
        "id": post.id,
        "kind": post.kind,
        "title": post.title,
        "parts": post.components,
        "starts_at": format_rfc3339(post.starts_at),
        "ends_at": post.ended_at(now).or(post.ends_at).map(format_rfc3339),
        "updates": updates.collect::<Value>(),
    })
}

/// Renders an Atom feed with one entry per post, most recently updated first.
pub(super) fn atom(url: &str, status: &PageSnapshot) -> String {
    let mut posts: Vec<&Post> = [&status.active_posts, &status.scheduled_posts, &status.past_posts]
        .into_iter()
        .flatten()
        .collect();
    posts.sort_by_key(|post| std::cmp::Reverse(post.updated_at()));
    let updated = posts.first().map_or(Timestamp::UNIX_EPOCH, |post| post.updated_at());

    let feed = html! {
        feed xmlns="http://www.w3.org/2005/Atom" {
            id { (url) }
            title { (status.title) }
            updated { (format_rfc3339(updated)) }
            author { name { (status.title) } }
            link rel="self" href=(format!("{url}.atom")) {}
            link href=(url) {}
            @for post in posts {
                entry {
                    id { "urn:uuid:" (post.id) }
                    title { @if post.is_cancelled() { "Cancelled: " } (post.title) }
                    published { (format_rfc3339(post.starts_at)) }
                    updated { (format_rfc3339(post.updated_at())) }
                    link href={ (url) "#post-" (post.id) } {}
                    content type="html" { (updates_html(post)) }
                }
            }
        }
    };

    let text = format!(r#"<?xml version="1.0" encoding="utf-8"?>{}"#, feed.into_string());
    // XML does not allow these two characters, even escaped.
    text.replace(['\u{fffe}', '\u{ffff}'], " ")
}

/// Renders a post's updates as HTML, latest first.
fn updates_html(post: &Post) -> String {
    let content = html! {
        @for update in post.updates.iter().rev() {
            p { b { (update.label(post.kind)) } " " (format_utc(update.at)) }
            (Html::from_already_escaped(markdown::to_html(&update.text)))
        }
    };
    // Markdown entities can decode to control characters, which XML does not allow.
    content.into_string().replace(|c: char| c.is_control() && c != '\n', " ")
}

/// Returns the badge label and colour for a state.
fn label_and_colour(state: ComponentState) -> (&'static str, &'static str) {
    match state {
        ComponentState::Up => ("up", "#1a7f5a"),
        ComponentState::Degraded => ("degraded", "#b26a00"),
        ComponentState::Disrupted => ("disrupted", "#c2331b"),
        ComponentState::Maintenance => ("maintenance", "#2456c8"),
        ComponentState::Unknown => ("no data", "#68727e"),
        ComponentState::Paused => ("paused", "#68727e"),
    }
}

pub(super) fn shields_json(status: &PageSnapshot) -> String {
    let (message, color) = label_and_colour(status.state);
    json!({ "schemaVersion": 1, "label": status.title, "message": message, "color": color })
        .to_string()
}

pub(super) fn badge(status: &PageSnapshot) -> String {
    let (message, color) = label_and_colour(status.state);
    let width = |text: &str| 12 + text.chars().count() * 7;
    let label_width = width(&status.title);
    let message_width = width(message);
    let badge = html! {
        svg xmlns="http://www.w3.org/2000/svg" width=(label_width + message_width) height="20" role="img"
            aria-label=(format!("{}: {message}", status.title)) {
            rect width=(label_width) height="20" fill="#3a424d" {}
            rect x=(label_width) width=(message_width) height="20" fill=(color) {}
            g fill="#fff" font-family="Verdana,sans-serif" font-size="11" text-anchor="middle" {
                text x=(label_width / 2) y="14" textLength=(label_width - 12) { (status.title) }
                text x=(label_width + message_width / 2) y="14" textLength=(message_width - 12) { (message) }
            }
        }
    };
    badge.into_string()
}
