//! Renders incident and maintenance posts for the HTML status page.

use super::html::render_timestamp;
use hyperverge_control_core::status_page::{Impact, Post, PostKind, Update, markdown};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::time_text::format_elapsed;
use maud::{Html, html};

/// Renders an ongoing post in full, with the latest update first.
pub(super) fn render_ongoing(post: &Post) -> Html {
    html! {
        article class={ "card " (post.kind) @if post.impact() == Some(Impact::Degraded) { " degraded" } } id={ "post-" (post.id) } {
            div class="head" {
                h2 { (post.title) }
                p {
                    "Since " (render_timestamp(post.starts_at))
                    @if let (PostKind::Maintenance, Some(end)) = (post.kind, post.ends_at) { ", until " (render_timestamp(end)) }
                    (render_affected_components(post))
                }
            }
            @for update in post.updates.iter().rev() { (render_update(update, post.kind)) }
        }
    }
}

/// Renders a list of scheduled or past posts, each of which expands to show its updates.
pub(super) fn render_list(heading: &str, posts: &[Post], now: Timestamp) -> Html {
    html! { section { h2 { (heading) } ul class="card" { @for post in posts { li { (render_collapsed(post, now)) } } } } }
}

fn render_collapsed(post: &Post, now: Timestamp) -> Html {
    let is_cancelled = post.is_cancelled();
    let end = post.ended_at(now).filter(|_| !is_cancelled).or(post.ends_at);
    let is_maintenance = post.kind == PostKind::Maintenance;
    html! {
        details class={ "post " (post.kind) } {
            summary {
                span {
                    b { (post.title) }
                    small { (render_timestamp(post.starts_at)) (render_affected_components(post)) }
                }
                @if is_cancelled { span class="tag" { "Cancelled" } }
                @else if let Some(end) = end { span class="tag" { @if is_maintenance { "Maintenance, " } (format_elapsed(end - post.starts_at)) } }
            }
            // Put the anchor inside `<details>`, so that browsers expand the post when following a
            // link to it.
            p class="quiet" id={ "post-" (post.id) } {
                (render_timestamp(post.starts_at))
                @if let Some(end) = end { " to " (render_timestamp(end)) }
            }
            @for update in &post.updates { (render_update(update, post.kind)) }
        }
    }
}

fn render_affected_components(post: &Post) -> Html {
    html! { @if !post.components.is_empty() { " · " (post.components.join(", ")) } }
}

fn render_update(update: &Update, kind: PostKind) -> Html {
    html! {
        div class="update" {
            p { b { (update.label(kind)) } " " (render_timestamp(update.at)) }
            (Html::from_already_escaped(markdown::to_html(&update.text)))
        }
    }
}
