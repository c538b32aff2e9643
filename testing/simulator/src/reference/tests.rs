//! Feeds the reference model fabricated events to verify that it detects a violation of each
//! invariant.

use super::*;
use crate::control::EPOCH_MS;
use crate::control::database::{AssignmentRow, IncidentRow, Subject};
use crate::control::note::{GroupRole, SentNotice, StoredResult};
use crate::scenario::read;
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::correlation::confirmation::SkipReason;
use hyperverge_control_core::correlation::{Scope, evaluate};
use hyperverge_control_core::ids::{GroupId, IncidentId};
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::{Cause, CauseKind};
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Quorum;
use hyperverge_protocol::outcome::Outcome;

/// A test setup with three regions and four unrelated monitors.
struct Fixture {
    topology: Topology,
    truth: GroundTruth,
    control: ControlPlane,
    reference: ReferenceModel,
    now: i64,
}

impl Fixture {
    fn new(faults: &str) -> Self {
        let monitor = |index: usize| {
            format!(
                "[[monitors]]\nname = \"m{index}\"\ntarget = \"https://www.own-{index}.example/\"\n\
                 interval = \"10s\"\ntimeout = \"1s\"\npolicy = {{ fail_after = 1, recover_after = 1 }}\n"
            )
        };
        let monitors: String = (0..4).map(monitor).collect();
        let text =
            format!("regions = [\"a\", \"b\", \"c\"]\nduration = \"25m\"\n{monitors}{faults}");
        let scenario = read(&text, "broken").unwrap();
        let topology = Topology::new(&scenario, 1);

        let mut control = ControlPlane::new(&topology, true);
        for (monitor, config) in topology.monitors.iter().enumerate() {
            for region in 0..3 {
                let slots = Slots::staggered(
                    config.id,
                    TimeDelta::from_secs(10),
                    u32::try_from(region).unwrap(),
                    3,
                );
                let row = AssignmentRow {
                    is_spread: true,
                    takeover_slot: None,
                    agent: region,
                    revision: 1,
                    first_slot: 0,
                    slots,
                    last_slot: None,
                    assigned_at: Timestamp::from_millis(EPOCH_MS),
                    ended_at: None,
                    previous_agent_watermark: None,
                };
                control.db.assignments.put((monitor, region), row);
            }
        }

        let truth = GroundTruth::new(&scenario, &topology);
        let reference = ReferenceModel::new(&scenario, &topology);
        Self { topology, truth, control, reference, now: 200_000 }
    }

    fn emit(&mut self, event: &ControlEvent) {
        let ctx = CheckContext {
            topology: &self.topology,
            truth: &self.truth,
            control: &self.control,
            now: self.now,
        };
        self.reference.handle_event(&ctx, event);
    }

    fn record_check(&mut self, monitor: usize, region: usize, failed: bool) {
        let result = StoredResult {
            monitor,
            region,
            agent: region,
            revision: 1,
            slot: self.now / 1_000,
            confirmation: None,
            started_at: EPOCH_MS + self.now - 200,
            ended_at: EPOCH_MS + self.now - 100,
            outcome: if failed { Outcome::Fail } else { Outcome::Ok },
            reason: String::new(),
            has_timestamp: true,
            is_late: false,
        };
        self.emit(&ControlEvent::ResultStored(result));
    }

    fn set_verdict(&mut self, monitor: usize, to: Verdict) {
        let mut state = self.control.db.monitor_states.get(&monitor).unwrap().clone();
        let from = std::mem::replace(&mut state.verdict, to);
        self.control.db.monitor_states.put(monitor, state);
        let evaluation = Box::new(evaluate(Vec::new(), Quorum::Majority));
        self.emit(&ControlEvent::VerdictChanged {
            monitor,
            from,
            to,
            scope: None,
            since: 0,
            evaluation,
        });
    }

    fn emit_incident(&mut self, id: u64, subject: Subject, kind: EventKind, cause: &str) {
        let row = IncidentRow {
            timeline: Default::default(),
            subject,
            verdict: Verdict::Down,
            scope: Scope::Global,
            severity: Severity::Critical,
            cause: Some(cause.to_owned()),
            summary: String::new(),
            regions: Vec::new(),
            started_at: Timestamp::UNIX_EPOCH,
            opened_at: Timestamp::UNIX_EPOCH,
            resolved_at: None,
            recovered_at: None,
            last_event: 1,
            changed_at: Timestamp::UNIX_EPOCH,
            max_outage_scope: None,
            announcement: None,
            is_flapping: false,
            details: Default::default(),
            paged: false,
            alerted_as_warning: false,
            acknowledged_at: None,
            acknowledged_by: None,
            group: None,
        };
        if kind == EventKind::Opened {
            self.control.db.open_incidents.put(subject, id);
        }
        self.emit(&ControlEvent::IncidentChanged {
            id,
            subject,
            kind,
            row: Box::new(row),
            reasons: Vec::new(),
        });
    }

    fn open_incident(&mut self, id: u64, monitor: usize) {
        self.emit_incident(id, (SubjectKind::Monitor, monitor), EventKind::Opened, "refused");
    }

    fn notify(&mut self, kind: NoticeKind, incident: u64, opening_included: bool) {
        self.emit(&ControlEvent::Notified(SentNotice {
            kind,
            incident,
            members: vec![incident],
            newly_announced: vec![incident],
            group: None,
            channels: vec![0],
            summary: String::new(),
            group_wait_ms: 0,
            opening_included,
            is_low_priority: false,
            notice: None,
        }));
    }

    fn advance_secs(&mut self, seconds: i64) {
        for _ in 0..seconds {
            self.now += 1_000;
            let ctx = CheckContext {
                topology: &self.topology,
                truth: &self.truth,
                control: &self.control,
                now: self.now,
            };
            self.reference.tick(&ctx);
        }
    }

    fn finish(&mut self) {
        self.now = 1_500_000;
        let ctx = CheckContext {
            topology: &self.topology,
            truth: &self.truth,
            control: &self.control,
            now: self.now,
        };
        self.reference.finish(&ctx, &[]);
    }

    /// Asserts that a violation containing `expected` was recorded, and clears all violations.
    #[track_caller]
    fn assert_violation(&mut self, expected: &str) {
        let violations = std::mem::take(&mut self.reference.violations);
        assert!(
            violations.iter().any(|message| message.contains(expected)),
            "{expected}: {violations:?}"
        );
    }

    #[track_caller]
    fn assert_no_violations(&self) {
        assert_eq!(self.reference.violations, [""; 0]);
    }
}

const CONNECTION_REFUSED_FAULT: &str =
    "[[faults]]\nkind = \"refuse\"\nat = \"200s\"\nfor = \"200s\"\nmonitors = [\"m0\"]\n";
const AGENT_DNS_FAULT: &str =
    "[[faults]]\nkind = \"agent_dns\"\nat = \"190s\"\nfor = \"200s\"\nregions = [\"a\"]\n";

/// Returns a fixture in which `m0` is really failing and is down in two regions.
fn fixture_with_outage() -> Fixture {
    let mut fixture = Fixture::new(CONNECTION_REFUSED_FAULT);
    fixture.now = 204_000;
    fixture.record_check(0, 0, true);
    fixture.record_check(0, 1, true);
    fixture.set_verdict(0, Verdict::Down);
    fixture.assert_no_violations();
    fixture
}

#[test]
fn detects_down_verdict_without_quorum() {
    let mut fixture = Fixture::new(CONNECTION_REFUSED_FAULT);
    fixture.now = 204_000;
    fixture.record_check(0, 0, true);
    fixture.set_verdict(0, Verdict::Down);
    fixture.assert_violation("m0 is down with 1 fresh votes of the 2 it needs");
}

#[test]
fn detects_monitor_kept_down_by_stale_results() {
    let mut fixture = fixture_with_outage();
    fixture.advance_secs(120);
    fixture.assert_violation("m0 stays down without the 2 votes it needs");
}

#[test]
fn detects_down_verdict_for_healthy_target() {
    let mut fixture = Fixture::new("");
    fixture.record_check(0, 0, true);
    fixture.record_check(0, 1, true);
    fixture.set_verdict(0, Verdict::Down);
    fixture.assert_violation("though it hurt nowhere");
}

#[test]
fn detects_faulty_agent_that_is_not_excluded() {
    let mut fixture = Fixture::new(AGENT_DNS_FAULT);
    for monitor in 0..4 {
        (1..3).for_each(|region| fixture.record_check(monitor, region, false));
    }
    fixture.record_check(0, 0, true);
    fixture.record_check(1, 0, true);
    fixture.advance_secs(1);
    fixture.record_check(2, 0, true);
    fixture.record_check(3, 0, true);
    fixture.advance_secs(11);
    fixture.assert_no_violations();

    // Keep recording successes in the other regions, because only recent results count as evidence
    // against the faulty agent.
    for _ in 0..4 {
        for monitor in 0..4 {
            (1..3).for_each(|region| fixture.record_check(monitor, region, false));
        }
        fixture.advance_secs(9);
    }
    fixture.assert_violation("a-1 fails 4 unrelated targets that others see well, and votes");
}

#[test]
fn detects_quorum_that_relies_on_faulty_agent() {
    let fault = "kind = \"refuse\"\nat = \"190s\"\nfor = \"200s\"\nmonitors = [\"m0\"]";
    let mut fixture =
        Fixture::new(&format!("{AGENT_DNS_FAULT}[[faults]]\n{fault}\nregions = [\"b\"]\n"));
    fixture.record_check(0, 2, false);
    fixture.record_check(0, 1, true);
    for monitor in 1..4 {
        fixture.record_check(monitor, 0, true);
        (1..3).for_each(|region| fixture.record_check(monitor, region, false));
    }
    fixture.record_check(0, 0, true);
    fixture.advance_secs(2);
    fixture.set_verdict(0, Verdict::Down);
    fixture.assert_no_violations();

    for _ in 0..4 {
        for monitor in 1..4 {
            (1..3).for_each(|region| fixture.record_check(monitor, region, false));
        }
        fixture.advance_secs(9);
    }
    fixture.reference.violations.clear();
    fixture.set_verdict(0, Verdict::Down);
    fixture.assert_violation("the rest was known to fail by itself");
}

#[test]
fn detects_unknown_verdict_despite_quorum() {
    let mut fixture = Fixture::new(CONNECTION_REFUSED_FAULT);
    fixture.now = 204_000;
    fixture.set_verdict(0, Verdict::Unknown);
    (0..3).for_each(|agent| {
        fixture.control.db.complete_through.put(agent, Timestamp::from_millis(EPOCH_MS + 204_000))
    });
    fixture.record_check(0, 0, true);
    fixture.record_check(0, 1, true);
    fixture.advance_secs(12);
    fixture.assert_violation("m0 is unknown though 2 regions say that it is down");
}

#[test]
fn detects_failing_target_not_marked_down() {
    let mut fixture = Fixture::new(CONNECTION_REFUSED_FAULT);
    fixture.set_verdict(0, Verdict::Degraded);
    fixture.advance_secs(30);
    fixture.assert_violation("m0 hurts in 3 regions since 201000 ms and is degraded");
}

#[test]
fn detects_up_verdict_with_too_few_regions() {
    let mut fixture = Fixture::new("");
    fixture.emit(&ControlEvent::BatchCommitted {
        agent: 0,
        lane: Lane::Live,
        number: 1,
        rejected: 0,
        outdated: 0,
    });
    fixture.set_verdict(0, Verdict::Up);
    fixture.assert_violation("m0 is up with 1 regions heard; 2 must be");
    fixture.advance_secs(6);
    fixture.assert_violation("and that for 5000 ms");
}

#[test]
fn detects_offline_region_without_incident() {
    let fault = "kind = \"partition\"\nat = \"200s\"\nfor = \"200s\"\nregions = [\"a\"]\n";
    let mut fixture = Fixture::new(&format!("[[faults]]\n{fault}"));
    fixture.advance_secs(71);
    fixture.assert_violation("a is silent and has no incident");
}

#[test]
fn detects_agent_incident_without_matching_fault() {
    let fault = "kind = \"partition\"\nat = \"190s\"\nfor = \"200s\"\nregions = [\"a\"]\n";
    let mut fixture = Fixture::new(&format!("[[faults]]\n{fault}"));
    fixture.emit_incident(1, (SubjectKind::Region, 0), EventKind::Opened, "silent");
    fixture.assert_no_violations();
    fixture.emit_incident(2, (SubjectKind::Agent, 0), EventKind::Opened, "discredited");
    fixture.assert_violation("a-1 has an incident (discredited), and had no such trouble");
    fixture.emit_incident(3, (SubjectKind::Region, 1), EventKind::Opened, "silent");
    fixture.assert_violation("b has an incident (silent), and had no such trouble");
}

#[test]
fn detects_incident_opened_twice_or_resolved_while_not_open() {
    let mut fixture = Fixture::new("");
    fixture.open_incident(1, 0);
    fixture.open_incident(2, 0);
    fixture.assert_violation("m0 has two open incidents, #1 and #2");
    fixture.emit_incident(7, (SubjectKind::Monitor, 1), EventKind::Resolved, "refused");
    fixture.assert_violation("#7 of m1 ended and was not open");
}

#[test]
fn detects_alert_below_quorum() {
    let mut fixture = Fixture::new(CONNECTION_REFUSED_FAULT);
    fixture.now = 204_000;
    fixture.record_check(0, 0, true);
    fixture.open_incident(1, 0);
    fixture.notify(NoticeKind::Opened, 1, false);
    fixture.assert_violation("m0 is paged with 1 fresh votes of the 2 it needs");
}

#[test]
fn detects_alert_for_grouped_incident_without_quorum() {
    let mut fixture = Fixture::new("");
    fixture.open_incident(1, 0);
    let group = hyperverge_control_core::paging::StoredGroup {
        id: GroupId::from_u128(1),
        cause: Cause::new(CauseKind::Host, "edge"),
        summary: String::new(),
        lead_incident_id: IncidentId::from_u128(9),
        opened_at: Timestamp::UNIX_EPOCH,
        resolved_at: None,
        started_at: None,
        newest_started_at: Timestamp::UNIX_EPOCH,
        interval_ms: TimeDelta::ZERO,
        paged: true,
        quiet: false,
    };

    fixture.control.db.groups.put(1, group);
    fixture.emit(&ControlEvent::GroupJoined { group: 1, incident: 1, role: GroupRole::ListedOnly });
    fixture.assert_no_violations();
    fixture.emit(&ControlEvent::GroupJoined { group: 1, incident: 1, role: GroupRole::Notified });
    fixture.assert_violation("m0 is paged with 0 fresh votes of the 2 it needs");
    fixture.emit(&ControlEvent::GroupJoined { group: 1, incident: 1, role: GroupRole::Notified });
    fixture.assert_violation("the beginning of #1 was told at 200000 ms already");
}

#[test]
fn detects_recovery_notification_for_unconfirmed_outage() {
    let mut fixture = Fixture::new("");
    fixture.open_incident(1, 0);
    fixture.emit_incident(1, (SubjectKind::Monitor, 0), EventKind::Resolved, "refused");
    fixture.notify(NoticeKind::Resolved, 1, true);
    fixture.assert_violation("m0 is paged, and never had a quorum");
}

#[test]
fn detects_repeated_alert_without_resolution() {
    let mut fixture = fixture_with_outage();
    fixture.open_incident(1, 0);
    fixture.notify(NoticeKind::Opened, 1, false);
    fixture.assert_no_violations();
    fixture.notify(NoticeKind::Opened, 1, false);
    fixture.assert_violation("the beginning of #1 was told at 204000 ms already");
    fixture.finish();
    fixture.assert_violation("default was told 2 times that #1 began and 0 times that it ended");
}

#[test]
fn detects_flapping_incident_resolved_too_early() {
    let mut fixture = fixture_with_outage();
    for id in 1..=4 {
        fixture.open_incident(id, 0);
        fixture.notify(NoticeKind::Opened, id, false);
        fixture.now += 10_000;
        fixture.set_verdict(0, Verdict::Up);
        fixture.emit_incident(id, (SubjectKind::Monitor, 0), EventKind::Resolved, "refused");
        fixture.notify(NoticeKind::Resolved, id, false);
        fixture.now += 10_000;
    }
    fixture.assert_violation("it flaps");
}

#[test]
fn reports_late_or_missing_down_verdict() {
    let mut undetected_run = Fixture::new(CONNECTION_REFUSED_FAULT);
    undetected_run.finish();
    undetected_run.assert_violation("m0 hurt from 200000 ms and was never down");

    let run_with_skip = |skip_reason: Option<SkipReason>| {
        let mut fixture = Fixture::new(CONNECTION_REFUSED_FAULT);
        fixture.now = 205_000;
        if let Some(reason) = skip_reason {
            fixture.emit(&ControlEvent::ConfirmationSkipped { monitor: 0, agent: 0, reason });
        }
        fixture.now = 212_000;
        fixture.record_check(0, 0, true);
        fixture.record_check(0, 1, true);
        fixture.set_verdict(0, Verdict::Down);
        fixture.finish();
        fixture
    };

    run_with_skip(None).assert_violation("m0 hurt from 200000 ms and was down 12000 ms later");
    // The shorter detection deadline still applies if confirmation checks are already running, but
    // not if a rate limit prevented them.
    run_with_skip(Some(SkipReason::Active)).assert_violation("was down 12000 ms later");
    let rate_limited_run = run_with_skip(Some(SkipReason::HostLimit));
    assert_eq!(
        (
            rate_limited_run.reference.coverage.fast_detections,
            rate_limited_run.reference.coverage.slow_detections
        ),
        (0, 1)
    );
    assert!(
        !rate_limited_run.reference.violations.iter().any(|message| message.contains("ms later"))
    );
}

#[test]
fn detects_missing_alert_and_missing_recovery() {
    let mut fixture = fixture_with_outage();
    fixture.open_incident(1, 0);
    fixture.finish();
    let expected = "m0 was down at 204000 ms and nobody was told by 212100 ms";
    let violations = fixture.reference.violations.clone();
    assert!(violations.iter().any(|message| message.contains(expected)), "{violations:?}");
    fixture.assert_violation("m0 was well from 400000 ms and is not up by 415000 ms");
}

#[test]
fn detects_incidents_and_agents_not_recovered_by_end_of_run() {
    let mut fixture = Fixture::new("");
    fixture.open_incident(1, 0);
    fixture.control.db.offline_since.put(0, Timestamp::UNIX_EPOCH);
    fixture.control.db.distrusted.put(1, Timestamp::UNIX_EPOCH);
    fixture.finish();
    let violations = fixture.reference.violations.join("\n");
    for expected in ["#1 of m0 is still open", "a-1 is still taken as lost", "b-1 has not got"] {
        assert!(violations.contains(expected), "{expected}: {violations}");
    }
}

#[test]
fn detects_lost_duplicate_and_rejected_results() {
    let mut fixture = Fixture::new("");
    fixture.record_check(0, 0, false);
    fixture.record_check(0, 0, false);
    fixture.assert_violation("slot 200 of m0 is counted twice");

    fixture.emit(&ControlEvent::BatchCommitted {
        agent: 0,
        lane: Lane::Live,
        number: 1,
        rejected: 2,
        outdated: 0,
    });
    fixture.assert_violation("2 rows of batch 1 of a-1 are refused");
    fixture.emit(&ControlEvent::BatchCommitted {
        agent: 1,
        lane: Lane::Live,
        number: 1,
        rejected: 2,
        outdated: 2,
    });
    fixture.emit(&ControlEvent::AgentOffline(0));
    fixture.emit(&ControlEvent::BatchCommitted {
        agent: 0,
        lane: Lane::Live,
        number: 2,
        rejected: 2,
        outdated: 0,
    });
    fixture.assert_no_violations();

    let batch = ResultBatch { number: 3, ..ResultBatch::default() };
    let ctx = CheckContext {
        topology: &fixture.topology,
        truth: &fixture.truth,
        control: &fixture.control,
        now: fixture.now,
    };
    fixture.reference.on_batch_acknowledged(&ctx, 0, Lane::Live, &batch);
    fixture.assert_violation("batch 3 of a-1 is acknowledged and not stored");
}

#[test]
fn rejected_write_is_reported_as_violation() {
    let mut fixture = Fixture::new("");
    fixture.emit(&ControlEvent::WriteRejected("#1 leads a group already".to_owned()));
    fixture.assert_violation("#1 leads a group already");
}

#[test]
fn detects_recorded_downtime_that_differs_from_actual_outage() {
    let mut fixture = Fixture::new(CONNECTION_REFUSED_FAULT);
    (0..3).for_each(|region| {
        fixture.control.db.first_check_at.put((0, region), Timestamp::from_millis(EPOCH_MS))
    });
    let ctx = CheckContext {
        topology: &fixture.topology,
        truth: &fixture.truth,
        control: &fixture.control,
        now: 1_500_000,
    };
    let violations_for = |from: i64, until: i64| {
        let changes = [(0, Verdict::Up), (from, Verdict::Down), (until, Verdict::Up)];
        let changes = changes.map(|(second, verdict)| (EPOCH_MS + second * 1_000, Some(verdict)));
        uptime::compare(
            &ctx,
            0,
            &changes.map(|(since, verdict)| (Timestamp::from_millis(since), verdict)),
        )
        .1
        .concat()
    };

    assert_eq!(violations_for(200, 420), "");
    assert_eq!(violations_for(220, 400), "");
    assert_eq!(
        violations_for(225, 400),
        "the history of m0 lacks an outage from 220000 to 225000 ms"
    );
    assert_eq!(
        violations_for(200, 390),
        "the history of m0 lacks an outage from 390000 to 399000 ms"
    );
    assert_eq!(
        violations_for(190, 400),
        "the history of m0 has a false outage from 190000 to 200000 ms"
    );
    assert_eq!(
        violations_for(200, 425),
        "the history of m0 has a false outage from 420000 to 425000 ms"
    );
}
