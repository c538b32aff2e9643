//! Tests for on-call actions on incidents, and for the accuracy of follow-up forecasts.

use crate::follow_ups::escalating;
use crate::replay::{ApiScene, at};
use hyperverge_control_api::Timestamp as ApiTimestamp;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::incident::Failure;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};
use uuid::Uuid;

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const NOTHING: [&str; 0] = [];

impl ApiScene {
    /// Returns the minutes until the next `escalation` or `reminder`, and the channels it will
    /// notify.
    async fn next(&self, incident: IncidentId, kind: &str) -> Option<(i64, Value)> {
        let next = self.get(&format!("incidents/{incident}/follow-ups")).await;
        let at: ApiTimestamp = next[kind]["at"].as_str()?.parse().unwrap();
        Some((
            (Timestamp::from(at) - clock::wall() + MINUTE / 2) / MINUTE,
            next[kind]["channels"].clone(),
        ))
    }

    /// Silences an incident and returns the API request that would end the silence.
    async fn silence(&self, incident: IncidentId, minutes: i64) -> String {
        let ends_at = at(clock::wall() + minutes * MINUTE);
        let new = json!({ "comment": "known", "incident_id": incident, "ends_at": ends_at });
        let id = self.post("silences", new).await["id"].clone();
        let next = self.get(&format!("incidents/{incident}/follow-ups")).await;
        assert_eq!(next["suppression"]["id"], id);
        format!("DELETE silences/{}", id.as_str().unwrap())
    }
}

#[tokio::test]
async fn undone_acknowledgement_of_a_group_sends_the_steps_that_were_forecast() {
    on_both(async |store| {
        let mut asked = escalating(store).await;
        let first = asked.failing("first", json!({})).await;
        asked.failing("second", json!({})).await;
        asked.after(TimeDelta::ZERO).await;
        let lead = asked.scene.incident("first").await.id;
        assert_eq!(asked.next(lead, "escalation").await, Some((10, json!(["lead"]))));
        asked.call(&format!("POST incidents/{lead}/acknowledge"), 200).await;
        assert_eq!(asked.next(lead, "escalation").await, None);
        asked.scene.see(&[first], &[]).await;
        assert_eq!(asked.after(12 * MINUTE).await, NOTHING);

        for _ in 0..2 {
            asked.call(&format!("DELETE incidents/{lead}/acknowledge"), 200).await;
        }
        assert_eq!(asked.next(lead, "escalation").await, Some((0, json!(["lead"]))));
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["lead opened second"]);
        assert_eq!(asked.next(lead, "escalation").await, Some((8, json!(["boss", "lead"]))));
        assert_eq!(asked.after(7 * MINUTE).await, NOTHING);
        assert_eq!(asked.after(MINUTE).await, ["lead reminder second", "boss opened second"]);
        assert_eq!(asked.next(lead, "escalation").await, None);

        let mut events = asked.scene.timeline(asked.scene.incident("second").await.id).await;
        events.retain(|(kind, ..)| kind == "unacknowledged");
        let [(_, summary, _)] = &events[..] else { panic!("{events:?}") };
        assert!(summary.contains('@') && summary.ends_with("undid the acknowledgement"));
    })
    .await;
}

#[tokio::test]
async fn reminder_that_an_acknowledgement_withdrew_is_sent_after_the_undo() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let config = json!({ "url": "https://example.com/pager" });
        let channel =
            json!({ "name": "pager", "kind": "webhook", "config": config, "remind_every": "5m" });
        asked.post("channels", channel).await;
        asked.failing("shop", json!({})).await;
        asked.after(TimeDelta::ZERO).await;
        let id = asked.scene.incident("shop").await.id;
        assert_eq!(asked.next(id, "reminder").await, Some((5, json!(["pager"]))));
        assert_eq!(asked.after(5 * MINUTE).await, ["pager reminder shop"]);

        for method in ["POST", "DELETE"] {
            asked.call(&format!("{method} incidents/{id}/acknowledge"), 200).await;
        }
        let before = asked.scene.outbox().await.len();
        asked.scene.round().await;
        assert_eq!(asked.scene.sent(before).await, ["pager reminder shop"]);
    })
    .await;
}

#[tokio::test]
async fn silence_of_an_incident_pauses_the_steps_of_any_subject_and_no_other() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.scene.channel("lead", false).await;
        let kinds = [SubjectKind::Region, SubjectKind::Agent, SubjectKind::Objective];
        let route = json!({ "name": "all", "channels": ["hook"],
            "match": { "subject": ["region", "agent", "objective"] },
            "escalate": [{ "after": "10m", "channels": ["lead"] }] });
        asked.post("routes", route).await;

        let (mut tx, mut ids) = (asked.scene.begin().await, Vec::new());
        for kind in kinds {
            let subject =
                Subject { kind, id: clock::new_id::<Uuid>().to_string(), name: kind.to_string() };
            let (organisation, now) = (asked.scene.organisation(), tx.now().await.unwrap());
            let failing =
                |_: Option<&_>| Failure::warning("test", "fails".into(), now, "so").into();
            let opened =
                incidents::apply_condition(&mut tx, organisation, &subject, failing, json!({}), now);
            ids.extend(opened.await.unwrap().1);
        }
        tx.commit().await.unwrap();
        assert_eq!(asked.after(TimeDelta::ZERO).await.len(), 3);

        asked.silence(ids[0], 30).await;
        let end = asked.silence(ids[2], 600).await;
        assert_eq!(asked.next(ids[0], "escalation").await, Some((40, json!(["lead"]))));
        assert_eq!(asked.after(39 * MINUTE).await, ["lead opened agent"]);
        assert_eq!(asked.after(2 * MINUTE).await, ["lead opened region"]);

        asked.call(&end, 204).await;
        assert_eq!(asked.after(9 * MINUTE).await, NOTHING);
        assert_eq!(asked.after(2 * MINUTE).await, ["lead opened objective"]);
    })
    .await;
}

#[tokio::test]
async fn silence_of_a_lead_covers_its_group() {
    on_both(async |store| {
        let mut asked = escalating(store).await;
        for name in ["first", "second"] {
            asked.failing(name, json!({})).await;
        }
        asked.after(TimeDelta::ZERO).await;
        asked.silence(asked.scene.incident("first").await.id, 30).await;
        assert_eq!(asked.get("silences").await["items"][0]["matchers"]["monitors"][0], "first");
        let board = asked.get("board").await;
        let held = |place: usize| board["items"][place]["held_until"].as_str();
        assert!(held(0).is_some() && held(0) == held(1), "{board}");
        assert_eq!(asked.after(39 * MINUTE).await, NOTHING);
        assert_eq!(asked.after(2 * MINUTE).await, ["lead opened first"]);
    })
    .await;
}

#[tokio::test]
async fn wait_after_flapping_ends_only_while_checks_show_the_recovery() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let flap = json!({ "changes": 2, "within": "30m", "settle": "10m" });
        let shop = asked.failing("shop", json!({ "policy": { "flap": flap } })).await;
        asked.after(TimeDelta::ZERO).await;
        let id = asked.scene.incident("shop").await.id;
        let (path, resolve) = (format!("incidents/{id}"), format!("POST incidents/{id}/resolve"));
        assert!(asked.call(&resolve, 409).await.contains("not flapping"));
        asked.scene.see(&[shop], &[]).await;
        asked.scene.see(&[shop], &[0, 1, 2]).await;
        let flapping = asked.get(&path).await["flapping"].clone();
        assert_eq!((&flapping["settle"], &flapping["resolves_at"]), (&json!("10m"), &Value::Null));
        assert!(asked.call(&resolve, 409).await.contains("is failing"));

        asked.scene.see(&[shop], &[]).await;
        let until = asked.get(&path).await["flapping"]["resolves_at"].clone();
        let up_at =
            Timestamp::from(until.as_str().unwrap().parse::<ApiTimestamp>().unwrap()) - 10 * MINUTE;
        asked.settle().await;
        let mut tx = asked.scene.begin().await;
        tx.execute("UPDATE agents SET complete_through = 0", Vec::new()).await.unwrap();
        tx.commit().await.unwrap();
        assert!(asked.call(&resolve, 409).await.contains("no check shows"));
        assert_eq!(asked.after(TimeDelta::ZERO).await, NOTHING);

        asked.scene.see(&[shop], &[]).await;
        asked.call(&resolve, 200).await;
        let ended = asked.get(&path).await;
        assert_eq!(
            (&ended["end"]["kind"], &ended["flapping"]),
            (&json!("recovered"), &Value::Null)
        );
        assert!(asked.scene.incident("shop").await.recovered_at.is_some_and(|at| at <= up_at));
        asked.scene.everything_is_due().await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook resolved shop"]);

        let decisions = asked.explain(id).await["decisions"].as_array().unwrap().clone();
        assert!(decisions.iter().any(|it| it["flapping_until"] == until));
        let end = decisions.iter().find(|it| it["kind"] == "resolved").unwrap();
        assert_eq!(end["replay"]["result"], "same");
        assert!(end["reasons"].to_string().contains("ended the wait after flapping"));
        asked.call(&resolve, 409).await;
    })
    .await;
}
