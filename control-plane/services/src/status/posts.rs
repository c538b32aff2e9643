//! Renders incident and maintenance posts for the HTML status page.

use super::html::render_timestamp;
use hyperverge_control_core::status_page::{Post, PostKind, Update, markdown};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use maud::{Markup, PreEscaped, html};

const TIME_FORMAT: &str = "%-d %b, %H:%M UTC";

/// Renders an ongoing post in full, with the latest update first.
pub(super) fn render_ongoing(post: &Post) -> Markup {
    html! {
        article class={ "card " (post.kind) } id={ "post-" (post.id) } {
            div class="head" {
                h2 { (post.title) }
                p {
                    "Since " (render_timestamp(post.starts_at, TIME_FORMAT))
                    @if let (PostKind::Maintenance, Some(end)) = (post.kind, post.ends_at) { ", until " (render_timestamp(end, TIME_FORMAT)) }
                    (render_affected_components(post))
                }
            }
            @for update in post.updates.iter().rev() { (render_update(update)) }
        }
    }
}

/// Renders a list of scheduled or past posts, each of which expands to show its updates.
pub(super) fn render_list(heading: &str, posts: &[Post], now: Timestamp) -> Markup {
    html! { section { h2 { (heading) } ul class="card" { @for post in posts { li { (render_collapsed(post, now)) } } } } }
}

fn render_collapsed(post: &Post, now: Timestamp) -> Markup {
    let is_cancelled = post.is_cancelled();
    let end = post.ended_at(now).filter(|_| !is_cancelled).or(post.ends_at);
    let is_maintenance = post.kind == PostKind::Maintenance;
    html! {
        details class={ "post " (post.kind) } {
            summary {
                span {
                    b { (post.title) }
                    small { (render_timestamp(post.starts_at, TIME_FORMAT)) (render_affected_components(post)) }
                }
                @if is_cancelled { span class="tag" { "Cancelled" } }
                @else if let Some(end) = end { span class="tag" { @if is_maintenance { "Maintenance, " } (format_duration(end - post.starts_at)) } }
            }
            // Put the anchor inside `<details>`, so that browsers expand the post when following a
            // link to it.
            p class="quiet" id={ "post-" (post.id) } {
                (render_timestamp(post.starts_at, TIME_FORMAT))
                @if let Some(end) = end { " to " (render_timestamp(end, TIME_FORMAT)) }
            }
            @for update in &post.updates { (render_update(update)) }
        }
    }
}

fn render_affected_components(post: &Post) -> Markup {
    html! { @if !post.components.is_empty() { " · " (post.components.join(", ")) } }
}

fn render_update(update: &Update) -> Markup {
    html! {
        div class="update" {
            p { b { (update.label()) "." } " " (render_timestamp(update.at, TIME_FORMAT)) }
            (PreEscaped(markdown::to_html(&update.text)))
        }
    }
}

fn format_duration(duration: TimeDelta) -> String {
    let minutes = duration.as_millis().max(0) / 60_000;
    match (minutes / 1_440, minutes / 60 % 24, minutes % 60) {
        (0, 0, minutes) => format!("{minutes} min"),
        (0, hours, 0) => format!("{hours} h"),
        (0, hours, minutes) => format!("{hours} h {minutes} min"),
        (days, hours, _) => format!("{days} d {hours} h"),
    }
}
