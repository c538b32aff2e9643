//! The HTML page. It is complete without scripts.

use super::{corrections, policy, post_marks};
use hyperverge_control_core::status_page::{
    DAYS, Day, PartStanding, PartState, Post, PostKind, Standing, StatusPage, Update, markdown,
};
use hyperverge_protocol::date::utc;
use maud::{DOCTYPE, Markup, PreEscaped, html};

pub(super) fn rfc3339(ms: i64) -> String {
    format!("{:.0}Z", utc(ms))
}

/// A time in UTC. The script shows it in the visitor's time zone.
pub(super) fn moment(ms: i64, format: &str) -> Markup {
    html! { time datetime=(rfc3339(ms)) { (utc(ms).strftime(format)) } }
}

pub(super) fn page(page: &StatusPage, standing: &Standing, public_url: &str) -> String {
    let name = &page.name;
    let Standing { title, state, headline, groups, under_way, planned, past, at } = standing;
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (headline) " · " (title) }
                link rel="icon" href="data:,";
                link rel="stylesheet" href="status.css";
                @if let Some(rules) = policy::style(&page.appearance) { style { (PreEscaped(rules)) } }
                link rel="alternate" type="application/atom+xml" title=(title) href=(format!("{name}.atom"));
                script src="status.js" defer {}
            }
            body {
                (grid())
                (header(page, public_url))
                main {
                    h1 class=(state) { (mark(*state)) (headline) }
                    p class="quiet" { "As of " (moment(*at, "%-d %b %Y, %H:%M UTC")) }
                    @for post in under_way { (full(post)) }
                    @for (name, parts) in groups {
                        section { h2 { (name) } ul { @for one in parts { li { (part(standing, one)) } } } }
                    }
                    @if !planned.is_empty() {
                        section { h2 { "Planned" } ul { @for post in planned { li { (brief(post, *at)) } } } }
                    }
                    @if !past.is_empty() {
                        section { h2 { "Past incidents" } ul { @for post in past { li { (brief(post, *at)) } } } }
                    }
                }
                footer {
                    a target="_top" href=(format!("{name}.atom")) { "Atom feed" }
                    a target="_top" href=(format!("{name}.json")) { "JSON" }
                    span { "Watched by HyperVerge" }
                }
            }
        }
    };
    page.into_string()
}

/// Links leave the frame of an embedded page.
fn header(page: &StatusPage, public_url: &str) -> Markup {
    html! {
        header {
            span { @if let Some(logo) = &page.appearance.logo { img src=(logo) alt=""; } (page.title) }
            nav {
                @for link in &page.appearance.links { a target="_top" href=(link.url) { (link.title) } }
                a class="subscribe" target="_top" href={ (page.url(public_url)) "/subscribe" } { "Get updates" }
            }
        }
    }
}

/// The background of the days, which every part uses.
fn grid() -> Markup {
    let days: String = (0..DAYS).map(|day| format!("M{} 0h3v20h-3z", day * 4)).collect();
    html! { svg class="defs" aria-hidden="true" { defs { path id="days" d=(days) {} } } }
}

fn mark(state: PartState) -> Markup {
    let shape = match state {
        PartState::Up => "M8 13l3 3 6-7",
        PartState::Degraded => "M7 12q2.5-4 5 0t5 0",
        PartState::Disrupted => "M8 8l8 8M16 8l-8 8",
        PartState::Maintenance => "M7 12h10",
        PartState::Unknown => "M12 7v6M12 16v1",
    };
    html! { svg class={ "mark " (state) } viewBox="0 0 24 24" aria-hidden="true" { circle cx="12" cy="12" r="11" {} path d=(shape) {} } }
}

fn part(standing: &Standing, one: &PartStanding) -> Markup {
    let uptime = one.uptime.map(percent);
    html! {
        div class="part" { (mark(one.state)) b { (one.name) } span class=(one.state) { (one.state.label()) } }
        @if let Some(uptime) = uptime {
            svg class="days" viewBox="0 0 359 20" preserveAspectRatio="none" role="img"
                aria-label=(format!("{uptime} up in {DAYS} days")) { use href="#days" {} (strip(&one.days)) }
            (post_marks::marks(standing, one))
            div class="legend" { span { (DAYS) " days ago" } span { (uptime) } span { "today" } }
        }
        (corrections::details(one))
    }
}

/// The days with problems. Several days without data form one bar.
fn strip(days: &[Day]) -> Markup {
    let mut bars = String::new();
    let mut bar = |kind: &str, day: usize, width: usize, share: f64| {
        // At least 2 high, so that it stays visible.
        let height = (share * 20.0).clamp(2.0, 20.0);
        let (x, y) = (day * 4, 20.0 - height);
        bars += &format!(
            r#"<rect class="{kind}" x="{x}" y="{y:.0}" width="{width}" height="{height:.0}"/>"#
        );
    };
    let mut first = None;
    for (place, day) in days.iter().enumerate() {
        if day.is_unknown {
            first.get_or_insert(place);
            continue;
        }
        if let Some(first) = first.take() {
            bar("none", first, (place - first) * 4, 1.0);
        }
        if day.degraded > 0.0 {
            bar("degraded", place, 3, day.down + day.degraded);
        }
        if day.down > 0.0 {
            bar("down", place, 3, day.down);
        }
    }
    if let Some(first) = first {
        bar("none", first, (days.len() - first) * 4, 1.0);
    }
    PreEscaped(bars)
}

/// Rounds down, so that 100 % means never down.
pub(super) fn percent(share: f64) -> String {
    hyperverge_control_core::time_text::percent(share, 2)
}

fn full(post: &Post) -> Markup {
    let kind = post.kind.as_str();
    html! {
        article class=(kind) id={ "post-" (post.id) } {
            h2 { (post.title) }
            p class="quiet" {
                "Since " (moment(post.starts_at, "%-d %b, %H:%M UTC"))
                @if let (PostKind::Maintenance, Some(end)) = (post.kind, post.ends_at) { ", until " (moment(end, "%-d %b, %H:%M UTC")) }
                @if !post.parts.is_empty() { ". " (post.parts.join(", ")) }
            }
            @for update in post.updates.iter().rev() { (news(update)) }
        }
    }
}

fn brief(post: &Post, now: i64) -> Markup {
    let end = post.over_at(now).or(post.ends_at);
    let lasted = end.map(|end| in_words(end - post.starts_at));
    html! {
        details {
            summary {
                (moment(post.starts_at, "%-d %b")) b { (post.title) }
                @if let Some(lasted) = lasted { span class="quiet" { (lasted) } }
            }
            // Browsers open the details for a link to something within them.
            p class="quiet" id={ "post-" (post.id) } {
                (moment(post.starts_at, "%-d %b, %H:%M UTC"))
                @if let Some(end) = end { " to " (moment(end, "%-d %b, %H:%M UTC")) }
                @if !post.parts.is_empty() { ". " (post.parts.join(", ")) }
            }
            @for update in &post.updates { (news(update)) }
        }
    }
}

fn news(update: &Update) -> Markup {
    html! {
        div class="update" {
            p { b { (update.state.label()) "." } " " (moment(update.at, "%-d %b, %H:%M UTC")) }
            (PreEscaped(markdown::html(&update.text)))
        }
    }
}

fn in_words(ms: i64) -> String {
    let minutes = ms.max(0) / 60_000;
    match (minutes / 1_440, minutes / 60 % 24, minutes % 60) {
        (0, 0, minutes) => format!("{minutes} min"),
        (0, hours, minutes) => format!("{hours} h {minutes} min"),
        (days, hours, _) => format!("{days} d {hours} h"),
    }
}
