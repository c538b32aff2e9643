//! Renders the HTML status page, which works without JavaScript.

use super::{bar, corrections, policy, posts, response_times};
use hyperverge_control_core::status_page::{
    ComponentState, ComponentStatus, PageSnapshot, ResponseTimes, StatusPage,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::time_text::format_utc;
use hyperverge_protocol::date::utc;
use maud::{DOCTYPE, Html, html};

pub(super) fn format_rfc3339(timestamp: Timestamp) -> String {
    format!("{:.0}Z", utc(timestamp.as_millis()))
}

/// Renders a `<time>` element in UTC. The page's script converts it to the visitor's time zone.
pub(super) fn render_timestamp(time: Timestamp) -> Html {
    html! { time datetime=(format_rfc3339(time)) { (format_utc(time)) } }
}

pub(super) fn render_page(
    page: &StatusPage,
    status: &PageSnapshot,
    times: &ResponseTimes,
    public_url: &str,
) -> String {
    let name = &page.name;
    let PageSnapshot {
        title,
        state,
        headline,
        groups,
        active_posts,
        scheduled_posts,
        past_posts,
        generated_at,
    } = status;
    let markup = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (headline) " · " (title) }
                link rel="icon" href="data:,";
                link rel="stylesheet" href="status.css";
                @if let Some(rules) = policy::brand_css(&page.appearance) { style { (Html::from_already_escaped(rules)) } }
                link rel="alternate" type="application/atom+xml" title=(title) href=(format!("{name}.atom"));
                script src="status.js" defer {}
            }
            body {
                (bar::render_mask())
                (render_header(page, public_url))
                main {
                    div class={ "banner " (state) } {
                        (state_icon(*state))
                        div { h1 { (headline) } p { "As of " (render_timestamp(*generated_at)) } }
                    }
                    @for post in active_posts { (posts::render_ongoing(post)) }
                    @if !scheduled_posts.is_empty() { (posts::render_list("Scheduled maintenance", scheduled_posts, *generated_at)) }
                    @for (name, parts) in groups {
                        section {
                            @if !name.is_empty() { h2 { (name) } } @else if !scheduled_posts.is_empty() { h2 { "Components" } }
                            ul class="card" { @for component in parts { li { (render_component(status, component)) } } }
                        }
                    }
                    (response_times::render_section(page, times))
                    @if !past_posts.is_empty() { (posts::render_list("Past incidents", past_posts, *generated_at)) }
                }
                footer {
                    a target="_top" href=(format!("{name}.atom")) { "Atom feed" }
                    a target="_top" href=(format!("{name}.json")) { "JSON" }
                    span { "Powered by HyperVerge" }
                }
            }
        }
    };
    markup.into_string()
}

/// Renders the page header. Links use `target="_top"` so that they navigate out of an embedding
/// frame. The subscribe link is relative so that it works through any proxy, and exported copies
/// of the page use the absolute URL in `data-href` instead.
fn render_header(page: &StatusPage, public_url: &str) -> Html {
    html! {
        header {
            span { @if let Some(logo) = &page.appearance.logo { img src=(logo) alt=""; } (page.title) }
            nav {
                @for link in &page.appearance.links { a target="_top" href=(link.url) { (link.title) } }
                a class="subscribe" target="_top" href={ (page.name) "/subscribe" }
                    data-href={ (page.url(public_url)) "/subscribe" } { "Subscribe to updates" }
            }
        }
    }
}

fn state_icon(state: ComponentState) -> Html {
    let shape = match state {
        ComponentState::Up => "M8 13l3 3 6-7",
        ComponentState::Degraded => "M7 12q2.5-4 5 0t5 0",
        ComponentState::Disrupted => "M8 8l8 8M16 8l-8 8",
        ComponentState::Maintenance => "M7 12h10",
        ComponentState::Unknown => "M12 7v6M12 16v1",
        ComponentState::Paused => "M9.5 8v8M14.5 8v8",
    };
    html! { svg class={ "mark " (state) } viewBox="0 0 24 24" aria-hidden="true" { circle cx="12" cy="12" r="11" {} path d=(shape) {} } }
}

fn render_component(status: &PageSnapshot, component: &ComponentStatus) -> Html {
    html! {
        div class="part" { b { (component.name) } span class={ "state " (component.state) } { (state_icon(component.state)) (component.state.label()) } }
        (bar::render(status, component))
        (corrections::render(component))
    }
}

/// Formats a ratio as a percentage, rounding down so that 100% means no downtime at all.
pub(super) fn format_percent(ratio: f64) -> String {
    hyperverge_control_core::time_text::format_percent(ratio, 2)
}
