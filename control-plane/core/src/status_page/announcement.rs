//! Decides which occurrences of repeating maintenance windows a page announces as planned work.
//!
//! Its times identify an occurrence. So a replaced window is not announced again, and windows with
//! the same times share a post.

use super::{Post, PostKind, PostState, StatusPage, TITLE_CHARS, UPDATES, Update};
use crate::ids::StatusPostId;
use crate::notification::Labels;
use crate::notification::suppression::Suppression;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use std::collections::BTreeMap;
use std::ops::Range;

/// How long before its start an occurrence is announced at the earliest, ms.
pub const AHEAD_MS: TimeDelta = TimeDelta::from_days(7);
/// Occurrences that a page announces at once.
const ANNOUNCED: usize = 10;
const TITLE: &str = "Planned maintenance";

/// Whether a page announces repeating maintenance windows, and with their names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum MaintenanceNotice {
    #[default]
    Hidden,
    Unnamed,
    Named,
}
words!(
    /// How a status page announces the repeating maintenance windows that cover its monitors.
    MaintenanceNotice,
    "way to announce maintenance",
    Hidden = "hidden",
    Unnamed = "unnamed",
    Named = "named"
);

/// A repeating window, and its occurrences that end after now and begin within [`AHEAD_MS`].
#[derive(Debug, Clone)]
pub struct Window {
    pub suppression: Suppression,
    pub times: Vec<Range<Timestamp>>,
}

/// An occurrence as visitors see it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Occurrence {
    pub time: Range<Timestamp>,
    pub title: String,
    pub parts: Vec<String>,
}

/// A difference between what a page has announced and what will happen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    Announce(Occurrence),
    /// Its title or its parts have changed. Subscribers are not notified.
    Revise(Occurrence),
    /// The work that was announced for these times has other times. It keeps its post.
    Move(Range<Timestamp>, Occurrence),
    /// No window has it any more.
    Withdraw(Range<Timestamp>),
    /// Its time has passed.
    Forget(Range<Timestamp>),
}

/// `monitors` has the labels of the page's monitors, by name.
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

/// The occurrences by start and end, each with whether it is the next one of a window.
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
    /// Whether visitors see it as the same work. Work that has begun cannot move to the future.
    fn can_replace(&self, old: &Self, now: Timestamp) -> bool {
        let is_related = self.title == old.title
            || (self.time.start < old.time.end && old.time.start < self.time.end);
        is_related
            && self.parts.iter().any(|part| old.parts.contains(part))
            && (old.time.start > now || self.time.start <= now)
    }

    /// Gives the post these times. Returns the time of the update that says so, if they differ.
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
        // Leaves room for this update and for a withdrawal.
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

/// The update that ends the post of a withdrawn occurrence. `None` if it has ended.
pub fn withdrawal(post: &Post, now: Timestamp) -> Option<Update> {
    let cancelled = !post.is_under_way(now);
    let text = if cancelled { "This work will not take place." } else { "This work has ended." };
    let at = next_update_at(post, now);
    let update = Update { at, state: PostState::Over, text: text.to_owned(), cancelled };
    post.over_at(now).is_none().then_some(update)
}

/// Its time identifies an update in the queue of subscribers.
fn next_update_at(post: &Post, now: Timestamp) -> Timestamp {
    now.max(post.updates.last().map_or(now, |last| last.at + TimeDelta::MILLISECOND))
}
