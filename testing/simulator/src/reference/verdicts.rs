//! Checks that each verdict agrees with the received results at all times, and never gets stuck.

use super::course::{Course, TRANSACTIONS, slowest};
use super::observed::{Age, Observed};
use super::silence::Silence;
use super::{At, fewest_votes, rates, was_changed_lately};
use crate::scenario::FaultKind;
use crate::world::cast::{Cast, MonitorIndex};
use crate::world::truth::Failure;
use hyperverge_control_core::correlation::Verdict;

/// Maximum time that a verdict may lag behind the results, excluding transaction time, in
/// milliseconds. A region that has caught up is only evaluated in a later round.
const LAG_MS: i64 = 10_000;
/// A vote within this many milliseconds of becoming stale may or may not be counted.
const OLD_MS: i64 = 5_000;

/// The time at which each kind of verdict mismatch started.
#[derive(Debug, Default, Clone, Copy)]
struct Since {
    missed: Option<i64>,
    invented: Option<i64>,
    failing: Option<i64>,
}

/// Compares stored verdicts with the received results and the ground truth.
#[derive(Debug)]
pub(super) struct Verdicts {
    since: Vec<Since>,
    /// Number of verdicts compared so far.
    pub(super) compared: u64,
}

impl Verdicts {
    pub(super) fn new(cast: &Cast) -> Self {
        Self { since: vec![Since::default(); cast.monitors.len()], compared: 0 }
    }

    /// Checks every monitor's verdict. Stale verdicts are tolerated while the control plane is
    /// unavailable.
    pub(super) fn tick(
        &mut self,
        at: &At<'_>,
        (observed, silence, course): (&Observed, &mut Silence, &Course),
        ours: bool,
    ) -> Vec<String> {
        let mut broken = Vec::new();
        for monitor in 0..self.since.len() {
            let Some(state) = at.control.db.monitor_states.get(&monitor) else { continue };
            let watched = &at.cast.monitors[monitor];
            if !watched.spec.enabled && state.verdict != Verdict::Unknown {
                broken.push(format!("{} is {} and paused", watched.name(), state.verdict));
            }
            if !watched.spec.enabled || was_changed_lately(at, monitor) {
                self.since[monitor] = Since::default();
                silence.excused(monitor);
                continue;
            }

            self.compared += 1;
            broken.extend(rates::tick(at, course, monitor));
            if rates::has_rate(at, monitor) {
                self.since[monitor] = Since::default();
            }
            broken.extend(self.differs(at, observed, monitor, state.verdict, ours));
            broken.extend(self.overlooked(at, course, monitor, state.verdict));
            if state.verdict == Verdict::Up && !ours {
                broken.extend(silence.stays_up(at, monitor));
            } else {
                silence.excused(monitor);
            }
        }
        broken
    }

    fn differs(
        &mut self,
        at: &At<'_>,
        observed: &Observed,
        monitor: MonitorIndex,
        stored: Verdict,
        ours: bool,
    ) -> Option<String> {
        let (needed, name) = (at.cast.monitors[monitor].needed, at.cast.monitors[monitor].name());
        let lag = LAG_MS + TRANSACTIONS * at.cast.transaction;
        let since = &mut self.since[monitor];
        let current = |region: &usize| observed.is_current(at, monitor, *region);
        let votes = || observed.present_votes(at, monitor, Age::Within(-OLD_MS));
        let missed =
            stored != Verdict::Down && votes().iter().filter(|it| current(it)).count() >= needed;
        let invented = stored == Verdict::Down
            && !ours
            && observed.votes(at, monitor, Age::Within(0)).len() < fewest_votes(at, monitor).1;

        lasts(&mut since.missed, missed, at.now, lag)
            .map(|()| {
                let rows = at.control.db.region_states.range((monitor, 0)..(monitor + 1, 0));
                let rows: Vec<_> = rows.collect();
                format!("{name} is {stored} though {needed} regions say that it is down: {rows:?}")
            })
            .or_else(|| {
                lasts(&mut since.invented, invented, at.now, lag)
                    .map(|()| format!("{name} stays down without the {needed} votes it needs"))
            })
    }

    /// Returns a violation if the target really fails in a quorum of regions and is still not down
    /// after the detection deadline.
    fn overlooked(
        &mut self,
        at: &At<'_>,
        course: &Course,
        monitor: MonitorIndex,
        stored: Verdict,
    ) -> Option<String> {
        let watched = &at.cast.monitors[monitor];
        let surely = at.truth.hitting_at(monitor, at.now).filter(|extent| {
            extent.failure == Failure::Down && extent.share >= 1.0 && extent.kind != FaultKind::Flap
        });
        let surely: Vec<_> = surely.collect();

        // Ignore distrusted agents, which temporarily have no vote.
        let votes = |region: &usize| {
            let seat = at.control.db.current.get(&(monitor, *region));
            seat.is_some_and(|seat| at.control.db.distrusted.get(&seat.agent).is_none())
        };
        let hit =
            |region: &&usize| votes(region) && surely.iter().any(|it| it.regions.contains(region));
        let count = watched.seats.iter().filter(hit).count();

        let known_to_be = surely.iter().any(|extent| course.is_ambiguous(at, extent, monitor));
        let wrong = count >= watched.needed && stored != Verdict::Down && !known_to_be;
        let since = &mut self.since[monitor].failing;
        let began = since.unwrap_or(at.now);
        let wrong = wrong && !course.is_ours(began, at.now);
        lasts(since, wrong, at.now, slowest(watched)).map(|()| {
            format!("{} hurts in {count} regions since {began} ms and is {stored}", watched.name())
        })
    }
}

/// Tracks in `since` how long `condition` has been true. Returns `Some` only in the second in which
/// that duration reaches `timeout_ms`.
pub(super) fn lasts(since: &mut Option<i64>, wrong: bool, now: i64, patience: i64) -> Option<()> {
    if !wrong {
        *since = None;
        return None;
    }
    let first = *since.get_or_insert(now);
    (patience..patience + 1_000).contains(&(now - first)).then_some(())
}
