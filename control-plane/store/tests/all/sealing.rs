//! Tests that secrets are encrypted at rest, including secrets stored by older releases.

use crate::at;
use crate::deliveries::channel;
use crate::fleet::create_test_fleet;
use crate::keys::random_keys;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{ChannelId, MonitorId, OrganisationId};
use hyperverge_control_core::notification::{ChannelConfig, WebhookConfig};
use hyperverge_control_store::assignments::{self, StoredAssignmentSet};
use hyperverge_control_store::channel_secrets::decrypt_config;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::{Store, Tx, monitors, params, sealing};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_test_servers::back_ends::on_both_databases;

const SECRET: &str = "pl4nted-s3cret";

fn spec() -> MonitorSpec {
    let json = serde_json::json!({
        "name": "a", "target": format!("https://example.com/?token={SECRET}"),
        "http": {"auth": {"bearer": SECRET}},
    });
    MonitorSpec::from_json(json.to_string().as_bytes()).unwrap()
}

/// Returns the concatenated contents of every column that may hold a secret.
async fn dump_secret_columns(tx: &mut Tx) -> String {
    let mut dump = String::new();
    for (sql, columns) in [
        ("SELECT * FROM monitors", ["open_spec", "sealed_spec"]),
        ("SELECT * FROM monitor_revisions", ["open_spec", "sealed_spec"]),
        ("SELECT * FROM channels", ["open_config", "sealed_config"]),
    ] {
        for row in tx.fetch_all(sql, params![]).await.unwrap() {
            dump += &row.get::<String>(columns[0]).unwrap();
            let encrypted: Option<Vec<u8>> = row.get(columns[1]).unwrap();
            dump += &String::from_utf8_lossy(&encrypted.unwrap_or_default());
        }
    }

    let sql = "SELECT sealed_payload FROM assignment_set_parts";
    for row in tx.fetch_all(sql, params![]).await.unwrap() {
        dump += &String::from_utf8_lossy(&row.get::<Vec<u8>>("sealed_payload").unwrap());
    }
    dump
}

#[tokio::test]
async fn monitor_secrets_are_never_stored_in_plaintext() {
    on_both_databases(async |store| {
        let keys = random_keys();
        let organisation = clock::new_id();
        let id = clock::new_id();
        let mut tx = store.begin().await.unwrap();
        monitors::insert(&mut tx, &keys, organisation, id, &spec(), at(1)).await.unwrap();
        let monitor = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap();
        assert_eq!(monitor.decrypt_spec(&keys, organisation).unwrap(), spec());
        assert!(monitor.decrypt_spec(&random_keys(), organisation).is_err(), "another key");
        monitors::delete(&mut tx, organisation, &monitor, at(2)).await.unwrap();
        let dump = dump_secret_columns(&mut tx).await;
        assert!(dump.contains("__redacted__") && !dump.contains(SECRET), "{dump}");
    })
    .await;
}

/// Stores a monitor, channel and assignment set with plain text secrets, as the first release did.
async fn insert_legacy_data(store: &Store, keys: &Keys) -> LegacyFixture {
    let fleet = create_test_fleet(store, 1).await;
    let organisation = fleet.organisation_id;
    let agent = fleet.agents[0].clone();
    let monitor_id = clock::new_id();
    let mut tx = store.begin().await.unwrap();
    monitors::insert(&mut tx, keys, organisation, monitor_id, &spec(), at(1)).await.unwrap();

    let config = ChannelConfig::Webhook(WebhookConfig {
        url: format!("https://example.com/in?token={SECRET}"),
    });
    let channel = Channel {
        config: config.clone(),
        sealed_secret: None,
        is_default: false,
        ..channel(organisation, "hook")
    };
    channels::insert(&mut tx, &channel).await.unwrap();

    let parts = vec![SECRET.as_bytes().to_vec()];
    let assignment_set = StoredAssignmentSet {
        version: 1,
        content_hash: vec![],
        envelope: vec![],
        parts,
        issued_at: at(1),
    };
    assignments::replace_set(&mut tx, keys, organisation, &agent, &assignment_set).await.unwrap();

    let json = serde_json::to_string(&spec()).unwrap();
    for sql in [
        "UPDATE monitors SET open_spec = $1, sealed_spec = NULL",
        "UPDATE monitor_revisions SET open_spec = $1, sealed_spec = NULL",
    ] {
        tx.execute(sql, params![&json]).await.unwrap();
    }
    let sql = "UPDATE assignment_set_parts SET sealed_payload = $1";
    tx.execute(sql, params![SECRET.as_bytes()]).await.unwrap();
    let schedule_task = "INSERT INTO upkeep (name, position) VALUES ('seal_secrets', 0)
        ON CONFLICT (name) DO NOTHING";
    tx.execute(schedule_task, params![]).await.unwrap();
    tx.commit().await.unwrap();
    LegacyFixture { organisation, agent, monitor_id, channel: channel.id, config, assignment_set }
}

struct LegacyFixture {
    organisation: OrganisationId,
    agent: String,
    monitor_id: MonitorId,
    channel: ChannelId,
    config: ChannelConfig,
    assignment_set: StoredAssignmentSet,
}

#[tokio::test]
async fn legacy_secrets_are_encrypted_once_without_data_loss() {
    on_both_databases(async |store| {
        let keys = random_keys();
        let fixture = insert_legacy_data(&store, &keys).await;
        assert_eq!(sealing::migrate_plaintext_secrets(&store, &keys).await.unwrap(), 4);
        assert_eq!(sealing::migrate_plaintext_secrets(&store, &keys).await.unwrap(), 0);

        let mut tx = store.begin().await.unwrap();
        let dump = dump_secret_columns(&mut tx).await;
        assert!(dump.contains("__redacted__") && !dump.contains(SECRET), "{dump}");
        let monitor = monitors::get(&mut tx, fixture.organisation, fixture.monitor_id)
            .await
            .unwrap()
            .unwrap();
        assert_eq!(monitor.decrypt_spec(&keys, fixture.organisation).unwrap(), spec());
        let channel =
            channels::get(&mut tx, fixture.organisation, fixture.channel).await.unwrap().unwrap();
        assert_eq!(decrypt_config(&keys, &channel).unwrap(), fixture.config);
        let loaded_set =
            assignments::load_set_if_newer(&mut tx, &keys, fixture.organisation, &fixture.agent, 0)
                .await;
        assert_eq!(loaded_set.unwrap(), Some(fixture.assignment_set));
    })
    .await;
}
