//! Tests live evaluation of a single outage whose results arrive late and out of order.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::units::ms;
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::correlation::{
    CheckReport, LatestCheck, MonitorRegion, RegionAssignment, SlotReport, Verdict,
};
use hyperverge_control_core::evaluation::{
    MonitorSnapshot, MonitorState, MonitorWithRegions, RegionReports, evaluate,
};
use hyperverge_control_core::ids::{MonitorId, RegionId};
use hyperverge_control_core::incident::{EventKind, OpenIncident, OutagePhase};
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use proptest::prelude::*;
use serde_json::json;
use std::ops::Range;
use std::sync::Arc;

// All times are in seconds.
const INTERVAL: i64 = 15;
const GROUP_WAIT: i64 = 5;
/// When results stop arriving on time.
const DISCONNECTED_AT: i64 = 300;
/// By this time, every backlog has been delivered for several minutes.
const END: i64 = 900;

/// How an agent delivers its results after losing its connection.
#[derive(Debug, Clone)]
struct Delivery {
    reconnects_at: i64,
    /// Number of old results that are resent before the new results.
    resent_count: usize,
    /// Time between two results from the backlog.
    backlog_pace: i64,
    /// Delay of the results that aren't part of the backlog.
    lag: i64,
}

impl Delivery {
    /// Returns the arrival time of each check in `check_times`.
    fn arrival_times(&self, check_times: &[i64]) -> Vec<i64> {
        let backlog_start = check_times.partition_point(|at| *at < DISCONNECTED_AT);
        let resent_until = self.reconnects_at + self.resent_count as i64 * self.backlog_pace;
        let arrival = |(index, at): (usize, &i64)| match index.checked_sub(backlog_start) {
            None => *at,
            Some(position) if *at < self.reconnects_at => {
                self.reconnects_at + position as i64 * self.backlog_pace
            }
            Some(_) => (at + self.lag).max(resent_until),
        };
        check_times.iter().enumerate().map(arrival).collect()
    }
}

struct Agent {
    check_times: Vec<i64>,
    arrival_times: Vec<i64>,
}

impl Agent {
    fn new(index: i64, delivery: &Delivery) -> Self {
        let check_times: Vec<i64> =
            (0..END / INTERVAL).map(|slot| slot * INTERVAL + index * INTERVAL / 3).collect();
        Self { arrival_times: delivery.arrival_times(&check_times), check_times }
    }

    /// Returns the time up to which all results have arrived.
    fn complete_through(&self, now: i64) -> Timestamp {
        let first_missing = self.arrival_times.iter().position(|at| *at > now);
        Timestamp::from_secs(first_missing.map_or(now, |slot| now.min(self.check_times[slot] - 1)))
    }

    fn reports(&self, region_id: RegionId, outage: &Range<i64>, now: i64) -> RegionReports {
        let slots = || 0..self.check_times.len();
        let started_at = |slot: usize| Timestamp::from_secs(self.check_times[slot]);
        let report = |slot: usize| {
            let has_failed = outage.contains(&self.check_times[slot]);
            SlotReport::Check(CheckReport {
                slot: slot as i64,
                confirmation: None,
                started_at: started_at(slot),
                outcome: if has_failed { Outcome::Fail } else { Outcome::Ok },
                reason: has_failed.then(|| "status".to_owned()),
                message: None,
                failure: None,
            })
        };
        let previous_slot = slots().rfind(|slot| self.arrival_times[*slot] < now);
        RegionReports {
            region_id,
            reports: slots().filter(|slot| self.arrival_times[*slot] == now).map(report).collect(),
            previous_check: previous_slot
                .map(|slot| LatestCheck { slot: slot as i64, started_at: started_at(slot) }),
            failing_agent: None,
        }
    }
}

fn healthy_snapshot(region_count: usize) -> MonitorSnapshot {
    let spec = json!({ "name": "shop", "target": "https://example.com/", "interval": "15s" });
    let region = |index: usize| MonitorRegion {
        region: format!("r{index}"),
        region_id: Some(RegionId::from_u128(index as u128)),
        assignment: Some(RegionAssignment {
            revision: 1,
            first_slot: 0,
            slots: Slots::new(Timestamp::UNIX_EPOCH, ms(INTERVAL * 1_000)),
            predecessor_complete_through: None,
            complete_through: None,
            distrusted: false,
        }),
        row: None,
        mismatch: None,
        vote_exclusion: None,
        failure_rate: None,
    };
    let monitor = MonitorWithRegions {
        monitor_id: MonitorId::nil(),
        revision: 1,
        revised_at: None,
        check_revision: 1,
        spec: Arc::new(MonitorSpec::from_json(spec.to_string().as_bytes()).unwrap()),
        regions: (0..region_count).map(region).collect(),
        recent_checks: Default::default(),
    };
    let state = MonitorState {
        monitor_id: MonitorId::nil(),
        generation: 1,
        verdict: Verdict::Up,
        scope: None,
        since: Timestamp::UNIX_EPOCH,
        turns: Vec::new(),
        settle_until: None,
        recovered_at: None,
        recheck: None,
    };
    MonitorSnapshot { monitor, state, incident: None, results_delayed_until: None }
}

/// Evaluates the monitor and stores the changes in `snapshot`. Returns a description of the
/// incident's change, if any.
fn evaluate_and_store(
    snapshot: &mut MonitorSnapshot,
    reports: &[RegionReports],
    now: i64,
) -> Option<String> {
    let at = Timestamp::from_secs(now);
    let mut loaded = snapshot.clone();
    let changes = evaluate(&mut loaded, reports, ms(GROUP_WAIT * 1_000), at);
    snapshot.monitor.recent_checks = loaded.monitor.recent_checks;
    for (region_id, row) in changes.rows {
        let mut regions = snapshot.monitor.regions.iter_mut();
        regions.find(|region| region.region_id == Some(region_id)).unwrap().row = row;
    }
    if let Some(state) = changes.state {
        snapshot.state = state;
    }

    let change = changes.change?;
    snapshot.incident = (change.kind() != EventKind::Resolved)
        .then(|| OpenIncident::after_change(snapshot.incident.as_ref(), &change, at));
    Some(format!("{now}: {} ({}): {}", change.kind(), change.verdict, change.summary))
}

/// Sends, delays or drops the outage alert once it is due.
fn process_alert(snapshot: &mut MonitorSnapshot, now: i64) {
    let Some(incident) = &mut snapshot.incident else { return };
    let is_pending = matches!(incident.phase, OutagePhase::Due | OutagePhase::Suppressed);
    if is_pending && now - incident.changed_at.as_secs() >= GROUP_WAIT {
        incident.phase = match snapshot.state.verdict {
            Verdict::Down => OutagePhase::Announced,
            Verdict::Unknown => OutagePhase::Suppressed,
            Verdict::Up | Verdict::Degraded => OutagePhase::None,
        };
    }
}

/// Plays one outage, and returns the final snapshot and the incidents' changes.
fn play(outage: &Range<i64>, deliveries: &[Delivery]) -> (MonitorSnapshot, Vec<String>) {
    let agents: Vec<Agent> =
        (0..).zip(deliveries).map(|(index, delivery)| Agent::new(index, delivery)).collect();
    let mut snapshot = healthy_snapshot(agents.len());
    let mut timeline = Vec::new();
    for now in DISCONNECTED_AT..END - INTERVAL {
        let mut reports = Vec::new();
        for (agent, region) in agents.iter().zip(&mut snapshot.monitor.regions) {
            region.assignment.as_mut().unwrap().complete_through =
                Some(agent.complete_through(now));
            reports.push(agent.reports(region.region_id.unwrap(), outage, now));
        }
        reports.retain(|region| !region.reports.is_empty());
        timeline.extend(evaluate_and_store(&mut snapshot, &reports, now));
        process_alert(&mut snapshot, now);
    }
    (snapshot, timeline)
}

fn arb_delivery() -> impl Strategy<Value = Delivery> {
    (0..180i64, 0..8usize, 0..12i64, 0..60i64).prop_map(
        |(absence, resent_count, backlog_pace, lag)| Delivery {
            reconnects_at: DISCONNECTED_AT + absence,
            resent_count,
            backlog_pace,
            lag,
        },
    )
}

#[test]
fn outage_that_two_regions_report_late_is_not_flapping() {
    let on_time =
        Delivery { reconnects_at: DISCONNECTED_AT, resent_count: 0, backlog_pace: 0, lag: 0 };
    let late = |reconnects_at, backlog_pace| Delivery {
        reconnects_at,
        resent_count: 7,
        backlog_pace,
        lag: 0,
    };
    let (snapshot, timeline) = play(&(300..345), &[on_time, late(380, 2), late(381, 4)]);

    // The first region's incident resolves before the others report the same failure.
    let count = |text: &str| timeline.iter().filter(|entry| entry.contains(text)).count();
    assert_eq!([": opened (", ": resolved ("].map(count), [2, 2], "{timeline:#?}");
    assert!(snapshot.incident.is_none(), "{timeline:#?}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn single_outage_leaves_no_incident_open_however_late_its_results_are(
        start in DISCONNECTED_AT..DISCONNECTED_AT + 80,
        duration in 30..100i64,
        deliveries in prop::collection::vec(arb_delivery(), 1..4),
    ) {
        let (snapshot, timeline) = play(&(start..start + duration), &deliveries);
        prop_assert!(snapshot.incident.is_none(), "{timeline:#?}");
    }
}
