//! Tests for replays and backtests of periods in which agents were distrusted.

use crate::ingest::backtest::tick;
use crate::ingest::fleet::{Fleet, row};
use hyperverge_control_base::clock;
use hyperverge_control_core::backtest::BacktestParams;
use hyperverge_control_core::correlation::{Evaluation, RegionState, Verdict};
use hyperverge_control_core::history::{Replay, ReplayPolicy};
use hyperverge_control_core::ids::{MonitorId, ProcessId};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_scheduler::correlator::{Correlator, round};
use hyperverge_control_services::backtest::backtest;
use hyperverge_control_store::history::{self, LoadOptions};
use hyperverge_control_store::{monitors, params, states};
use hyperverge_protocol::monitor::{MonitorSpec, Quorum};
use hyperverge_protocol::wire::Outcome;
use hyperverge_test_servers::back_ends::on_both;

/// Number of monitors per agent in the faulty region. An agent regains trust even if one monitor in
/// four is still failing.
const MONITORS: usize = 4;

/// A fixture with one region whose two agents fail together, and two healthy single-agent regions.
struct Broken {
    fleet: Fleet,
    /// The ID under which the correlator's lease is held.
    holder: ProcessId,
    /// Monitor IDs, grouped by faulty agent. The first monitor in each group fails for longest.
    monitors: Vec<MonitorId>,
    /// Snapshots of live evaluations, as `(time, monitor ID, evaluation)`.
    seen: Vec<(Timestamp, MonitorId, Evaluation)>,
}

impl Broken {
    async fn new(mut fleet: Fleet) -> Self {
        // Keep the agents close to the current time, because nothing is inferred from the silence
        // of an agent that lags far behind.
        fleet.slot += 80;
        let mut monitors = Vec::new();
        for number in 0..2 * MONITORS {
            if number == MONITORS {
                // Assign the remaining monitors to the region's second agent.
                fleet.enrol_beside(0, 7).await;
                let last = fleet.probes.len() - 1;
                fleet.probes.swap(0, last);
            }

            let others = if number < MONITORS { 3 } else { 4 };
            let target = format!("https://www.site-{number}.example/");
            let all = fleet.probes.split_off(3);
            assert_eq!(all.len(), others - 3);
            monitors.push(fleet.monitor_of(&format!("m{number}"), &target).await);
            fleet.probes.extend(all);
        }

        let mut broken = Self { fleet, holder: clock::new_id(), monitors, seen: Vec::new() };
        broken.any().await;
        broken
    }

    /// Sets every monitor's quorum to a single region.
    async fn any(&mut self) {
        let mut tx = self.fleet.shared.store.begin().await.unwrap();
        for monitor in &self.monitors {
            let organisation = self.fleet.organisation;
            let known = monitors::get(&mut tx, organisation, *monitor).await.unwrap().unwrap();
            let mut spec: MonitorSpec = known.spec;
            spec.policy.quorum = Quorum::Any;
            let text = serde_json::to_string(&spec).unwrap();
            for sql in [
                "UPDATE monitors SET open_spec = $1 WHERE id = $2",
                "UPDATE monitor_revisions SET open_spec = $1 WHERE monitor_id = $2",
            ] {
                tx.execute(sql, params![&text, *monitor]).await.unwrap();
            }
        }
        tx.commit().await.unwrap();
    }

    /// Reports `slots` slots from every agent. The faulty agents report failures for the `failing`
    /// monitors.
    async fn report(&mut self, slots: i64, bad: &[MonitorId]) {
        let from = self.fleet.slot;
        for probe in 0..self.fleet.probes.len() {
            let own: Vec<MonitorId> = match probe {
                0 => self.monitors[MONITORS..].to_vec(),
                3 => self.monitors[..MONITORS].to_vec(),
                _ => self.monitors.clone(),
            };
            let at_fault = probe == 0 || probe == 3;

            let mut rows = Vec::new();
            for monitor in own {
                let fails = at_fault && bad.contains(&monitor);
                let outcome = if fails { Outcome::Fail } else { Outcome::Ok };
                rows.extend((from..from + slots).map(|slot| row(monitor, slot, outcome)));
            }

            let count = rows.len() as u32;
            assert_eq!(self.fleet.report(probe, rows).await, (count, 0, 0));
            self.look().await;
        }
        self.fleet.slot += slots;
    }

    async fn correlate(&mut self) {
        // Use a fresh correlator, so that it compares the agents on every call.
        let mut correlator = Correlator::new(self.holder);
        round(&self.fleet.shared, &mut correlator).await.unwrap();
        self.look().await;
    }

    /// Records the current evaluation of every monitor.
    async fn look(&mut self) {
        tick(&self.fleet).await;
        let mut tx = self.fleet.shared.store.read().await.unwrap();
        let now = tx.now().await.unwrap();
        let organisation = self.fleet.organisation;
        for monitor in states::load_monitors(&mut tx, organisation, &self.monitors).await.unwrap() {
            self.seen.push((now, monitor.monitor_id, monitor.compute_verdict(now, Verdict::Up)));
        }
        drop(tx);
        tick(&self.fleet).await;
    }

    /// Backdates the loss of trust, so that the agents can be trusted again.
    async fn suppression_is_over(&self) {
        let sql = "UPDATE agents SET discredited_at = 1 WHERE discredited_at IS NOT NULL";
        self.fleet.execute(sql).await;
    }
}

#[tokio::test]
async fn what_is_rebuilt_knows_whom_nobody_believed() {
    on_both(async |store| {
        let mut broken = Broken::new(Fleet::new(store, 3).await).await;
        broken.report(3, &[]).await;
        let all = broken.monitors.clone();
        broken.report(2, &all).await;
        broken.correlate().await;
        let about: Vec<_> = broken.fleet.incidents().await;
        let about: Vec<_> =
            about.iter().filter(|one| one.subject_kind != SubjectKind::Monitor).collect();
        assert_eq!(about.len(), 1, "both agents broke together");
        assert_eq!(about[0].subject_kind, SubjectKind::Region);

        broken.report(1, &all).await;
        let stubborn = [all[0], all[MONITORS]];
        broken.suppression_is_over().await;
        broken.report(1, &stubborn).await;
        broken.correlate().await;
        broken.report(1, &stubborn).await;

        let doubted =
            |at: &Evaluation| at.regions.iter().any(|region| region.state == RegionState::Unknown);
        assert!(broken.seen.iter().any(|(_, _, at)| doubted(at)), "nobody lost a vote");
        let (_, _, last) = broken.seen.last().unwrap();
        assert_eq!(last.down, 0, "the votes are given back");

        let organisation_id = broken.fleet.organisation;
        let mut tx = broken.fleet.shared.store.read().await.unwrap();
        for (at, monitor, stood) in &broken.seen {
            let depth = LoadOptions { max_results: 10_000, max_missed_ranges: 1_000, include_messages: true };
            let (_, past, _) =
                history::load_as_of(&mut tx, organisation_id, *monitor, *at, depth).await.unwrap();
            let mut replay = Replay::new(&past, ReplayPolicy::Historical);
            replay.run_until(*at);
            assert_eq!(replay.evaluation().as_ref(), Some(stood));
        }
        drop(tx);

        for monitor in stubborn {
            let tx = broken.fleet.shared.store.read().await.unwrap();
            let report = backtest(tx, organisation_id, monitor, broken.question(monitor).await);
            let report = report.await.unwrap();
            assert_eq!(report.current.len(), 1, "withdrawn with the votes: {:?}", report.current);
            assert!(report.current.iter().all(|outage| outage.notifications.is_empty()), "{report:?}");
            assert_eq!(report.current[0].resolved_at, report.actual[0].resolved_at);
        }
    })
    .await;
}

impl Broken {
    /// Builds a backtest of the current policy that runs long enough for all delayed notifications
    /// to be due.
    async fn question(&self, monitor: MonitorId) -> BacktestParams {
        let mut tx = self.fleet.shared.store.read().await.unwrap();
        let organisation = self.fleet.organisation;
        let known = monitors::get(&mut tx, organisation, monitor).await.unwrap().unwrap();
        let now = tx.now().await.unwrap();
        let (proposed, present) = (known.spec.clone(), known.spec);
        let (from, until) = (now - TimeDelta::from_mins(10), now + TimeDelta::from_mins(1));
        BacktestParams { proposed, current: present, from, until, group_wait: TimeDelta::from_secs(10) }
    }
}
