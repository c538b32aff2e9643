//! Tests for acknowledging, silencing and resolving incidents, and for predicting their next
//! escalation or reminder.

use crate::follow_ups::fixture_with_escalation;
use crate::replay::{ApiFixture, json_timestamp};
use hyperverge_control_api::Timestamp as ApiTimestamp;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::incident::Failure;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};
use uuid::Uuid;

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const NO_NOTIFICATIONS: [&str; 0] = [];

impl ApiFixture {
    /// Returns the minutes until the next `escalation` or `reminder`, and the channels it will
    /// notify.
    async fn next_follow_up(&self, incident: IncidentId, kind: &str) -> Option<(i64, Value)> {
        let forecast = self.get(&format!("incidents/{incident}/follow-ups")).await;
        let due_at: ApiTimestamp = forecast[kind]["at"].as_str()?.parse().unwrap();
        Some((
            (Timestamp::from(due_at) - clock::wall() + MINUTE / 2) / MINUTE,
            forecast[kind]["channels"].clone(),
        ))
    }

    /// Silences an incident and returns the API request that would end the silence.
    pub(super) async fn silence_incident(&self, incident: IncidentId, minutes: i64) -> String {
        let ends_at = json_timestamp(clock::wall() + minutes * MINUTE);
        let request = json!({ "comment": "known", "incident_id": incident, "ends_at": ends_at });
        let id = self.post("silences", request).await["id"].clone();
        let forecast = self.get(&format!("incidents/{incident}/follow-ups")).await;
        assert_eq!(forecast["suppression"]["id"], id);
        format!("DELETE silences/{}", id.as_str().unwrap())
    }
}

#[tokio::test]
async fn removing_acknowledgement_resumes_group_escalation() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        let first_monitor = api.add_failing_monitor("first", json!({})).await;
        api.add_failing_monitor("second", json!({})).await;
        api.notifications_after(TimeDelta::ZERO).await;
        let incident_id = api.env.incident_for("first").await.id;
        assert_eq!(
            api.next_follow_up(incident_id, "escalation").await,
            Some((10, json!(["lead"])))
        );
        api.call(&format!("POST incidents/{incident_id}/acknowledge"), 200).await;
        assert_eq!(api.next_follow_up(incident_id, "escalation").await, None);
        api.env.set_failing_regions(&[first_monitor], &[]).await;
        assert_eq!(api.notifications_after(12 * MINUTE).await, NO_NOTIFICATIONS);

        for _ in 0..2 {
            api.call(&format!("DELETE incidents/{incident_id}/acknowledge"), 200).await;
        }
        assert_eq!(api.next_follow_up(incident_id, "escalation").await, Some((0, json!(["lead"]))));
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["lead opened second"]);
        assert_eq!(
            api.next_follow_up(incident_id, "escalation").await,
            Some((8, json!(["boss", "lead"])))
        );
        assert_eq!(api.notifications_after(7 * MINUTE).await, NO_NOTIFICATIONS);
        assert_eq!(
            api.notifications_after(MINUTE).await,
            ["lead reminder second", "boss opened second"]
        );
        assert_eq!(api.next_follow_up(incident_id, "escalation").await, None);

        let mut events = api.env.timeline(api.env.incident_for("second").await.id).await;
        events.retain(|(kind, ..)| kind == "unacknowledged");
        let [(_, summary, _)] = &events[..] else { panic!("{events:?}") };
        assert!(summary.contains('@') && summary.starts_with("Unacknowledged by "));
    })
    .await;
}

#[tokio::test]
async fn removing_acknowledgement_resends_cancelled_reminder() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let config = json!({ "url": "https://example.com/pager" });
        let channel =
            json!({ "name": "pager", "kind": "webhook", "config": config, "remind_every": "5m" });
        api.post("channels", channel).await;
        api.add_failing_monitor("shop", json!({})).await;
        api.notifications_after(TimeDelta::ZERO).await;
        let id = api.env.incident_for("shop").await.id;
        assert_eq!(api.next_follow_up(id, "reminder").await, Some((5, json!(["pager"]))));
        assert_eq!(api.notifications_after(5 * MINUTE).await, ["pager reminder shop"]);

        for method in ["POST", "DELETE"] {
            api.call(&format!("{method} incidents/{id}/acknowledge"), 200).await;
        }
        let sent_before = api.env.outbox().await.len();
        api.env.run_correlator().await;
        assert_eq!(api.env.notifications_since(sent_before).await, ["pager reminder shop"]);
    })
    .await;
}

#[tokio::test]
async fn silencing_incident_does_not_pause_other_escalations() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.env.create_channel("lead", false).await;
        let kinds = [SubjectKind::Region, SubjectKind::Agent, SubjectKind::Objective];
        let route = json!({ "name": "all", "channels": ["hook"],
            "match": { "subject": ["region", "agent", "objective"] },
            "escalate": [{ "after": "10m", "channels": ["lead"] }] });
        api.post("routes", route).await;

        let mut tx = api.env.begin().await;
        let mut ids = Vec::new();
        for kind in kinds {
            let subject =
                Subject { kind, id: clock::new_id::<Uuid>().to_string(), name: kind.to_string() };
            let organisation = api.env.organisation();
            let now = tx.now().await.unwrap();
            let failure_condition =
                |_: Option<&_>| Failure::warning("test", "fails".into(), now, "so").into();
            let open_future = incidents::apply_condition(
                &mut tx,
                organisation,
                &subject,
                failure_condition,
                json!({}),
                now,
            );
            ids.extend(open_future.await.unwrap().1);
        }
        tx.commit().await.unwrap();
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await.len(), 3);

        api.silence_incident(ids[0], 30).await;
        let delete_silence_request = api.silence_incident(ids[2], 600).await;
        assert_eq!(api.next_follow_up(ids[0], "escalation").await, Some((40, json!(["lead"]))));
        assert_eq!(api.notifications_after(39 * MINUTE).await, ["lead opened agent"]);
        assert_eq!(api.notifications_after(2 * MINUTE).await, ["lead opened region"]);

        api.call(&delete_silence_request, 204).await;
        assert_eq!(api.notifications_after(9 * MINUTE).await, NO_NOTIFICATIONS);
        assert_eq!(api.notifications_after(2 * MINUTE).await, ["lead opened objective"]);
    })
    .await;
}

#[tokio::test]
async fn silencing_primary_incident_silences_whole_group() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        for name in ["first", "second"] {
            api.add_failing_monitor(name, json!({})).await;
        }
        api.notifications_after(TimeDelta::ZERO).await;
        api.silence_incident(api.env.incident_for("first").await.id, 30).await;
        assert_eq!(
            api.get("silences").await["items"][0]["matchers"]["monitors"],
            json!(["first", "second"])
        );
        let dashboard = api.get("board").await;
        let silenced_until = |index: usize| dashboard["items"][index]["held_until"].as_str();
        assert!(
            silenced_until(0).is_some() && silenced_until(0) == silenced_until(1),
            "{dashboard}"
        );
        assert_eq!(api.notifications_after(39 * MINUTE).await, NO_NOTIFICATIONS);
        assert_eq!(api.notifications_after(2 * MINUTE).await, ["lead opened first"]);
    })
    .await;
}

#[tokio::test]
async fn manually_resolving_flapping_incident_requires_recovery() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let flap = json!({ "changes": 2, "within": "30m", "settle": "10m" });
        let shop = api.add_failing_monitor("shop", json!({ "policy": { "flap": flap } })).await;
        api.notifications_after(TimeDelta::ZERO).await;
        let id = api.env.incident_for("shop").await.id;
        let path = format!("incidents/{id}");
        let resolve_request = format!("POST incidents/{id}/resolve");
        assert!(api.call(&resolve_request, 409).await.contains("not flapping"));
        api.env.set_failing_regions(&[shop], &[]).await;
        api.env.set_failing_regions(&[shop], &[0, 1, 2]).await;
        let flapping = api.get(&path).await["flapping"].clone();
        assert_eq!((&flapping["settle"], &flapping["resolves_at"]), (&json!("10m"), &Value::Null));
        assert!(api.call(&resolve_request, 409).await.contains("is failing"));

        api.env.set_failing_regions(&[shop], &[]).await;
        let resolves_at = api.get(&path).await["flapping"]["resolves_at"].clone();
        let up_at = Timestamp::from(resolves_at.as_str().unwrap().parse::<ApiTimestamp>().unwrap())
            - 10 * MINUTE;
        api.flush_notifications().await;
        let mut tx = api.env.begin().await;
        tx.execute("UPDATE agents SET complete_through = 0", Vec::new()).await.unwrap();
        tx.commit().await.unwrap();
        assert!(api.call(&resolve_request, 409).await.contains("has not passed a check"));
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, NO_NOTIFICATIONS);

        api.env.set_failing_regions(&[shop], &[]).await;
        api.call(&resolve_request, 200).await;
        let resolved_incident = api.get(&path).await;
        assert_eq!(
            (&resolved_incident["end"]["kind"], &resolved_incident["flapping"]),
            (&json!("recovered"), &Value::Null)
        );
        assert!(
            api.env
                .incident_for("shop")
                .await
                .recovered_at
                .is_some_and(|recovered_at| recovered_at <= up_at)
        );
        api.env.make_notifications_due().await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook resolved shop"]);

        let decisions = api.explain(id).await["decisions"].as_array().unwrap().clone();
        assert!(decisions.iter().any(|decision| decision["flapping_until"] == resolves_at));
        let resolution = decisions.iter().find(|decision| decision["kind"] == "resolved").unwrap();
        assert_eq!(resolution["replay"]["result"], "same");
        assert!(resolution["reasons"].to_string().contains("without waiting for flapping to stop"));
        api.call(&resolve_request, 409).await;
    })
    .await;
}
