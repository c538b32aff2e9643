//! Decides in which order one recipient gets the notifications of one incident.
//!
//! A *lane* has the deliveries of one incident to one recipient of one channel:
//!
//! - The earliest that waits is sent first, so that nobody is notified of an end before the
//!   beginning.
//! - If the incident is over and no earlier delivery can have arrived, the notification of the end
//!   reports everything. The earlier ones are *superseded*, which counts as delivered.
//! - A delivery that may have arrived is never superseded. The recipient may have it, and would
//!   miss its end.
//! - A dead letter does not delay later deliveries. Resent ones keep their order among themselves,
//!   and open no alert that is over.

use super::NoticeKind;
use crate::ids::DeliveryId;
use crate::time::Timestamp;

/// The state of a delivery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeliveryState {
    Pending,
    Delivered,
    /// All attempts failed. It can be resent.
    Dead,
    /// Somebody decided that it is not needed.
    Discarded,
    /// A later notification includes it.
    Superseded,
}

/// A word that is no state of a delivery.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a state of a delivery")]
pub struct UnknownDeliveryState(pub String);

const STATES: [(DeliveryState, &str); 5] = [
    (DeliveryState::Pending, "pending"),
    (DeliveryState::Delivered, "delivered"),
    (DeliveryState::Dead, "dead"),
    (DeliveryState::Discarded, "discarded"),
    (DeliveryState::Superseded, "superseded"),
];

impl std::str::FromStr for DeliveryState {
    type Err = UnknownDeliveryState;

    fn from_str(word: &str) -> Result<Self, Self::Err> {
        let found = STATES.iter().find(|(_, name)| *name == word);
        found.map(|(state, _)| *state).ok_or_else(|| UnknownDeliveryState(word.to_owned()))
    }
}

impl std::fmt::Display for DeliveryState {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let name = STATES.iter().find(|(state, _)| state == self).map_or("", |(_, name)| name);
        f.write_str(name)
    }
}

/// A delivery, with what its order depends on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LaneRow {
    pub id: DeliveryId,
    pub event_number: i64,
    pub kind: NoticeKind,
    pub state: DeliveryState,
    pub attempts: u32,
    pub next_at: Timestamp,
    /// A sender has claimed it.
    pub leased: bool,
    pub outcome_unknown: bool,
    /// It was a dead letter, and somebody resends it.
    pub replayed: bool,
}

impl LaneRow {
    fn waits(&self) -> bool {
        self.state == DeliveryState::Pending && !self.replayed
    }

    /// Whether it certainly did not arrive, and will not be retried.
    fn never_arrived(&self) -> bool {
        match self.state {
            // A delivery that became part of a summary has `outcome_unknown` set.
            DeliveryState::Superseded | DeliveryState::Dead | DeliveryState::Discarded => {
                !self.outcome_unknown
            }
            DeliveryState::Pending | DeliveryState::Delivered => false,
        }
    }
}

/// What to do in a lane now.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LanePlan {
    /// Deliveries that the sent one includes.
    pub supersede: Vec<DeliveryId>,
    /// The delivery to send.
    pub send: Option<DeliveryId>,
    /// It reports an end, and the notification of the beginning never arrived.
    pub opening_included: bool,
}

/// Decides which delivery of a lane is sent now. Rows may come in any order.
pub fn plan_lane(rows: &[LaneRow], now: Timestamp) -> LanePlan {
    let mut waiting: Vec<&LaneRow> = rows.iter().filter(|row| row.waits()).collect();
    waiting.sort_by_key(|row| row.event_number);
    let Some((last, earlier)) = waiting.split_last() else { return LanePlan::default() };
    if waiting.iter().any(|row| row.leased) {
        return LanePlan::default();
    }
    let collapses = last.kind == NoticeKind::Resolved
        && last.attempts == 0
        && earlier.iter().all(|row| !row.outcome_unknown);
    let (first, supersede): (&LaneRow, Vec<DeliveryId>) = if collapses && last.next_at <= now {
        (last, earlier.iter().map(|row| row.id).collect())
    } else {
        (earlier.first().unwrap_or(last), Vec::new())
    };
    if first.next_at > now {
        return LanePlan::default();
    }
    LanePlan {
        opening_included: tells_the_opening(first, rows, &supersede),
        supersede,
        send: Some(first.id),
    }
}

/// Whether the notification of an end is the first that the recipient gets. Decided before its
/// first attempt, so that every attempt says the same.
fn tells_the_opening(first: &LaneRow, rows: &[LaneRow], superseded: &[DeliveryId]) -> bool {
    // After many reminders, the opening is not among the rows that are read.
    let mut openings =
        rows.iter().filter(|row| matches!(row.kind, NoticeKind::Opened | NoticeKind::Reminder));
    first.kind == NoticeKind::Resolved
        && first.attempts == 0
        && openings.all(|row| superseded.contains(&row.id) || row.never_arrived())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::ts;
    use proptest::prelude::*;

    fn row(event_number: i64, kind: NoticeKind) -> LaneRow {
        LaneRow {
            id: DeliveryId::from_u128(u128::from(event_number.unsigned_abs())),
            event_number,
            kind,
            state: DeliveryState::Pending,
            attempts: 0,
            next_at: ts(0),
            leased: false,
            outcome_unknown: false,
            replayed: false,
        }
    }

    fn opened() -> LaneRow {
        row(1, NoticeKind::Opened)
    }

    fn resolved() -> LaneRow {
        row(3, NoticeKind::Resolved)
    }

    #[test]
    fn undelivered_opening_is_included_in_resolution() {
        let failed = LaneRow { attempts: 3, next_at: ts(60_000), ..opened() };
        for first in [opened(), failed] {
            let plan = plan_lane(&[first.clone(), resolved()], ts(10));
            assert_eq!(plan.supersede, [first.id]);
            assert_eq!(plan.send, Some(resolved().id));
            assert!(plan.opening_included);
        }
    }

    #[test]
    fn an_opening_that_may_have_arrived_goes_first_and_alone() {
        let unknown =
            LaneRow { attempts: 1, outcome_unknown: true, next_at: ts(60_000), ..opened() };
        assert_eq!(plan_lane(&[unknown.clone(), resolved()], ts(10)), LanePlan::default());
        let plan = plan_lane(&[unknown.clone(), resolved()], ts(60_000));
        assert_eq!((plan.send, plan.supersede.len()), (Some(unknown.id), 0));
    }

    #[test]
    fn while_one_is_being_sent_the_lane_waits() {
        let sending = LaneRow { leased: true, attempts: 1, outcome_unknown: true, ..opened() };
        assert_eq!(plan_lane(&[sending, resolved()], ts(10)), LanePlan::default());
    }

    #[test]
    fn a_dead_opening_blocks_nothing_and_the_end_tells_it_unless_it_may_have_arrived() {
        for (outcome_unknown, included) in [(false, true), (true, false)] {
            let dead =
                LaneRow { state: DeliveryState::Dead, attempts: 22, outcome_unknown, ..opened() };
            let plan = plan_lane(&[dead, resolved()], ts(10));
            assert_eq!((plan.send, plan.opening_included), (Some(resolved().id), included));
        }
    }

    #[test]
    fn a_replayed_letter_holds_nobody_up_and_is_not_swallowed() {
        let replayed = LaneRow { replayed: true, next_at: ts(99_999), ..opened() };
        let plan = plan_lane(&[replayed, resolved()], ts(10));
        assert_eq!((plan.send, plan.supersede.len()), (Some(resolved().id), 0));
    }

    fn rows() -> impl Strategy<Value = Vec<LaneRow>> {
        let one = (
            prop_oneof![
                3 => Just(DeliveryState::Pending),
                1 => Just(DeliveryState::Delivered),
                1 => Just(DeliveryState::Dead),
                1 => Just(DeliveryState::Superseded),
            ],
            0u32..4,
            0i64..100,
            proptest::bool::weighted(0.1),
            proptest::bool::weighted(0.3),
            proptest::bool::weighted(0.1),
        );
        (proptest::collection::vec(one, 1..6), any::<bool>()).prop_map(|(facts, ends)| {
            let last = facts.len();
            let number = |index: usize| i64::try_from(index).unwrap() + 1;
            facts
                .into_iter()
                .enumerate()
                .map(|(index, (state, attempts, next_at, leased, unknown, replayed))| LaneRow {
                    state,
                    attempts,
                    next_at: ts(next_at),
                    leased: leased && state == DeliveryState::Pending,
                    outcome_unknown: unknown && attempts > 0,
                    replayed,
                    ..row(
                        number(index),
                        match index {
                            0 => NoticeKind::Opened,
                            _ if ends && index + 1 == last => NoticeKind::Resolved,
                            _ => NoticeKind::Widened,
                        },
                    )
                })
                .collect()
        })
    }

    proptest! {
        #[test]
        fn the_order_holds_and_nothing_that_may_have_arrived_is_swallowed(rows in rows(), now in 0i64..120) {
            let plan = plan_lane(&rows, ts(now));
            let find = |id: DeliveryId| rows.iter().find(|row| row.id == id).expect("one of them");
            for id in &plan.supersede {
                let swallowed = find(*id);
                prop_assert!(!swallowed.outcome_unknown && !swallowed.leased);
                prop_assert_eq!(swallowed.state, DeliveryState::Pending);
                prop_assert!(plan.send.is_some(), "swallowed only by one that goes");
            }
            if let Some(id) = plan.send {
                let sent = find(id);
                prop_assert!(
                    sent.state == DeliveryState::Pending && !sent.leased && sent.next_at <= ts(now)
                );
                for earlier in rows.iter().filter(|row| row.waits() && row.event_number < sent.event_number) {
                    prop_assert!(plan.supersede.contains(&earlier.id));
                }
                prop_assert!(plan.supersede.is_empty() || sent.kind == NoticeKind::Resolved);
                if sent.attempts > 0 {
                    prop_assert!(!plan.opening_included, "what was attempted no longer changes");
                }
            }
        }

        #[test]
        fn a_lane_always_comes_to_its_end(rows in rows()) {
            // Every claim is accepted and every lease ends: nothing may wait for ever.
            let mut rows = rows;
            for _ in 0..=rows.len() {
                rows.iter_mut().for_each(|row| row.leased = false);
                let plan = plan_lane(&rows, ts(1_000));
                for row in &mut rows {
                    if plan.supersede.contains(&row.id) {
                        row.state = DeliveryState::Superseded;
                    }
                    if plan.send == Some(row.id) {
                        row.state = DeliveryState::Delivered;
                    }
                }
            }
            prop_assert!(!rows.iter().any(LaneRow::waits));
        }
    }
}
