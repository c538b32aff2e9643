//! Tests that upgrading removes the secrets that the second release stored in plain text.

use crate::at;
use crate::fleet::{SmallFleet, small_fleet};
use crate::keys::keys;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::history::BatchWatermark;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::series::{DaySegment, StoredCheck};
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_control_store::segments::{self, PackedDay};
use hyperverge_control_store::{
    Tx, heartbeats, monitors, params, sealing, series, status_subscribers,
};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

const KEY: &str = "pl4nted0123456789abcdef012345678";
const HOOK: &str = "https://example.com/hook?token=pl4nted";
const MESSAGE: &str = "step 2, out: `a == b` is false: a is \"pl4nted\u{2026}\"";

/// Selects every column that may contain a copy of a secret.
const TEXTS: &str = "SELECT open_spec AS text FROM monitors
    UNION ALL SELECT open_spec FROM monitor_revisions UNION ALL SELECT changes FROM audit_log
    UNION ALL SELECT key_hash FROM heartbeats UNION ALL SELECT log FROM heartbeat_reports
    UNION ALL SELECT address_hash FROM status_subscribers UNION ALL SELECT message FROM checks
    UNION ALL SELECT message FROM region_states UNION ALL SELECT regions FROM incidents
    UNION ALL SELECT evidence FROM incident_events UNION ALL SELECT notice FROM deliveries";

/// The insert statements below each take an organisation ID, a row ID and a string value.
const AUDIT: &str =
    "INSERT INTO audit_log VALUES ($1, $2, 1, $2, '', '', 'created', 'monitor', '', '', $3)";
const JOB: &str =
    "INSERT INTO heartbeats (organisation_id, monitor_id, key_hash, watched_since, look_at)
    VALUES ($1, $2, $3, 1, 1)";
const LOG: &str = "INSERT INTO heartbeat_reports VALUES ($1, $2, $2, 1, 'log', NULL, $3)";
const PAGE: &str = "INSERT INTO status_pages (organisation_id, id, name, title, published, parts, revision, created_at, updated_at)
    VALUES ($1, $2, $3, '', TRUE, '[]', 1, 1, 1)";
const SUBSCRIBER: &str =
    "INSERT INTO status_subscribers VALUES ($1, $2, $2, 'webhook', $3, 1, NULL, FALSE)";
const STATE: &str =
    "INSERT INTO region_states (organisation_id, monitor_id, region_id, revision, state, since,
    failures, successes, newest_slot, message) VALUES ($1, $2, $2, 1, 'down', 1, 1, 0, 1, $3)";
const INCIDENT: &str = "INSERT INTO incidents (organisation_id, id, subject_kind, subject_id, subject_name, state,
        verdict, scope, severity, summary, regions, started_at, opened_at, last_event, paged)
    VALUES ($1, $2, 'monitor', '', '', 'open', 'down', 'global', 'critical', '', $3, 1, 1, 1, TRUE)";
const EVENT: &str =
    "INSERT INTO incident_events (organisation_id, incident_id, number, at, kind, verdict, scope,
        summary, evidence) VALUES ($1, $2, 1, 1, 'opened', 'down', 'global', '', $3)";
const DELIVERY: &str =
    "INSERT INTO deliveries (organisation_id, id, incident_id, event_number, channel_id,
        recipient, kind, notice, state, attempts, next_at, fence, outcome_unknown, created_at)
    VALUES ($1, $2, $2, 1, $2, '', 'opened', $3, 'pending', 0, 1, 0, FALSE, 1)";

fn flow() -> MonitorSpec {
    let steps = json!([{ "name": "in", "path": "/", "take": { "a": "response.status" } },
        { "name": "out", "path": "/", "headers": { "authorization": "Key pl4nted:{{a}}" } }]);
    let flow = json!({ "name": "a", "kind": "flow", "target": "https://example.com", "flow": { "steps": steps } });
    MonitorSpec::from_json(flow.to_string().as_bytes()).unwrap()
}

/// Inserts a plain text secret into every affected table, and returns the flow monitor's series ID.
async fn plant(tx: &mut Tx, keys: &Keys, fleet: &SmallFleet, id: MonitorId, message: &str) -> i64 {
    let (organisation_id, region_id) = (fleet.organisation_id, fleet.regions[0]);
    monitors::insert(tx, keys, organisation_id, id, &flow(), at(1)).await.unwrap();
    monitors::replace(tx, keys, organisation_id, id, 2, &flow(), at(2)).await.unwrap();
    for sql in [
        "UPDATE monitors SET open_spec = $1, sealed_spec = NULL",
        "UPDATE monitor_revisions SET open_spec = $1, sealed_spec = NULL",
    ] {
        tx.execute(sql, params![serde_json::to_string(&flow()).unwrap()]).await.unwrap();
    }

    let steps = json!({ "flow.steps": [null, flow().flow.steps] }).to_string();
    let quote = &*json!({ "regions": [{ "message": message }] }).to_string();
    for (sql, text) in [
        (AUDIT, &*steps),
        (JOB, KEY),
        (LOG, KEY),
        (PAGE, "shop"),
        (SUBSCRIBER, HOOK),
        (STATE, message),
        (INCIDENT, quote),
        (EVENT, quote),
        (DELIVERY, quote),
    ] {
        tx.execute(sql, params![organisation_id, id, text]).await.unwrap();
    }

    let agent_id = fleet.agents[0].clone();
    let sample = Some(br#"{"token":"pl4nted"}"#.to_vec());
    let row =
        NewResult { monitor_id: id, message: Some(message.into()), sample, ..NewResult::default() };
    let mut day = DaySegment::default();
    day.add([StoredCheck {
        agent_id: agent_id.clone(),
        received_at: at(1),
        complete_through: BatchWatermark::Absent,
        row: row.clone(),
    }]);
    let series = series::find_or_add(tx, organisation_id, id, region_id).await.unwrap();
    segments::put(tx, series, PackedDay::new(0, &day)).await.unwrap();

    let origin = Origin {
        organisation_id,
        region_id,
        agent_id,
        undated: false,
        received_at: at(1),
        complete_through: None,
    };
    results::insert(tx, &origin, &[row]).await.unwrap();
    series
}

/// Returns the number of stored values checked, and the number that still contain the secret.
async fn texts(tx: &mut Tx, series: i64) -> (usize, usize) {
    let rows = tx.fetch_all(TEXTS, params![]).await.unwrap();
    let mut texts: Vec<String> = rows.iter().map(|row| row.get("text").unwrap()).collect();
    let day = segments::get(tx, series, 0).await.unwrap().unwrap();
    texts.extend(day.expand_check(&day.checks()[0], MonitorId::nil()).row.message);
    (texts.len(), texts.iter().filter(|text| text.contains("pl4nted")).count())
}

#[tokio::test]
async fn first_start_cleans_every_copy_and_keeps_the_secrets_in_use() {
    on_both(async |store| {
        let (keys, fleet, id) = (keys(), small_fleet(&store, 1).await, clock::new_id());
        let organisation = fleet.organisation_id;
        let mut tx = store.begin().await.unwrap();
        let series = plant(&mut tx, &keys, &fleet, id, MESSAGE).await;
        assert_eq!(texts(&mut tx, series).await, (13, 13));
        tx.commit().await.unwrap();

        sealing::seal_stored(&store, &keys).await.unwrap();
        let mut tx = store.read().await.unwrap();
        assert_eq!(texts(&mut tx, series).await, (13, 0));
        let monitor = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap();
        assert_eq!(monitor.whole_spec(&keys, organisation).unwrap(), flow());

        let sealed = "SELECT revision FROM monitor_revisions WHERE sealed_spec IS NOT NULL";
        let sealed = tx.fetch_all(sealed, params![]).await.unwrap();
        assert_eq!(
            sealed.iter().map(|row| row.get("revision").unwrap()).collect::<Vec<i64>>(),
            [2]
        );

        assert_eq!(heartbeats::by_key(&mut tx, KEY).await.unwrap(), Some((organisation, id)));
        assert_eq!(
            heartbeats::key(&mut tx, &keys, (organisation, id)).await.unwrap().unwrap(),
            KEY
        );
        let subscribers = status_subscribers::page(&mut tx, &keys, organisation, None, 9).await;
        assert_eq!(subscribers.unwrap()[0].0.address, HOOK);
    })
    .await;
}

#[tokio::test]
async fn steps_in_the_background_remove_what_targets_answered() {
    const DUE: &str = "INSERT INTO upkeep (name, position) VALUES ('redact_answers', 0)";
    on_both(async |store| {
        let (keys, fleet) = (keys(), small_fleet(&store, 1).await);
        let mut tx = store.begin().await.unwrap();
        let message = r#"`a` is false: response.headers["set-cookie"] is "sid=pl4nted""#;
        let series = plant(&mut tx, &keys, &fleet, clock::new_id(), message).await;
        tx.execute(DUE, params![]).await.unwrap();
        while let Some(step) = sealing::RedactionStep::read(&mut tx).await.unwrap() {
            step.write(&mut tx).await.unwrap();
        }

        // The six values that quoted the message are redacted. The other seven are handled by the
        // startup migration.
        assert_eq!(texts(&mut tx, series).await, (13, 7));
        let day = segments::get(&mut tx, series, 0).await.unwrap().unwrap();
        let row = tx.fetch_optional("SELECT sample FROM checks", params![]).await.unwrap().unwrap();
        for sample in
            [day.expand_check(&day.checks()[0], MonitorId::nil()).row.sample, row.get("sample").unwrap()]
        {
            assert_eq!(sample.unwrap(), br#"{"token":"***"}"#);
        }
    })
    .await;
}
