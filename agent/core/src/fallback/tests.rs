//! Tests the fallback state machine against a scripted receiver.

use super::*;
use hyperverge_protocol::fallback::{ALERT_ID, MAX_TEXT_CHARS};
use hyperverge_protocol::wire::{
    FallbackAcknowledged, FallbackMonitors, FallbackTest, Outcome, Period,
};

/// An agent whose control plane went down at time 0.
struct Agent {
    machine: Fallback,
    plan: FallbackPlan,
    disk: String,
    now: Now,
    response: Result<(), SendError>,
    attempts: Vec<FallbackMessage>,
    is_online: bool,
    /// The bodies of all attempted requests.
    requests: Vec<String>,
}

fn template(action: &str) -> Option<RequestTemplate> {
    Some(RequestTemplate { body: format!("{action} {ALERT_ID}"), ..RequestTemplate::default() })
}

fn http_error(status: u16) -> SendError {
    SendError {
        kind: SendErrorKind::from_status(status),
        message: "failed".to_owned(),
        ..SendError::default()
    }
}

fn plan(monitor_count: u128) -> FallbackPlan {
    let receiver = FallbackReceiver {
        channel_id: "pager".to_owned(),
        after_ms: 180_000,
        open: template("open"),
        update: template("update"),
        close: template("close"),
        max_title_chars: 130,
        time_zone: "UTC".to_owned(),
        ..FallbackReceiver::default()
    };
    let monitors = FallbackMonitors {
        monitor_ids: (0..monitor_count).flat_map(u128::to_be_bytes).collect(),
        channel_ids: vec![receiver.channel_id.clone()],
        fail_after: 2,
        recover_after: 2,
        suppressions: Vec::new(),
    };
    FallbackPlan {
        region: "eu-west".to_owned(),
        is_primary: true,
        receivers: vec![receiver],
        monitors: vec![monitors],
        ..FallbackPlan::default()
    }
}

impl Agent {
    fn new(plan: FallbackPlan) -> Self {
        let now = Now { control_ms: 0, boot_ms: 5_000_000 };
        let machine = Fallback::new(plan.clone(), SavedState::default(), Uuid::nil(), now);
        Self {
            machine,
            plan,
            disk: "{}".to_owned(),
            now,
            response: Ok(()),
            attempts: Vec::new(),
            is_online: true,
            requests: Vec::new(),
        }
    }

    fn reboot(&mut self) {
        self.now.boot_ms = 0;
        let saved = serde_json::from_str(&self.disk).unwrap();
        let seed = Uuid::from_u64_pair(1, self.now.control_ms.unsigned_abs());
        self.machine = Fallback::new(self.plan.clone(), saved, seed, self.now);
    }

    fn check(&mut self, monitor: u128, outcome: Outcome, times: usize) {
        let row = ResultRow {
            monitor_id: monitor.to_be_bytes().to_vec().into(),
            outcome: outcome.into(),
            reason: "status".to_owned(),
            status: 503,
            message: "text from the target".to_owned(),
            ..ResultRow::default()
        };
        for _ in 0..times {
            self.machine.handle_result(&format!("api-{monitor}"), &row, self.now);
        }
    }

    /// Returns the kinds of the messages that were attempted in this time.
    fn run(&mut self, seconds: usize) -> String {
        let mut kinds = Vec::new();
        for _ in 0..seconds {
            self.now.control_ms += 1_000;
            self.now.boot_ms += 1_000;
            self.machine.handle_timeout(self.now);
            while let Some(delivery) = self.machine.poll_delivery() {
                if delivery.is_connection_test || !self.is_online {
                    let result = self.is_online.then_some(()).ok_or_else(SendError::default);
                    self.machine.handle_sent(delivery, result, self.now);
                    continue;
                }
                self.requests.extend(delivery.requests.iter().map(|request| request.body.clone()));
                kinds.push(delivery.kind.as_str());
                self.attempts.push(delivery.message.clone());
                self.machine.handle_sent(delivery, self.response.clone(), self.now);
            }
            if let Some(state) = self.machine.poll_save() {
                self.disk = serde_json::to_string(&state).unwrap();
            }
        }
        kinds.join(" ")
    }

    fn reconnect(&mut self) -> String {
        self.machine.handle_committed(self.now.boot_ms);
        self.run(1)
    }
}

#[test]
fn alert_opens_updates_at_most_every_five_minutes_and_closes() {
    let mut agent = Agent::new(plan(3));
    agent.check(0, Outcome::Fail, 2);
    agent.check(2, Outcome::Policy, 2);
    assert_eq!(agent.run(194), "");
    agent.check(1, Outcome::Fail, 1);
    assert_eq!(agent.run(1), "opened");
    assert_eq!(
        agent.attempts[0].title,
        "[FALLBACK] eu-west has been unable to reach HyperVerge since 00:00 UTC; failing: api-0"
    );
    assert_eq!(
        agent.attempts[0].text,
        "1 of 3 monitors is failing from eu-west: api-0 (HTTP 503). Other regions have not \
         confirmed this. 1 monitor just started to fail."
    );

    agent.check(0, Outcome::Ok, 2);
    assert_eq!(agent.run(299), "");
    assert_eq!(agent.run(900), "updated");
    assert_eq!(agent.reconnect(), "closed");
    assert_eq!(agent.run(200), "opened");
    assert_eq!(agent.attempts[0].alert_id, agent.attempts[2].alert_id);
    assert_ne!(agent.attempts[0].alert_id, agent.attempts[3].alert_id);
}

#[test]
fn reboot_neither_restarts_the_delay_nor_repeats_a_message() {
    let mut agent = Agent::new(plan(1));
    agent.check(0, Outcome::Fail, 2);
    agent.run(100);
    agent.reboot();
    assert_eq!(agent.run(95), "opened");
    agent.reboot();
    assert_eq!(agent.run(900), "");
    assert_eq!(agent.reconnect(), "closed");

    agent.reboot();
    let report = agent.machine.poll_report(0).unwrap();
    assert_eq!(report.messages.len(), 2);
    let message_ids = report.messages.into_iter().map(|message| message.id).collect();
    agent.machine.handle_acknowledged(&FallbackAcknowledged { plan_version: 0, message_ids });
    assert_eq!(agent.machine.poll_report(60_000), None);
}

#[test]
fn suspended_or_stopped_agent_gets_time_to_reconnect() {
    for (is_stopped, seconds) in [(false, 20), (true, 20), (false, 190), (true, 190)] {
        let mut agent = Agent::new(plan(1));
        agent.run(seconds);
        agent.now.control_ms += 3_600_000;
        agent.now.boot_ms += 3_600_000;
        if is_stopped {
            agent.reboot();
        }
        assert_eq!(agent.run(10), "");
        assert_eq!(agent.reconnect(), "");
    }
}

#[test]
fn undelivered_alert_is_retried_and_only_closed_if_it_may_have_arrived() {
    for (may_have_arrived, closing) in [(false, ""), (true, "closed")] {
        let mut agent = Agent::new(plan(1));
        agent.response = Err(SendError { may_have_arrived, ..http_error(502) });
        agent.run(400);
        assert_eq!(agent.attempts.len(), 8);
        assert!(agent.attempts.iter().all(|attempt| attempt.id == agent.attempts[0].id));

        agent.response = Ok(());
        assert_eq!(agent.reconnect(), closing);
        assert_eq!(agent.run(100), "");
        assert_eq!(
            agent.machine.poll_report(0).unwrap().messages[0].error.as_deref(),
            Some("failed")
        );
    }
}

#[test]
fn secondary_agent_only_alerts_about_a_failure_after_maintenance() {
    let mut plan = FallbackPlan { is_primary: false, ..plan(1) };
    plan.monitors[0].suppressions = vec![Period { start_ms: 0, end_ms: 300_000 }];
    let mut agent = Agent::new(plan);
    agent.check(0, Outcome::Fail, 2);
    assert_eq!(agent.run(400), "");
    agent.check(0, Outcome::Fail, 1);
    assert_eq!(agent.run(16), "opened");
}

#[test]
fn alert_counts_the_suppressed_monitors_that_it_omits() {
    let mut plan = plan(3);
    let mut silenced = plan.monitors[0].clone();
    silenced.monitor_ids = [3_u128, 4].into_iter().flat_map(u128::to_be_bytes).collect();
    silenced.suppressions = vec![Period { start_ms: 0, end_ms: 300_000 }];
    let unrouted = FallbackMonitors {
        monitor_ids: 5_u128.to_be_bytes().into_iter().collect(),
        channel_ids: vec!["other".to_owned()],
        ..silenced.clone()
    };
    plan.monitors.extend([silenced, unrouted]);

    let mut agent = Agent::new(plan);
    agent.check(0, Outcome::Fail, 2);
    agent.check(3, Outcome::Fail, 2);
    assert_eq!(agent.run(195), "opened");
    let text = &agent.attempts[0].text;
    assert!(text.starts_with("1 of 3 monitors is failing"), "{text}");
    assert!(text.contains("Not included: 2 monitors silenced or in maintenance."), "{text}");
}

#[test]
fn ten_thousand_failures_fit_into_one_message() {
    let mut agent = Agent::new(plan(10_000));
    (0..10_000).for_each(|monitor| agent.check(monitor, Outcome::Fail, 2));
    assert_eq!(agent.run(195), "opened");
    assert!(agent.attempts[0].title.ends_with(" more"));
    let text = &agent.attempts[0].text;
    assert!(text.starts_with("10000 of 10000") && text.len() < MAX_TEXT_CHARS, "{text}");
}

#[test]
fn agent_warns_once_before_its_assignments_expire() {
    let mut agent = Agent::new(plan(1));
    agent.machine.handle_assignments(agent.now.boot_ms + 3_600_000);
    assert_eq!(agent.run(7_200), "opened expiring");
    assert!(agent.attempts[1].text.contains("Checks stop at 01:00 UTC"));
}

#[test]
fn alert_is_closed_after_its_channel_is_removed() {
    let mut agent = Agent::new(plan(1));
    assert_eq!(agent.run(200), "opened");
    agent.machine.handle_plan(FallbackPlan::default(), agent.now);
    assert_eq!(agent.reconnect(), "closed");
    assert_eq!(agent.run(900), "");
}

#[test]
fn test_message_is_sent_once() {
    let mut agent = Agent::new(plan(1));
    agent.plan.receivers[0].tests = vec![FallbackTest::default()];
    agent.machine.handle_plan(agent.plan.clone(), agent.now);
    agent.machine.handle_plan(agent.plan.clone(), agent.now);
    assert_eq!(agent.run(1), "test");
    agent.reboot();
    assert_eq!(agent.run(30), "");
}

#[test]
fn control_plane_gets_last_chance_after_agents_own_outage() {
    // The network fails either before the first connection test, or just after it.
    for (online_seconds, is_control_plane_up) in [(0, true), (0, false), (185, true)] {
        let mut agent = Agent::new(plan(1));
        agent.run(online_seconds);
        agent.is_online = false;
        agent.check(0, Outcome::Fail, 2);
        agent.run(600);

        agent.is_online = true;
        assert!((0..60).any(|_| {
            agent.run(1);
            agent.machine.is_awaiting_commit(agent.now.boot_ms)
        }));
        agent.run(14);
        if is_control_plane_up {
            agent.reconnect();
        }
        agent.run(1);
        assert_eq!(agent.attempts.len(), usize::from(!is_control_plane_up));
    }
}

#[test]
fn unreachable_receiver_is_reported() {
    let mut agent = Agent::new(plan(1));
    agent.is_online = false;
    agent.run(300);
    agent.reconnect();
    assert!(agent.machine.poll_report(0).unwrap().messages[0].error.is_some());
}

#[test]
fn first_failure_is_named_without_waiting_for_fail_after_or_update_limit() {
    let mut plan = plan(2);
    plan.monitors[0].fail_after = 3;
    let mut agent = Agent::new(plan);
    assert_eq!(agent.run(200), "opened");
    agent.check(0, Outcome::Fail, 1);
    assert_eq!(agent.run(44), "");
    assert_eq!(agent.run(1), "updated");
    assert!(agent.attempts[1].text.contains("api-0 (HTTP 503, failed once)"));

    agent.check(1, Outcome::Fail, 3);
    assert_eq!(agent.run(310), "");
    agent.check(0, Outcome::Fail, 1);
    assert_eq!(agent.run(5), "updated");
    assert!(agent.attempts[2].text.contains("api-0 (HTTP 503, failed 2 times), api-1 (HTTP 503)."));
}

#[test]
fn maintenance_for_all_monitors_postpones_alert() {
    let maintenance = vec![Period { start_ms: 0, end_ms: 600_000 }];
    let mut agent = Agent::new(FallbackPlan { maintenance, ..plan(1) });
    assert_eq!(agent.run(614), "");
    assert_eq!(agent.run(1), "opened");
}

#[test]
fn new_failure_and_last_warning_replace_paging_alert() {
    let mut plan = plan(1);
    plan.receivers[0].close_replaced = template("replaced");
    let mut agent = Agent::new(plan);
    agent.run(200);
    for outcome in [Outcome::Fail, Outcome::Ok] {
        agent.check(0, outcome, 2);
        assert_eq!(agent.run(400), "updated");
        agent.reboot();
    }
    agent.machine.handle_assignments(600_000);
    assert_eq!(agent.run(20), "expiring");
    agent.reconnect();

    assert_eq!(
        agent.requests.join(", ").replace(&agent.attempts[0].alert_id, "key"),
        "open key, open key-again, replaced key, update key-again, open key, replaced key-again, \
         close key, close key-again"
    );
}

#[test]
fn rejected_alert_is_rarely_retried_and_rejected_closing_message_never() {
    let mut agent = Agent::new(plan(1));
    agent.response = Err(http_error(404));
    assert_eq!(agent.run(1_000), "opened");
    assert_eq!(agent.run(1_800), "opened");
    agent.response = Ok(());
    assert_eq!(agent.run(200), "opened");

    agent.response = Err(http_error(404));
    assert_eq!(agent.reconnect(), "closed");
    assert!(agent.machine.state.alerts.is_empty());
}
