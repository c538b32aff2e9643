//! Chooses what to follow up in a large outage: threads that have changed, or may be due.

use super::{FollowUpSnapshot, follow_up};
use std::collections::BTreeMap;
use uuid::Uuid;

/// How long an unchanged thread is left alone, the longest time first, ms.
const IDLE_MS: [i64; 2] = [60_000, 15_000];

/// A group, or an incident without one. Its numbers change with each event of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ThreadSummary {
    pub incidents: i64,
    pub id: Uuid,
    pub events: i64,
}

/// The threads of an organisation that need nothing, and until when.
#[derive(Debug, Default)]
pub struct Agenda(BTreeMap<ThreadSummary, i64>);

impl Agenda {
    /// The threads to decide about, the smallest first, in pages of `most` incidents. A larger
    /// thread has a page of its own.
    pub fn pages(
        &mut self,
        mut all: Vec<ThreadSummary>,
        most: i64,
        now: i64,
    ) -> Vec<Vec<ThreadSummary>> {
        // A later time comes from before the clock was set back.
        self.0.retain(|_, until| (now + 1..=now + IDLE_MS[0]).contains(until));
        all.retain(|thread| !self.0.contains_key(thread));
        all.sort_unstable();
        let (mut pages, mut room) = (Vec::<Vec<ThreadSummary>>::new(), 0);
        for thread in all {
            match pages.last_mut().filter(|_| thread.incidents <= room) {
                Some(page) => page.push(thread),
                None => {
                    pages.push(vec![thread]);
                    room = most;
                }
            }
            room -= thread.incidents;
        }
        pages
    }

    /// Leaves these threads out until `until`, unless they change.
    pub fn postpone(&mut self, threads: &[ThreadSummary], until: i64) {
        self.0.extend(threads.iter().map(|thread| (*thread, until)));
    }
}

/// Until when time alone makes nothing due, if nothing is due at `now`.
pub fn idle_until(mut snapshot: FollowUpSnapshot, now: i64) -> i64 {
    let is_idle = |then: &i64| {
        snapshot.recipients.at = *then;
        follow_up(&snapshot, "", *then).notices.is_empty()
    };
    IDLE_MS.into_iter().map(|ms| now + ms).find(is_idle).unwrap_or(now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn postponed_thread_returns_with_a_change_or_at_its_time() {
        let thread = |incidents| ThreadSummary { incidents, id: Uuid::nil(), events: 1 };
        let ([small, other, large], mut agenda) = ([1, 9, 50].map(thread), Agenda::default());
        assert_eq!(
            agenda.pages(vec![large, small, other], 10, 0),
            [vec![small, other], vec![large]]
        );
        for now in [60_000, -1] {
            agenda.postpone(&[small, large], 60_000);
            let changed = ThreadSummary { events: 2, ..small };
            assert_eq!(agenda.pages(vec![changed, large], 10, 59_999), [[changed]]);
            assert_eq!(agenda.pages(vec![large], 10, now), [[large]]);
        }
    }
}
