//! Decides which occurrences of recurring maintenance windows a status page announces.
//!
//! An occurrence is identified by its start and end times, so replacing a window doesn't repeat the
//! announcement, and windows with the same times share a post.

use super::{Post, PostKind, PostState, StatusPage, TITLE_CHARS, UPDATES, Update};
use crate::ids::StatusPostId;
use crate::notification::Labels;
use crate::notification::suppression::Suppression;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use std::collections::BTreeMap;
use std::ops::Range;

/// Maximum time in advance that an occurrence is announced.
pub const AHEAD_MS: TimeDelta = TimeDelta::from_days(7);
/// Maximum number of occurrences that a page announces at the same time.
const ANNOUNCED: usize = 10;
const TITLE: &str = "Planned maintenance";

/// Controls whether a page announces recurring maintenance windows, and whether it shows their
/// names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum MaintenanceNotice {
    #[default]
    Hidden,
    Unnamed,
    Named,
}
words!(
    /// How a status page announces the recurring maintenance windows that affect its monitors.
    MaintenanceNotice,
    "way to announce maintenance",
    Hidden = "hidden",
    Unnamed = "unnamed",
    Named = "named"
);

/// A recurring maintenance window, with the unfinished occurrences that start within
/// [`MAX_LEAD_TIME_MS`].
#[derive(Debug, Clone)]
pub struct Window {
    pub suppression: Suppression,
    pub times: Vec<Range<Timestamp>>,
}

/// One occurrence of a maintenance window, as shown to visitors.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Occurrence {
    pub time: Range<Timestamp>,
    pub title: String,
    pub parts: Vec<String>,
}

/// A change needed to bring a page's announcements into line with the maintenance schedule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    Announce(Occurrence),
    /// Updates the title or affected components, without notifying subscribers.
    Revise(Occurrence),
    /// Moves the maintenance announced for the given time range to new times, keeping its post.
    Move(Range<Timestamp>, Occurrence),
    /// Withdraws an occurrence that is no longer part of any window.
    Withdraw(Range<Timestamp>),
    /// Stops tracking an occurrence that has ended.
    Forget(Range<Timestamp>),
}

/// Compares the `announced` occurrences with `windows` and returns the changes needed. `monitors`
/// maps the page's monitor names to their labels.
pub fn steps(
    page: &StatusPage,
    monitors: &BTreeMap<String, Labels>,
    windows: &[Window],
    announced: &[Occurrence],
    now: Timestamp,
) -> Vec<Step> {
    let mut coming = occurrences(page, monitors, windows);
    let (mut steps, mut gone) = (Vec::new(), Vec::new());
    for one in announced {
        match coming.remove(&(one.time.start, one.time.end)) {
            _ if one.time.end <= now => steps.push(Step::Forget(one.time.clone())),
            None => gone.push(one),
            Some((wanted, _)) if wanted != *one => steps.push(Step::Revise(wanted)),
            Some(_) => {}
        }
    }

    let mut next: Vec<Occurrence> =
        coming.into_values().filter_map(|(one, is_next)| is_next.then_some(one)).collect();
    for old in gone {
        let successors = next.iter().enumerate().filter(|(_, new)| new.can_replace(old, now));
        let nearest = successors.min_by_key(|(_, new)| new.time.start.abs_diff(old.time.start));
        steps.push(match nearest.map(|(place, _)| place) {
            Some(place) => Step::Move(old.time.clone(), next.remove(place)),
            None => Step::Withdraw(old.time.clone()),
        });
    }

    if page.published && page.maintenance != MaintenanceNotice::Hidden {
        let room = ANNOUNCED.saturating_sub(announced.len());
        steps.extend(next.into_iter().take(room).map(Step::Announce));
    }
    steps
}

/// Returns the occurrences keyed by start and end time, each with a flag that is set if it is a
/// window's next occurrence.
fn occurrences(
    page: &StatusPage,
    monitors: &BTreeMap<String, Labels>,
    windows: &[Window],
) -> BTreeMap<(Timestamp, Timestamp), (Occurrence, bool)> {
    let mut all = BTreeMap::new();
    for Window { suppression, times } in windows {
        let covers = |name: &String| {
            monitors.get(name).is_some_and(|labels| suppression.matchers.take_monitor(name, labels))
        };
        let parts: Vec<_> = page.parts().filter(|part| part.monitors.iter().any(covers)).collect();
        let title: String = match page.maintenance {
            MaintenanceNotice::Named => suppression.text.chars().take(TITLE_CHARS).collect(),
            MaintenanceNotice::Unnamed | MaintenanceNotice::Hidden => TITLE.to_owned(),
        };

        for (place, time) in times.iter().enumerate().filter(|_| !parts.is_empty()) {
            let new = Occurrence { time: time.clone(), title: title.clone(), parts: Vec::new() };
            let (one, is_next) = all.entry((time.start, time.end)).or_insert((new, false));
            one.parts.extend(parts.iter().map(|part| part.name.clone()));
            one.parts.sort();
            one.parts.dedup();
            *is_next |= place == 0;
        }
    }
    all
}

impl Occurrence {
    /// Returns `true` if visitors would regard this as a rescheduling of `old`. Maintenance that
    /// has started can't be moved to the future.
    fn can_replace(&self, old: &Self, now: Timestamp) -> bool {
        let is_related = self.title == old.title
            || (self.time.start < old.time.end && old.time.start < self.time.end);
        is_related
            && self.parts.iter().any(|part| old.parts.contains(part))
            && (old.time.start > now || self.time.start <= now)
    }

    /// Updates `post` to match this occurrence. If the times changed, appends an update to the post
    /// and returns its timestamp.
    pub fn reschedule(&self, post: &mut Post, now: Timestamp) -> Option<Timestamp> {
        (post.title, post.parts) = (self.title.clone(), self.parts.clone());
        let has_begun = post.starts_at <= now && self.time.start <= now;
        let times = (if has_begun { post.starts_at } else { self.time.start }, Some(self.time.end));
        if times == (post.starts_at, post.ends_at) {
            return None;
        }

        (post.starts_at, post.ends_at) = times;
        let state = if post.is_under_way(now) { PostState::UnderWay } else { PostState::Planned };
        let (at, text) =
            (next_update_at(post, now), "The time of this work has changed.".to_owned());
        // Leave room for this update and for a later withdrawal.
        post.updates.truncate(UPDATES - 2);
        post.updates.push(Update { at, state, text, cancelled: false });
        Some(at)
    }

    pub fn post(&self, id: StatusPostId, now: Timestamp) -> Post {
        let text = "This is regular maintenance. Expect interruptions while it lasts.".to_owned();
        Post {
            id,
            kind: PostKind::Maintenance,
            title: self.title.clone(),
            parts: self.parts.clone(),
            starts_at: self.time.start,
            ends_at: Some(self.time.end),
            updates: vec![Update { at: now, state: PostState::Planned, text, cancelled: false }],
            from_window: true,
        }
    }
}

/// Returns the update that closes the post for a withdrawn occurrence, or `None` if the post has
/// already ended.
pub fn withdrawal(post: &Post, now: Timestamp) -> Option<Update> {
    let cancelled = !post.is_under_way(now);
    let text = if cancelled { "This work will not take place." } else { "This work has ended." };
    let at = next_update_at(post, now);
    let update = Update { at, state: PostState::Over, text: text.to_owned(), cancelled };
    post.over_at(now).is_none().then_some(update)
}

/// Returns a timestamp later than the post's last update, because the subscriber queue identifies
/// updates by their time.
fn next_update_at(post: &Post, now: Timestamp) -> Timestamp {
    now.max(post.updates.last().map_or(now, |last| last.at + TimeDelta::MILLISECOND))
}
