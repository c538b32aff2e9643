//! Marks the days that have posts on a component's uptime bar.

use super::bar::DAY_WIDTH;
use hyperverge_control_core::status_page::{HISTORY_DAYS, ComponentStatus, Post, PageSnapshot};
use maud::{Markup, html};

/// Maximum number of posts listed in a day's tooltip.
const NAMED: usize = 5;

/// Renders the markers as an overlay for pointer users. Keyboard and screen reader users have the
/// post lists instead.
pub(super) fn marks(standing: &PageSnapshot, part: &ComponentStatus) -> Markup {
    let posts: Vec<_> = standing.posts_for_component(part).collect();
    if posts.is_empty() {
        return Markup::default();
    }

    let on = |day: i64| -> (i64, Vec<&Post>) {
        let touching = posts.iter().filter(|(_, days)| days.contains(&day));
        (day, touching.map(|(post, _)| *post).take(NAMED).collect())
    };
    let days: Vec<_> = (0..HISTORY_DAYS).map(on).collect();
    let runs = days
        .chunk_by(|(_, one), (_, next)| one.iter().map(|it| it.id).eq(next.iter().map(|it| it.id)));

    html! {
        svg class="posts" viewBox="0 0 900 54" preserveAspectRatio="none" aria-hidden="true" {
            @for run in runs { (mark(run[0].0, run.len(), &run[0].1)) }
        }
    }
}

fn mark(day: i64, days: usize, posts: &[&Post]) -> Markup {
    let Some(first) = posts.first() else { return Markup::default() };
    let titles: Vec<&str> = posts.iter().map(|post| post.title.as_str()).collect();
    let (x, width) = (usize::try_from(day).unwrap_or(0) * DAY_WIDTH, days * DAY_WIDTH);
    html! {
        a href={ "#post-" (first.id) } tabindex="-1" {
            title { (titles.join("\n")) }
            rect x=(x) width=(width) height="54" {}
            rect class=(first.kind) x=(x + 1) y="48" width=(width - 2) height="5" rx="2.5" {}
        }
    }
}
