//! Marks the days that have posts on a component's uptime bar.

use super::bar::DAY_WIDTH;
use hyperverge_control_core::status_page::{ComponentStatus, HISTORY_DAYS, PageSnapshot, Post};
use maud::{Html, html};

/// Maximum number of posts listed in a day's tooltip.
const MAX_TOOLTIP_POSTS: usize = 5;

/// Renders the markers as an overlay for mouse and touch users. Keyboard and screen reader users
/// reach the posts through the post lists instead.
pub(super) fn render_markers(status: &PageSnapshot, component: &ComponentStatus) -> Html {
    let posts: Vec<_> = status.posts_for_component(component).collect();
    if posts.is_empty() {
        return Html::default();
    }

    let posts_for_day = |day: i64| -> (i64, Vec<&Post>) {
        let overlapping_posts = posts.iter().filter(|(_, days)| days.contains(&day));
        (day, overlapping_posts.map(|(post, _)| *post).take(MAX_TOOLTIP_POSTS).collect())
    };
    let days: Vec<_> = (0..HISTORY_DAYS).map(posts_for_day).collect();
    let runs = days.chunk_by(|(_, previous), (_, next)| {
        previous.iter().map(|post| post.id).eq(next.iter().map(|post| post.id))
    });

    html! {
        svg class="posts" viewBox="0 0 900 54" preserveAspectRatio="none" aria-hidden="true" {
            @for run in runs { (render_marker(run[0].0, run.len(), &run[0].1)) }
        }
    }
}

fn render_marker(first_day: i64, day_count: usize, posts: &[&Post]) -> Html {
    let Some(first) = posts.first() else { return Html::default() };
    let titles: Vec<&str> = posts.iter().map(|post| post.title.as_str()).collect();
    let x = usize::try_from(first_day).unwrap_or(0) * DAY_WIDTH;
    let width = day_count * DAY_WIDTH;
    html! {
        a href={ "#post-" (first.id) } tabindex="-1" {
            title { (titles.join("\n")) }
            rect x=(x) width=(width) height="54" {}
            rect class=(first.kind) x=(x + 1) y="48" width=(width - 2) height="5" rx="2.5" {}
        }
    }
}
