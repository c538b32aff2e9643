//! Tests for replays and backtests of periods in which faulty agents' failure reports were ignored.

use crate::ingest::backtest::wait_for_clock_tick;
use crate::ingest::fleet::{Fleet, row};
use hyperverge_control_base::clock;
use hyperverge_control_core::backtest::BacktestParams;
use hyperverge_control_core::correlation::{Evaluation, RegionState, Verdict};
use hyperverge_control_core::history::{Replay, ReplayPolicy};
use hyperverge_control_core::ids::{MonitorId, ProcessId};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_scheduler::correlator::{Correlator, run_once};
use hyperverge_control_services::backtest::backtest;
use hyperverge_control_store::history::{self, LoadOptions};
use hyperverge_control_store::{monitors, params, states};
use hyperverge_protocol::monitor::{MonitorSpec, Quorum};
use hyperverge_protocol::wire::Outcome;
use hyperverge_test_servers::back_ends::on_both_databases;

/// Number of monitors per agent in the faulty region. An agent is considered reliable again even if
/// one monitor in four is still failing.
const MONITORS_PER_AGENT: usize = 4;

/// A fixture with one region whose two agents fail together, and two healthy single-agent regions.
struct FaultyRegionFixture {
    fleet: Fleet,
    /// The ID under which the correlator's lease is held.
    lease_holder: ProcessId,
    /// Monitor IDs, grouped by faulty agent. The first monitor in each group fails for longest.
    monitors: Vec<MonitorId>,
    /// Snapshots of live evaluations, as `(time, monitor ID, evaluation)`.
    snapshots: Vec<(Timestamp, MonitorId, Evaluation)>,
}

impl FaultyRegionFixture {
    async fn new(mut fleet: Fleet) -> Self {
        // Move the agents' checks close to the current time. If an agent lags far behind, the
        // server draws no conclusions from its lack of reports.
        fleet.slot += 80;
        let mut monitors = Vec::new();
        for number in 0..2 * MONITORS_PER_AGENT {
            if number == MONITORS_PER_AGENT {
                // Assign the remaining monitors to the region's second agent.
                fleet.enrol_in_same_region(0, 7).await;
                let last_index = fleet.agents.len() - 1;
                fleet.agents.swap(0, last_index);
            }

            let agent_count = if number < MONITORS_PER_AGENT { 3 } else { 4 };
            let target = format!("https://www.site-{number}.example/");
            let spare_agents = fleet.agents.split_off(3);
            assert_eq!(spare_agents.len(), agent_count - 3);
            monitors.push(fleet.add_monitor_with_target(&format!("m{number}"), &target).await);
            fleet.agents.extend(spare_agents);
        }

        let mut fixture =
            Self { fleet, lease_holder: clock::new_id(), monitors, snapshots: Vec::new() };
        fixture.set_quorum_to_any().await;
        fixture
    }

    /// Configures every monitor to count as down as soon as one region fails.
    async fn set_quorum_to_any(&mut self) {
        let mut tx = self.fleet.shared.store.begin().await.unwrap();
        for monitor in &self.monitors {
            let organisation = self.fleet.organisation;
            let stored_monitor =
                monitors::get(&mut tx, organisation, *monitor).await.unwrap().unwrap();
            let mut spec: MonitorSpec = stored_monitor.spec;
            spec.policy.quorum = Quorum::Any;
            let spec_json = serde_json::to_string(&spec).unwrap();
            for sql in [
                "UPDATE monitors SET open_spec = $1 WHERE id = $2",
                "UPDATE monitor_revisions SET open_spec = $1 WHERE monitor_id = $2",
            ] {
                tx.execute(sql, params![&spec_json, *monitor]).await.unwrap();
            }
        }
        tx.commit().await.unwrap();
    }

    /// Reports `check_count` checks from every agent. The faulty agents report failures for
    /// `failing_monitors`.
    async fn report(&mut self, check_count: i64, failing_monitors: &[MonitorId]) {
        let start_slot = self.fleet.slot;
        for agent in 0..self.fleet.agents.len() {
            let assigned_monitors: Vec<MonitorId> = match agent {
                0 => self.monitors[MONITORS_PER_AGENT..].to_vec(),
                3 => self.monitors[..MONITORS_PER_AGENT].to_vec(),
                _ => self.monitors.clone(),
            };
            let is_faulty = agent == 0 || agent == 3;

            let mut rows = Vec::new();
            for monitor in assigned_monitors {
                let should_fail = is_faulty && failing_monitors.contains(&monitor);
                let outcome = if should_fail { Outcome::Fail } else { Outcome::Ok };
                rows.extend(
                    (start_slot..start_slot + check_count).map(|slot| row(monitor, slot, outcome)),
                );
            }

            let count = rows.len() as u32;
            assert_eq!(self.fleet.report(agent, rows).await, (count, 0, 0));
            self.take_snapshot().await;
        }
        self.fleet.slot += check_count;
    }

    async fn correlate(&mut self) {
        // Use a fresh correlator, so that it compares the agents on every call.
        let mut correlator = Correlator::new(self.lease_holder);
        run_once(&self.fleet.shared, &mut correlator).await.unwrap();
        self.take_snapshot().await;
    }

    /// Records the current evaluation of every monitor.
    async fn take_snapshot(&mut self) {
        wait_for_clock_tick(&self.fleet).await;
        let mut tx = self.fleet.shared.store.read().await.unwrap();
        let now = tx.now().await.unwrap();
        let organisation = self.fleet.organisation;
        for monitor in states::load_monitors(&mut tx, organisation, &self.monitors).await.unwrap() {
            self.snapshots.push((
                now,
                monitor.monitor_id,
                monitor.compute_verdict(now, Verdict::Up),
            ));
        }
        drop(tx);
        wait_for_clock_tick(&self.fleet).await;
    }

    /// Backdates the time at which agents were flagged as unreliable, so that the flag can be
    /// cleared.
    async fn backdate_unreliable_flags(&self) {
        let sql = "UPDATE agents SET discredited_at = 1 WHERE discredited_at IS NOT NULL";
        self.fleet.execute(sql).await;
    }
}

#[tokio::test]
async fn replay_ignores_failures_from_unreliable_agents() {
    on_both_databases(async |store| {
        let mut fixture = FaultyRegionFixture::new(Fleet::new(store, 3).await).await;
        fixture.report(3, &[]).await;
        let all_monitors = fixture.monitors.clone();
        fixture.report(2, &all_monitors).await;
        fixture.correlate().await;
        let all_incidents: Vec<_> = fixture.fleet.incidents().await;
        let fleet_incidents: Vec<_> = all_incidents
            .iter()
            .filter(|incident| incident.subject_kind != SubjectKind::Monitor)
            .collect();
        assert_eq!(fleet_incidents.len(), 1, "both agents broke together");
        assert_eq!(fleet_incidents[0].subject_kind, SubjectKind::Region);

        fixture.report(1, &all_monitors).await;
        let still_failing = [all_monitors[0], all_monitors[MONITORS_PER_AGENT]];
        fixture.backdate_unreliable_flags().await;
        fixture.report(1, &still_failing).await;
        fixture.correlate().await;
        fixture.report(1, &still_failing).await;

        let has_unknown_region = |evaluation: &Evaluation| {
            evaluation.regions.iter().any(|region| region.state == RegionState::Unknown)
        };
        assert!(
            fixture.snapshots.iter().any(|(_, _, evaluation)| has_unknown_region(evaluation)),
            "nobody lost a vote"
        );
        let (_, _, last_evaluation) = fixture.snapshots.last().unwrap();
        assert_eq!(last_evaluation.down, 0, "the votes are given back");

        let organisation_id = fixture.fleet.organisation;
        let mut tx = fixture.fleet.shared.store.read().await.unwrap();
        for (snapshot_time, monitor, expected) in &fixture.snapshots {
            let load_options = LoadOptions {
                max_results: 10_000,
                max_missed_ranges: 1_000,
                include_messages: true,
            };
            let (_, monitor_history, _) = history::load_as_of(
                &mut tx,
                organisation_id,
                *monitor,
                *snapshot_time,
                load_options,
            )
            .await
            .unwrap();
            let mut replay = Replay::new(&monitor_history, ReplayPolicy::Historical);
            replay.run_until(*snapshot_time);
            assert_eq!(replay.evaluation().as_ref(), Some(expected));
        }
        drop(tx);

        for monitor in still_failing {
            let tx = fixture.fleet.shared.store.read().await.unwrap();
            let report =
                backtest(tx, organisation_id, monitor, fixture.backtest_request(monitor).await);
            let report = report.await.unwrap();
            assert_eq!(report.current.len(), 1, "withdrawn with the votes: {:?}", report.current);
            assert!(
                report.current.iter().all(|outage| outage.notifications.is_empty()),
                "{report:?}"
            );
            assert_eq!(report.current[0].resolved_at, report.actual[0].resolved_at);
        }
    })
    .await;
}

impl FaultyRegionFixture {
    /// Builds a backtest of the current policy that runs long enough for all delayed notifications
    /// to be due.
    async fn backtest_request(&self, monitor: MonitorId) -> BacktestParams {
        let mut tx = self.fleet.shared.store.read().await.unwrap();
        let organisation = self.fleet.organisation;
        let stored_monitor = monitors::get(&mut tx, organisation, monitor).await.unwrap().unwrap();
        let now = tx.now().await.unwrap();
        let proposed_spec = stored_monitor.spec.clone();
        let current_spec = stored_monitor.spec;
        let from = now - TimeDelta::from_mins(10);
        let until = now + TimeDelta::from_mins(1);
        BacktestParams {
            proposed: proposed_spec,
            current: current_spec,
            from,
            until,
            group_wait: TimeDelta::from_secs(10),
        }
    }
}
