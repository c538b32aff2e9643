//! Tests that upgrading removes secrets that were stored in plain text by older releases.

use crate::at;
use crate::fleet::{TestFleet, create_test_fleet};
use crate::keys::random_keys;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::history::BatchWatermark;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::series::{DaySegment, StoredCheck};
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_control_store::segments::{self, PackedDay};
use hyperverge_control_store::{
    Tx, assignments, heartbeats, monitors, params, sealing, series, status_subscribers,
};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

const PING_KEY: &str = "pl4nted0123456789abcdef012345678";
const WEBHOOK_URL: &str = "https://example.com/hook?token=pl4nted";
const MESSAGE: &str = "step 2, out: `a == b` is false: a is \"pl4nted\u{2026}\"";

/// Selects every column that may contain a copy of a secret.
const SELECT_SENSITIVE_COLUMNS: &str = "SELECT open_spec AS text FROM monitors
    UNION ALL SELECT open_spec FROM monitor_revisions UNION ALL SELECT changes FROM audit_log
    UNION ALL SELECT key_hash FROM heartbeats UNION ALL SELECT log FROM heartbeat_reports
    UNION ALL SELECT address_hash FROM status_subscribers UNION ALL SELECT message FROM checks
    UNION ALL SELECT message FROM region_states UNION ALL SELECT regions FROM incidents
    UNION ALL SELECT evidence FROM incident_events UNION ALL SELECT notice FROM deliveries";

/// The insert statements below each take an organisation ID, a row ID and a string value.
const INSERT_AUDIT_ENTRY: &str =
    "INSERT INTO audit_log VALUES ($1, $2, 1, $2, '', '', 'created', 'monitor', '', '', $3)";
const INSERT_HEARTBEAT: &str =
    "INSERT INTO heartbeats (organisation_id, monitor_id, key_hash, watched_since, look_at)
    VALUES ($1, $2, $3, 1, 1)";
const INSERT_JOB_LOG: &str =
    "INSERT INTO heartbeat_reports VALUES ($1, $2, $2, 1, 'log', NULL, $3)";
const INSERT_PAGE: &str = "INSERT INTO status_pages (organisation_id, id, name, title, published, parts, revision, created_at, updated_at)
    VALUES ($1, $2, $3, '', TRUE, '[]', 1, 1, 1)";
const INSERT_SUBSCRIBER: &str =
    "INSERT INTO status_subscribers VALUES ($1, $2, $2, 'webhook', $3, 1, NULL, FALSE, NULL)";
const INSERT_REGION_STATE: &str =
    "INSERT INTO region_states (organisation_id, monitor_id, region_id, revision, state, since,
    failures, successes, newest_slot, message) VALUES ($1, $2, $2, 1, 'down', 1, 1, 0, 1, $3)";
const INSERT_INCIDENT: &str = "INSERT INTO incidents (organisation_id, id, subject_kind, subject_id, subject_name, state,
        verdict, scope, severity, summary, regions, started_at, opened_at, last_event, paged)
    VALUES ($1, $2, 'monitor', '', '', 'open', 'down', 'global', 'critical', '', $3, 1, 1, 1, TRUE)";
const INSERT_EVENT: &str =
    "INSERT INTO incident_events (organisation_id, incident_id, number, at, kind, verdict, scope,
        summary, evidence) VALUES ($1, $2, 1, 1, 'opened', 'down', 'global', '', $3)";
const INSERT_DELIVERY: &str =
    "INSERT INTO deliveries (organisation_id, id, incident_id, event_number, channel_id,
        recipient, kind, notice, state, attempts, next_at, fence, outcome_unknown, created_at)
    VALUES ($1, $2, $2, 1, $2, '', 'opened', $3, 'pending', 0, 1, 0, FALSE, 1)";

fn flow_spec() -> MonitorSpec {
    let steps = json!([{ "name": "in", "path": "/", "take": { "a": "response.status" } },
        { "name": "out", "path": "/", "headers": { "authorization": "Key pl4nted:{{a}}" } }]);
    let flow = json!({ "name": "a", "kind": "flow", "target": "https://example.com", "flow": { "steps": steps } });
    MonitorSpec::from_json(flow.to_string().as_bytes()).unwrap()
}

/// Inserts a plain text secret into every affected table, and returns the flow monitor's series ID.
async fn insert_plaintext_secrets(
    tx: &mut Tx,
    keys: &Keys,
    fleet: &TestFleet,
    id: MonitorId,
    message: &str,
) -> i64 {
    let organisation_id = fleet.organisation_id;
    let region_id = fleet.regions[0];
    monitors::insert(tx, keys, organisation_id, id, &flow_spec(), at(1)).await.unwrap();
    monitors::replace(tx, keys, organisation_id, id, 2, &flow_spec(), at(2)).await.unwrap();
    for sql in [
        "UPDATE monitors SET open_spec = $1, sealed_spec = NULL",
        "UPDATE monitor_revisions SET open_spec = $1, sealed_spec = NULL",
    ] {
        tx.execute(sql, params![serde_json::to_string(&flow_spec()).unwrap()]).await.unwrap();
    }

    let steps = json!({ "flow.steps": [null, flow_spec().flow.steps] }).to_string();
    let regions_json = &*json!({ "regions": [{ "message": message }] }).to_string();
    for (sql, text) in [
        (INSERT_AUDIT_ENTRY, &*steps),
        (INSERT_HEARTBEAT, PING_KEY),
        (INSERT_JOB_LOG, PING_KEY),
        (INSERT_PAGE, "shop"),
        (INSERT_SUBSCRIBER, WEBHOOK_URL),
        (INSERT_REGION_STATE, message),
        (INSERT_INCIDENT, regions_json),
        (INSERT_EVENT, regions_json),
        (INSERT_DELIVERY, regions_json),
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
    let series = series::get_or_insert(tx, organisation_id, id, region_id).await.unwrap();
    segments::upsert(tx, series, PackedDay::new(0, &day)).await.unwrap();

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
async fn count_exposed_secrets(tx: &mut Tx, series: i64) -> (usize, usize) {
    let rows = tx.fetch_all(SELECT_SENSITIVE_COLUMNS, params![]).await.unwrap();
    let mut texts: Vec<String> = rows.iter().map(|row| row.get("text").unwrap()).collect();
    let day = segments::get(tx, series, 0).await.unwrap().unwrap();
    texts.extend(day.expand_check(&day.checks()[0], MonitorId::nil()).row.message);
    (texts.len(), texts.iter().filter(|text| text.contains("pl4nted")).count())
}

#[tokio::test]
async fn upgrade_removes_plaintext_and_keeps_secrets_usable() {
    on_both_databases(async |store| {
        let keys = random_keys();
        let fleet = create_test_fleet(&store, 1).await;
        let id = clock::new_id();
        let organisation = fleet.organisation_id;
        let mut tx = store.begin().await.unwrap();
        let series = insert_plaintext_secrets(&mut tx, &keys, &fleet, id, MESSAGE).await;
        assert_eq!(count_exposed_secrets(&mut tx, series).await, (13, 13));
        tx.commit().await.unwrap();

        sealing::migrate_plaintext_secrets(&store, &keys).await.unwrap();
        let mut tx = store.read().await.unwrap();
        assert_eq!(count_exposed_secrets(&mut tx, series).await, (13, 0));
        let monitor = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap();
        assert_eq!(monitor.decrypt_spec(&keys, organisation).unwrap(), flow_spec());

        let sql = "SELECT revision FROM monitor_revisions WHERE sealed_spec IS NOT NULL";
        let encrypted_revisions = tx.fetch_all(sql, params![]).await.unwrap();
        assert_eq!(
            encrypted_revisions
                .iter()
                .map(|row| row.get("revision").unwrap())
                .collect::<Vec<i64>>(),
            [2]
        );

        assert_eq!(
            heartbeats::find_by_key(&mut tx, PING_KEY).await.unwrap(),
            Some((organisation, id))
        );
        assert_eq!(
            heartbeats::load_key(&mut tx, &keys, (organisation, id)).await.unwrap().unwrap(),
            PING_KEY
        );
        let subscribers =
            status_subscribers::list_page(&mut tx, &keys, organisation, None, 9).await;
        assert_eq!(subscribers.unwrap()[0].subscriber.address, WEBHOOK_URL);
    })
    .await;
}

#[tokio::test]
async fn background_redaction_removes_secrets_from_responses() {
    const SCHEDULE_REDACTION: &str =
        "INSERT INTO upkeep (name, position) VALUES ('redact_answers', 0)";
    on_both_databases(async |store| {
        let keys = random_keys();
        let fleet = create_test_fleet(&store, 1).await;
        let mut tx = store.begin().await.unwrap();
        let message = r#"`a` is false: response.headers["set-cookie"] is "sid=pl4nted""#;
        let series =
            insert_plaintext_secrets(&mut tx, &keys, &fleet, clock::new_id(), message).await;
        tx.execute(SCHEDULE_REDACTION, params![]).await.unwrap();
        while let Some(step) = sealing::RedactionStep::read(&mut tx).await.unwrap() {
            step.write(&mut tx).await.unwrap();
        }

        // Redaction cleans the six stored copies of the error message. The remaining seven secrets
        // are removed by the startup migration.
        assert_eq!(count_exposed_secrets(&mut tx, series).await, (13, 7));
        let day = segments::get(&mut tx, series, 0).await.unwrap().unwrap();
        let row = tx.fetch_optional("SELECT sample FROM checks", params![]).await.unwrap().unwrap();
        for sample in [
            day.expand_check(&day.checks()[0], MonitorId::nil()).row.sample,
            row.get("sample").unwrap(),
        ] {
            assert_eq!(sample.unwrap(), br#"{"token":"***"}"#);
        }
    })
    .await;
}

#[tokio::test]
async fn upgrade_hides_unnamed_keys_and_keeps_them_usable() {
    const SCHEDULE_TASK: &str = "INSERT INTO upkeep VALUES ('seal_unnamed_keys', 0)";
    const EXPIRE_TASK: &str = "UPDATE upkeep SET position = 1 WHERE name = 'seal_unnamed_keys'";
    on_both_databases(async |store| {
        let keys = random_keys();
        let organisation = create_test_fleet(&store, 1).await.organisation_id;
        sealing::migrate_plaintext_secrets(&store, &keys).await.unwrap();

        let id: MonitorId = clock::new_id();
        let url = "https://example.com/v3/pl4nted1LmZx7Pw2Rt9Vy5";
        let spec = MonitorSpec::http("a", url);
        let audited_changes = json!({ "target": [null, url], "http.body": [url, null] });
        let notice = json!({ "target": url, "output": "password=pl4nted" });
        let mut tx = store.begin().await.unwrap();
        monitors::insert(&mut tx, &keys, organisation, id, &spec, at(1)).await.unwrap();
        monitors::replace(&mut tx, &keys, organisation, id, 2, &spec, at(2)).await.unwrap();
        for (sql, text) in [
            (INSERT_AUDIT_ENTRY, audited_changes.to_string()),
            (INSERT_DELIVERY, notice.to_string()),
            (INSERT_JOB_LOG, format!("+ curl {url}")),
        ] {
            tx.execute(sql, params![organisation, id, text]).await.unwrap();
        }
        tx.execute(SCHEDULE_TASK, params![]).await.unwrap();
        tx.commit().await.unwrap();

        // A 0.6.0 replica can save the monitor again after the first start.
        for is_last_run in [false, true] {
            let mut tx = store.begin().await.unwrap();
            for sql in [
                "UPDATE monitors SET open_spec = $1, sealed_spec = NULL",
                "UPDATE monitor_revisions SET open_spec = $1, sealed_spec = NULL",
            ] {
                tx.execute(sql, params![json!(spec).to_string()]).await.unwrap();
            }
            if is_last_run {
                tx.execute(EXPIRE_TASK, params![]).await.unwrap();
            }
            tx.commit().await.unwrap();

            sealing::migrate_plaintext_secrets(&store, &keys).await.unwrap();
            let mut tx = store.read().await.unwrap();
            let rows = tx.fetch_all(SELECT_SENSITIVE_COLUMNS, params![]).await.unwrap();
            let texts: Vec<String> = rows.iter().map(|row| row.get("text").unwrap()).collect();
            assert!(texts.len() == 6 && !texts.concat().contains("pl4nted"), "{texts:?}");

            let monitor = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap();
            assert_eq!(monitor.decrypt_spec(&keys, organisation).unwrap(), spec);
            let planned = assignments::load_monitors(&mut tx, organisation, vec![id]).await;
            assert!(planned.unwrap()[0].decrypt_spec(&keys, organisation).unwrap().contains(url));
            let task = "SELECT name FROM upkeep WHERE name = 'seal_unnamed_keys'";
            assert_eq!(tx.fetch_all(task, params![]).await.unwrap().is_empty(), is_last_run);
        }
    })
    .await;
}
