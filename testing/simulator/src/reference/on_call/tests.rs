//! Feeds the on-call invariants fabricated logs, to verify that each one detects its violation.

use super::log::{Acknowledgement, Message, Request, ShownStart};
use super::*;
use crate::agent::FallbackRecord;
use crate::control::ControlPlane;
use crate::scenario::read;
use crate::world::topology::Topology;
use crate::world::truth::GroundTruth;

const SHOP: usize = 1;
const BILLING: usize = 2;
const MANAGER: usize = 3;
const API: &str = r#"{ name = "api", target = "https://api.example.com/" }"#;
const TWO_TEAMS: &str = r#"
    monitors = [
        { name = "cart", target = "https://edge.example.com/", labels = { team = "shop" } },
        { name = "invoices", target = "https://edge.example.com/", labels = { team = "billing" } },
    ]
    faults = [{ kind = "refuse", monitors = ["*"], at = "300s", for = "600s" }]

    [[routes]]
    name = "shop"
    match = { labels = { team = "shop" } }
    channels = ["shop"]

    [[routes]]
    name = "billing"
    match = { labels = { team = "billing" } }
    channels = ["billing"]
    escalate = [{ after = "2m", channels = ["manager"] }]
"#;

/// Returns the violations for a scenario in which `observe` has filled the log.
fn violations(scenario: &str, observe: impl FnOnce(&mut OnCallLog)) -> Vec<String> {
    let regions = if scenario.starts_with("regions") { "" } else { r#"regions = ["a", "b"]"# };
    let channels = r#"channels = ["default", "shop", "billing", "manager"]"#;
    let scenario = read(&format!("{regions}\n{channels}\n{scenario}"), "on-call").unwrap();
    let topology = Topology::new(&scenario, 1);
    let truth = GroundTruth::new(&scenario, &topology);
    let control = ControlPlane::new(&topology, true);
    let mut log = OnCallLog::new(&topology);
    observe(&mut log);

    let ctx = CheckContext {
        topology: &topology,
        truth: &truth,
        control: &control,
        now: scenario.duration,
    };
    check(&ctx, &log, &TimelinessChecker::new(&scenario)).violations
}

/// Asserts that the `correct` log passes, and that it has one violation after `break_rule`.
#[track_caller]
fn assert_detected(
    scenario: &str,
    correct: impl Fn(&mut OnCallLog),
    break_rule: impl FnOnce(&mut OnCallLog),
    expected: &str,
) {
    assert_eq!(violations(scenario, &correct), [""; 0]);
    let found = violations(scenario, |log| {
        correct(log);
        break_rule(log);
    });
    assert!(matches!(&found[..], [violation] if violation.contains(expected)), "{found:?}");
}

fn alert(at_secs: i64, channel: usize, monitor: usize) -> Message {
    Message {
        at: at_secs * 1_000,
        channel,
        is_alert: true,
        monitors: [monitor].into(),
        new_monitors: [monitor].into(),
        ..Message::default()
    }
}

fn acknowledgement(at_secs: i64, channel: usize) -> Acknowledgement {
    Acknowledgement { at: at_secs * 1_000, channel, incident: 0, whole_group: false }
}

#[test]
fn alert_after_finished_deployment_is_detected() {
    let scenario = format!(
        r#"monitors = [{API}]
        faults = [{{ kind = "refuse", monitors = ["api"], at = "300s", for = "100s" }}]
        maintenance_windows = [{{ at = "290s", for = "125s", matchers = {{ monitors = ["api"] }} }}]"#
    );
    assert_detected(
        &scenario,
        |_| {},
        |log| log.messages.push(alert(415, 0, 0)),
        "while suppressed",
    );
}

#[test]
fn lasting_outage_hidden_by_flapping_is_detected() {
    let scenario = format!(
        r#"monitors = [{API}]
        faults = [
            {{ kind = "refuse", monitors = ["api"], at = "300s", for = "80s" }},
            {{ kind = "refuse", monitors = ["api"], at = "600s", for = "500s" }},
        ]"#
    );
    let correct = |log: &mut OnCallLog| log.messages.extend([alert(330, 0, 0), alert(750, 0, 0)]);
    assert_detected(&scenario, correct, |log| log.messages.truncate(1), "stayed down");
}

#[test]
fn silent_or_noisy_crash_loop_is_detected() {
    let scenario = r#"
        monitors = [{ name = "api", target = "https://api.example.com/", policy = { notify_after = "3m" } }]
        faults = [{ kind = "flap", monitors = ["api"], at = "300s", for = "20m", down = "150s", up = "50s" }]
    "#;
    let correct = |log: &mut OnCallLog| log.messages.push(alert(750, 0, 0));
    assert_detected(scenario, correct, |log| log.messages.clear(), "kept crashing");
    let repeat = |log: &mut OnCallLog| log.messages.extend([alert(950, 0, 0), alert(1_150, 0, 0)]);
    assert_detected(scenario, correct, repeat, "paged 3 times");
}

#[test]
fn slow_detection_or_request_flood_on_dead_host_is_detected() {
    let scenario = r#"
        monitors = [{ name = "page", target = "https://edge.example.com/", copies = 10 }]
        faults = [{ kind = "refuse", monitors = ["*"], at = "300s", for = "100s" }]
    "#;
    let failure = Request { started_at: 305_000, ended_at: 305_050, has_failed: true };
    let correct = |log: &mut OnCallLog| {
        for monitor in &mut log.monitors {
            monitor.requests.extend([failure; 6]);
            monitor.down_at.push(310_000);
        }
    };
    assert_detected(scenario, correct, |log| log.monitors[7].down_at[0] = 360_000, "1 of its 10");
    assert_detected(
        scenario,
        correct,
        |log| log.monitors[7].requests.push(failure),
        "more than 60",
    );
}

#[test]
fn dependant_must_alert_only_if_it_is_more_severe() {
    let scenario = |severity: &str| {
        format!(
            r#"monitors = [
                {{ name = "db", target = "https://db.example.com/", labels = {{ severity = "{severity}" }} }},
                {{ name = "api", target = "https://api.example.com/", depends_on = ["db"] }},
            ]
            faults = [{{ kind = "refuse", monitors = ["*"], at = "300s", for = "400s" }}]"#
        )
    };
    let parent_only = |log: &mut OnCallLog| log.messages.push(alert(340, 0, 0));
    let both = |log: &mut OnCallLog| log.messages.extend([alert(340, 0, 0), alert(320, 0, 1)]);
    let child = |log: &mut OnCallLog| log.messages.push(alert(320, 0, 1));
    assert_detected(&scenario("critical"), parent_only, child, "its dependency had been failing");
    assert_detected(&scenario("warning"), both, |log| log.messages.truncate(1), "api stayed down");
}

#[test]
fn acknowledgement_with_wrong_scope_is_detected() {
    let correct = |log: &mut OnCallLog| {
        let escalation = Message { is_follow_up: true, ..alert(450, MANAGER, 1) };
        log.messages.extend([alert(330, SHOP, 0), alert(330, BILLING, 1), escalation]);
        log.acknowledgements.push(acknowledgement(360, SHOP));
    };
    assert_detected(
        TWO_TEAMS,
        correct,
        |log| log.messages.truncate(2),
        "invoices did not escalate",
    );
    let acknowledge =
        |log: &mut OnCallLog| log.acknowledgements.push(acknowledgement(360, BILLING));
    assert_detected(TWO_TEAMS, correct, acknowledge, "invoices escalated");
    let leak = |log: &mut OnCallLog| log.messages[0].named_monitors.extend([0, 1]);
    assert_detected(TWO_TEAMS, correct, leak, "names invoices");
}

#[test]
fn moved_outage_start_is_detected() {
    let scenario = format!(
        r#"monitors = [{API}]
        faults = [
            {{ kind = "refuse", monitors = ["api"], at = "300s", for = "600s" }},
            {{ kind = "control_crash", at = "400s", for = "240s" }},
        ]"#
    );
    let show = |at, started_at| {
        move |log: &mut OnCallLog| log.monitors[0].shown_starts.push(ShownStart { at, started_at })
    };
    assert_detected(&scenario, show(330_000, 320_000), show(700_000, 650_000), "start moved");
}

#[test]
fn separate_alerts_for_hosts_with_the_same_error_are_detected() {
    let scenario = r#"
        monitors = [{ name = "site", target = "https://www.site-#.example/", copies = 10, hosts = 10 }]
        faults = [{ kind = "refuse", monitors = ["*"], at = "300s", for = "100s" }]
    "#;
    let send = |incidents: Range<u64>| {
        move |log: &mut OnCallLog| {
            let alerts = incidents.clone().map(|incident| Message { incident, ..alert(330, 0, 0) });
            log.messages.extend(alerts);
        }
    };
    assert_detected(scenario, send(0..3), send(3..4), "got 4 alerts for 10 hosts");
}

#[test]
fn late_alert_for_unconfirmed_outage_is_detected() {
    let scenario = format!(
        r#"monitors = [{API}]
        faults = [
            {{ kind = "agent_crash", regions = ["a"], at = "300s", for = "600s" }},
            {{ kind = "refuse", monitors = ["api"], at = "300s", for = "600s" }},
        ]"#
    );
    let correct = |log: &mut OnCallLog| log.messages.push(alert(485, 0, 0));
    assert_detected(&scenario, correct, |log| log.messages[0].at = 600_000, "unconfirmed outage");
}

#[test]
fn outage_hidden_by_earlier_distrust_is_detected() {
    let scenario = r#"
        monitors = [{ name = "api", target = "https://api.example.com/", interval = "5s", timeout = "2s" }]
        faults = [
            { kind = "agent_dns", regions = ["a"], at = "300s", for = "10s" },
            { kind = "refuse", monitors = ["api"], at = "320s", for = "45s" },
        ]
    "#;
    let correct = |log: &mut OnCallLog| {
        log.first_distrust_at = Some(305_000);
        log.messages.push(alert(330, 0, 0));
    };
    assert_detected(scenario, correct, |log| log.messages.clear(), "had been working");
}

#[test]
fn false_missing_or_incomplete_fallback_alert_is_detected() {
    let scenario = format!(
        r#"regions = [{{ name = "a", fallback_after = "3m" }}]
        monitors = [{API}]
        faults = [
            {{ kind = "control_crash", at = "300s", for = "600s" }},
            {{ kind = "refuse", monitors = ["api"], at = "520s", for = "300s" }},
        ]"#
    );
    let record = |at_secs: i64, text: &str| FallbackRecord {
        at_ms: at_secs * 1_000,
        agent: "a-1".to_owned(),
        kind: "opened".to_owned(),
        text: text.to_owned(),
    };
    let correct = |log: &mut OnCallLog| {
        log.fallback_messages.extend([record(495, "no failures"), record(620, "api is failing")]);
    };
    let invent = |log: &mut OnCallLog| log.fallback_messages.push(record(1_000, ""));
    assert_detected(&scenario, correct, invent, "the control plane was working");
    assert_detected(&scenario, correct, |log| log.fallback_messages.clear(), "sent no fallback");
    assert_detected(&scenario, correct, |log| log.fallback_messages.truncate(1), "not name api");
}
