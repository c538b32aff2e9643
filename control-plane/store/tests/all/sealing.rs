//! Tests that secrets are encrypted at rest, including secrets stored by older releases.

use crate::at;
use crate::fleet::small_fleet;
use crate::keys::keys;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{ChannelId, MonitorId, OrganisationId};
use hyperverge_control_core::notification::{ChannelConfig, WebhookConfig};
use hyperverge_control_store::assignments::{self, StoredSet};
use hyperverge_control_store::channel_secrets::whole_config;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::{Store, Tx, monitors, params, sealing};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_test_servers::back_ends::on_both;

const PLANTED: &str = "pl4nted-s3cret";

fn spec() -> MonitorSpec {
    let json = serde_json::json!({
        "name": "a", "target": format!("https://example.com/?token={PLANTED}"),
        "http": {"auth": {"bearer": PLANTED}},
    });
    MonitorSpec::from_json(json.to_string().as_bytes()).unwrap()
}

/// Returns the concatenated contents of every column that may hold a secret.
async fn stored(tx: &mut Tx) -> String {
    let mut all = String::new();
    for (sql, columns) in [
        ("SELECT * FROM monitors", ["open_spec", "sealed_spec"]),
        ("SELECT * FROM monitor_revisions", ["open_spec", "sealed_spec"]),
        ("SELECT * FROM channels", ["open_config", "sealed_config"]),
    ] {
        for row in tx.fetch_all(sql, params![]).await.unwrap() {
            all += &row.get::<String>(columns[0]).unwrap();
            let sealed: Option<Vec<u8>> = row.get(columns[1]).unwrap();
            all += &String::from_utf8_lossy(&sealed.unwrap_or_default());
        }
    }

    let sql = "SELECT sealed_payload FROM assignment_set_parts";
    for row in tx.fetch_all(sql, params![]).await.unwrap() {
        all += &String::from_utf8_lossy(&row.get::<Vec<u8>>("sealed_payload").unwrap());
    }
    all
}

#[tokio::test]
async fn no_copy_of_a_secret_is_readable() {
    on_both(async |store| {
        let (keys, organisation, id) = (keys(), clock::new_id(), clock::new_id());
        let mut tx = store.begin().await.unwrap();
        monitors::insert(&mut tx, &keys, organisation, id, &spec(), at(1)).await.unwrap();
        let monitor = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap();
        assert_eq!(monitor.whole_spec(&keys, organisation).unwrap(), spec());
        assert!(monitor.whole_spec(&self::keys(), organisation).is_err(), "another key");
        monitors::delete(&mut tx, organisation, &monitor, at(2)).await.unwrap();
        let stored = stored(&mut tx).await;
        assert!(stored.contains("__redacted__") && !stored.contains(PLANTED), "{stored}");
    })
    .await;
}

/// Stores a monitor, channel and assignment set with plain text secrets, as the first release did.
async fn plant(store: &Store, keys: &Keys) -> Planted {
    let fleet = small_fleet(store, 1).await;
    let (organisation, agent) = (fleet.organisation_id, fleet.agents[0].clone());
    let id = clock::new_id();
    let mut tx = store.begin().await.unwrap();
    monitors::insert(&mut tx, keys, organisation, id, &spec(), at(1)).await.unwrap();

    let config = ChannelConfig::Webhook(WebhookConfig {
        url: format!("https://example.com/in?token={PLANTED}"),
    });
    let channel = Channel {
        organisation_id: organisation,
        id: clock::new_id(),
        name: "hook".into(),
        config: config.clone(),
        sealed_config: None,
        sealed_secret: None,
        templates: Default::default(),
        signing: Default::default(),
        is_default: false,
        disabled: None,
        failing_since: None,
        revision: 1,
        created_at: at(1),
        remind_every: None,
        time_zone: None,
    };
    channels::insert(&mut tx, &channel).await.unwrap();

    let parts = vec![PLANTED.as_bytes().to_vec()];
    let set =
        StoredSet { version: 1, content_hash: vec![], envelope: vec![], parts, issued_at: at(1) };
    assignments::put_set(&mut tx, keys, organisation, &agent, &set).await.unwrap();

    let json = serde_json::to_string(&spec()).unwrap();
    for sql in [
        "UPDATE monitors SET open_spec = $1, sealed_spec = NULL",
        "UPDATE monitor_revisions SET open_spec = $1, sealed_spec = NULL",
    ] {
        tx.execute(sql, params![&json]).await.unwrap();
    }
    let sql = "UPDATE assignment_set_parts SET sealed_payload = $1";
    tx.execute(sql, params![PLANTED.as_bytes()]).await.unwrap();
    let due = "INSERT INTO upkeep (name, position) VALUES ('seal_secrets', 0)
        ON CONFLICT (name) DO NOTHING";
    tx.execute(due, params![]).await.unwrap();
    tx.commit().await.unwrap();
    Planted { organisation, agent, id, channel: channel.id, config, set }
}

struct Planted {
    organisation: OrganisationId,
    agent: String,
    id: MonitorId,
    channel: ChannelId,
    config: ChannelConfig,
    set: StoredSet,
}

#[tokio::test]
async fn what_an_older_version_stored_is_encrypted_once_and_stays_the_same() {
    on_both(async |store| {
        let keys = keys();
        let was = plant(&store, &keys).await;
        assert_eq!(sealing::seal_stored(&store, &keys).await.unwrap(), 4);
        assert_eq!(sealing::seal_stored(&store, &keys).await.unwrap(), 0);

        let mut tx = store.begin().await.unwrap();
        let stored = stored(&mut tx).await;
        assert!(stored.contains("__redacted__") && !stored.contains(PLANTED), "{stored}");
        let monitor = monitors::get(&mut tx, was.organisation, was.id).await.unwrap().unwrap();
        assert_eq!(monitor.whole_spec(&keys, was.organisation).unwrap(), spec());
        let channel = channels::get(&mut tx, was.organisation, was.channel).await.unwrap().unwrap();
        assert_eq!(whole_config(&keys, &channel).unwrap(), was.config);
        let set = assignments::newest_set(&mut tx, &keys, was.organisation, &was.agent, 0).await;
        assert_eq!(set.unwrap(), Some(was.set));
    })
    .await;
}
