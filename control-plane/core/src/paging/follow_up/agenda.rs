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

/// The threads of an organisation as they were last read, and until when they needed nothing.
#[derive(Debug, Default)]
pub struct Agenda(BTreeMap<Uuid, (ThreadSummary, i64)>);

impl Agenda {
    /// The threads to decide about, in pages of `most` incidents. A larger thread has a page of its
    /// own. The first page has the smallest ones. Those follow that may have been due longest, so
    /// each gets its turn if a round ends early.
    pub fn pages(
        &mut self,
        mut all: Vec<ThreadSummary>,
        most: i64,
        now: i64,
    ) -> Vec<Vec<ThreadSummary>> {
        // A later time comes from before the clock was set back.
        let known = all.iter().filter_map(|thread| self.0.remove_entry(&thread.id));
        self.0 = known.filter(|(_, (_, until))| *until <= now + IDLE_MS[0]).collect();
        all.retain(|it| self.0.get(&it.id).is_none_or(|(was, until)| was != it || *until <= now));
        all.sort_unstable();
        let mut sum = 0;
        let smallest = all.iter().take_while(|thread| {
            sum += thread.incidents;
            sum <= most
        });
        let smallest = smallest.count();
        all[smallest..].sort_by_key(|thread| self.0.get(&thread.id).map(|(_, until)| *until));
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
        self.0.extend(threads.iter().map(|thread| (thread.id, (*thread, until))));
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

    fn thread(incidents: i64) -> ThreadSummary {
        ThreadSummary { incidents, id: Uuid::from_u128(incidents as u128), events: 1 }
    }

    #[test]
    fn changing_threads_take_turns_after_the_smallest() {
        let (mut agenda, mut turns) = (Agenda::default(), Vec::new());
        for now in 0..4 {
            let all = [1, 20, 30, 40].map(|size| ThreadSummary { events: now, ..thread(size) });
            let read = agenda.pages(all.to_vec(), 10, now)[..2].concat();
            agenda.postpone(&read, now + 60_000);
            turns.push((read[0].incidents, read[1].incidents));
        }
        assert_eq!(turns, [(1, 20), (1, 30), (1, 40), (1, 20)]);
    }

    #[test]
    fn postponed_thread_returns_with_a_change_or_at_its_time() {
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
