//! Tests for the explain endpoints, using results that went through ingest.

use crate::ingest::backtest::{run_random_scenario, wait_for_clock_tick};
use crate::ingest::fleet::{Fleet, row};
use hyperverge_control_api::Timestamp as ApiTimestamp;
use hyperverge_control_core::history::{Replay, ReplayPolicy};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::history::{self, LoadOptions};
use hyperverge_control_store::{incidents, params};
use hyperverge_protocol::wire::Outcome;
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::Value;

/// Returns an API backed by the fleet's database, and a viewer's token.
async fn app_with_viewer(fleet: &Fleet) -> (TestApp, String) {
    let app = TestApp::with_store(fleet.shared.store.clone());
    let token = app.create_member_token(fleet.organisation, Role::Viewer).await;
    (app, token)
}

async fn get_json(app: &TestApp, token: &str, path: &str) -> Value {
    app.get(&format!("/api/v1/{path}"), token).await.assert_status(200).json()
}

/// Makes each agent in turn report `outcome` for its next `check_count` checks.
async fn report_from_all(
    fleet: &mut Fleet,
    monitor: MonitorId,
    check_count: i64,
    outcome: Outcome,
) {
    let start_slot = fleet.slot;
    for agent in 0..fleet.agents.len() {
        let rows = (start_slot..start_slot + check_count)
            .map(|slot| row(monitor, slot, outcome))
            .collect();
        fleet.report(agent, rows).await;
        wait_for_clock_tick(fleet).await;
    }
    fleet.slot += check_count;
}

#[tokio::test]
async fn incident_explanation_lists_reproducible_decisions() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor = fleet.add_monitor("shop").await;
        report_from_all(&mut fleet, monitor, 3, Outcome::Ok).await;
        report_from_all(&mut fleet, monitor, 2, Outcome::Fail).await;
        report_from_all(&mut fleet, monitor, 2, Outcome::Ok).await;
        let id = fleet.incidents().await[0].id;
        let (app, token) = app_with_viewer(&fleet).await;
        let explanation = get_json(&app, &token, &format!("incidents/{id}/explain")).await;

        let decisions = explanation["decisions"].as_array().unwrap();
        let kinds: Vec<_> =
            decisions.iter().map(|decision| decision["kind"].as_str().unwrap()).collect();
        assert_eq!(kinds.first(), Some(&"opened"));
        assert_eq!(kinds.last(), Some(&"resolved"));
        for decision in decisions {
            assert_eq!(decision["replay"]["result"], "same", "{decision}");
            assert_eq!(decision["replay"]["with"], serde_json::json!([]));
        }
        let vote = &decisions[0]["vote"];
        assert_eq!(
            (&vote["seats"], &vote["needed"], &vote["down"]),
            (&3.into(), &2.into(), &1.into())
        );
        assert_eq!(vote["votes"][0]["why"], "checks are failing: connection refused");

        let checks = explanation["checks"].as_array().unwrap();
        assert_eq!(checks.iter().filter(|check| check["outcome"] == "fail").count(), 6);
        assert!(checks.iter().any(|check| check["outcome"] == "ok"), "what was before and after");
        assert_eq!(explanation["intents"][0]["kind"], "opened");
        assert_eq!(explanation["intents"][0]["settled_at"], Value::Null);
        let summary = explanation["summary"].as_str().unwrap();
        for phrase in
            ["shop recovered", ". Started ", "3 of 3 regions down", "Notifications: none sent"]
        {
            assert!(summary.contains(phrase), "{phrase}: {summary}");
        }
    })
    .await;
}

#[tokio::test]
async fn explain_endpoint_describes_current_and_past_monitor_state() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor = fleet.add_monitor("shop").await;
        report_from_all(&mut fleet, monitor, 3, Outcome::Ok).await;
        let (app, token) = app_with_viewer(&fleet).await;
        let path = format!("monitors/{monitor}/explain");
        let healthy_explanation = get_json(&app, &token, &path).await;
        assert_eq!(healthy_explanation["source"], "rebuilt");
        assert_eq!(healthy_explanation["summary"], "No alert sent: shop was up in 3 of 3 regions.");
        assert_eq!(healthy_explanation["checks"].as_array().unwrap().len(), 9);

        let slot = fleet.slot;
        fleet.report(0, vec![row(monitor, slot, Outcome::Fail)]).await;
        let first_summary =
            get_json(&app, &token, &path).await["summary"].as_str().unwrap().to_owned();
        let expected_phrase =
            "region region-0 had 1 of the 2 consecutive failures needed to mark it down";
        assert!(first_summary.contains(expected_phrase), "{first_summary}");
        wait_for_clock_tick(&fleet).await;

        fleet.report(0, vec![row(monitor, slot + 1, Outcome::Fail)]).await;
        let below_quorum = get_json(&app, &token, &path).await;
        assert_eq!(below_quorum["source"], "stored");
        assert_eq!(below_quorum["vote"]["down"], 1);
        let summary = below_quorum["summary"].as_str().unwrap();
        assert!(
            summary.contains("shop was down in 1 of 3 regions, but the quorum is 2"),
            "{summary}"
        );
        assert_eq!(below_quorum["seats"][0]["failures"], 2);

        wait_for_clock_tick(&fleet).await;
        let rows = (slot..slot + 2).map(|slot| row(monitor, slot, Outcome::Fail)).collect();
        fleet.report(1, rows).await;
        let down_explanation = get_json(&app, &token, &path).await;
        let summary = down_explanation["summary"].as_str().unwrap();
        assert!(summary.starts_with("No alert sent yet: shop was down"), "{summary}");

        // Later results don't affect the explanation for an earlier time.
        let healthy_at = healthy_explanation["at"].as_str().unwrap();
        let past_explanation = get_json(&app, &token, &format!("{path}?at={healthy_at}")).await;
        assert_eq!(past_explanation["summary"], healthy_explanation["summary"]);
        assert_eq!(past_explanation["vote"], healthy_explanation["vote"]);
        app.get(&format!("/api/v1/{path}?at=2099-01-01T00:00:00Z"), &token)
            .await
            .assert_status(422)
            .assert_field_error("at");
    })
    .await;
}

/// Each incident event stores an evaluation of whether enough regions were failing. Replaying the
/// results up to that event must give the same evaluation.
#[tokio::test]
async fn replaying_results_reproduces_stored_evaluations() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let mut compared_count = 0;
        for seed in 10..12 {
            let monitor = fleet.add_monitor(&format!("shop-{seed}")).await;
            run_random_scenario(&mut fleet, monitor, seed).await;
            let all_incidents = fleet.incidents().await;
            let mut tx = fleet.shared.store.read().await.unwrap();
            for incident in
                all_incidents.iter().filter(|incident| incident.subject_id == monitor.to_string())
            {
                let organisation_id = fleet.organisation;
                let events = incidents::timeline(&mut tx, organisation_id, incident.id, 0, 500)
                    .await
                    .unwrap();
                for event in events {
                    let input = event.planner_input().unwrap();
                    let load_options = LoadOptions {
                        max_results: 10_000,
                        max_missed_ranges: 1_000,
                        include_messages: true,
                    };
                    let (_, monitor_history, _) = history::load_as_of(
                        &mut tx,
                        organisation_id,
                        monitor,
                        event.at,
                        load_options,
                    )
                    .await
                    .unwrap();
                    let mut replay = Replay::new(&monitor_history, ReplayPolicy::Historical);
                    replay.run_until(event.at);
                    assert_eq!(replay.evaluation().unwrap(), input.evaluation, "{}", event.summary);
                    compared_count += 1;
                }
            }
        }
        assert!(compared_count > 8, "only {compared_count} decisions");
    })
    .await;
}

#[tokio::test]
async fn explanations_include_confirmation_checks() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor = fleet.add_monitor("shop").await;
        report_from_all(&mut fleet, monitor, 2, Outcome::Ok).await;
        let slot = fleet.slot;
        fleet.report(0, vec![row(monitor, slot, Outcome::Fail)]).await;
        wait_for_clock_tick(&fleet).await;

        // Backdate the confirmation request to before the second region's failure, so that it can't
        // confirm that failure.
        fleet.execute("UPDATE bursts SET asked_at = asked_at - 50000").await;
        fleet.report(1, vec![row(monitor, slot + 60, Outcome::Fail)]).await;

        let (app, token) = app_with_viewer(&fleet).await;
        let assert_confirmation = |explanation: &Value| {
            let confirmation = &explanation["bursts"][0];
            assert_eq!(
                (&confirmation["region"], &confirmation["failures"]),
                (&"region-0".into(), &2.into())
            );
            assert_eq!(confirmation["orders"].as_array().unwrap().len(), 3);
            let skipped_confirmations = explanation["not_asked"].as_array().unwrap();
            assert_eq!(skipped_confirmations.len(), 1, "{skipped_confirmations:?}");
            assert_eq!(
                (&skipped_confirmations[0]["region"], &skipped_confirmations[0]["reason"]),
                (&"region-1".into(), &"active".into())
            );
            assert_eq!(
                skipped_confirmations[0]["why"],
                "the last confirmation checks were still running"
            );
        };

        assert_confirmation(&get_json(&app, &token, &format!("monitors/{monitor}/explain")).await);
        fleet.report(0, vec![row(monitor, slot + 1, Outcome::Fail)]).await;
        let id = fleet.incidents().await[0].id;
        assert_confirmation(&get_json(&app, &token, &format!("incidents/{id}/explain")).await);

        fleet.execute("UPDATE bursts SET asked_at = asked_at - 700000").await;
        fleet.execute("UPDATE bursts_kept_back SET kept_at = kept_at - 700000").await;
        let later_explanation =
            get_json(&app, &token, &format!("monitors/{monitor}/explain")).await;
        assert_eq!(
            (&later_explanation["bursts"], &later_explanation["not_asked"]),
            (&serde_json::json!([]), &serde_json::json!([]))
        );
    })
    .await;
}

#[tokio::test]
async fn explanation_omits_details_after_results_expire() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor = fleet.add_monitor("shop").await;
        report_from_all(&mut fleet, monitor, 3, Outcome::Ok).await;
        let (app, token) = app_with_viewer(&fleet).await;
        let now = fleet.shared.store.now().await.unwrap();
        let expired_time =
            serde_json::to_value(ApiTimestamp::from(now - TimeDelta::from_days(91))).unwrap();
        let path = format!("monitors/{monitor}/explain?at={}", expired_time.as_str().unwrap());
        let explanation = get_json(&app, &token, &path).await;

        let expected = "No alert sent: shop had no open incident. Check results from that time are \
            no longer stored.";
        assert_eq!(explanation["summary"], expected);
        assert_eq!(
            (&explanation["source"], &explanation["vote"]),
            (&"forgotten".into(), &Value::Null)
        );
        assert_eq!(explanation["seats"], serde_json::json!([]));
        assert_eq!(explanation["rebuilt_from"], serde_json::json!([]));
    })
    .await;
}

#[tokio::test]
async fn long_incident_explanation_omits_middle_events() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        report_from_all(&mut fleet, monitor, 2, Outcome::Ok).await;
        report_from_all(&mut fleet, monitor, 2, Outcome::Fail).await;
        let id = fleet.incidents().await[0].id;

        let mut tx = fleet.shared.store.begin().await.unwrap();
        const INSERT_EVENT: &str =
            "INSERT INTO incident_events (organisation_id, incident_id, number, at,
                kind, verdict, scope, summary, evidence)
            SELECT organisation_id, id, $2, opened_at + $2, 'comment', 'down', 'global', 'x', '{}'
            FROM incidents WHERE id = $1";
        for number in 2i64..=250 {
            tx.execute(INSERT_EVENT, params![id, number]).await.unwrap();
        }
        tx.commit().await.unwrap();
        report_from_all(&mut fleet, monitor, 1, Outcome::Ok).await;

        let (app, token) = app_with_viewer(&fleet).await;
        let explanation = get_json(&app, &token, &format!("incidents/{id}/explain")).await;
        let decisions = explanation["decisions"].as_array().unwrap();
        let numbers: Vec<_> =
            decisions.iter().map(|decision| decision["number"].as_i64().unwrap()).collect();
        assert_eq!((numbers[0], numbers[1], numbers.last()), (1, 52, Some(&250)));
        let omission_note = explanation["left_out"][0].as_str().unwrap();
        assert!(
            omission_note.starts_with("decisions 2 to 51: see GET /api/v1/incidents/"),
            "{omission_note}"
        );
    })
    .await;
}
