//! Tests that stored credentials remain readable after `rotate-wrapping-key`, even if it is killed.

use crate::support::program::Place;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{self, OnMissingKey, Keys};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::{ChannelId, OrganisationId, StatusPageId};
use hyperverge_control_core::notification::{ChannelConfig, WebhookConfig};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::status_page::SubscriberKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_plane::startup::known_keys;
use hyperverge_control_services::notify::SigningSecret;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::identities::{self, Identity, refresh_token_encryption_context};
use hyperverge_control_store::status_subscribers::{self, Subscriber};
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{Store, heartbeats, monitors, params};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_test_servers::back_ends::fresh_postgres;
use std::fs;

/// An installation with one stored credential.
struct Installation {
    place: Place,
    settings: Settings,
    organisation: OrganisationId,
    channel: ChannelId,
    secret: String,
}

impl Installation {
    async fn new(database: Option<String>) -> Self {
        let place = Place::new();
        let (settings, keys) = place.make_keys(&database.unwrap_or(place.url())).await;
        let (organisation, channel) = (clock::new_id(), clock::new_id());
        let secret = SigningSecret::generate(&mut clock::rng());
        let url = "https://example.com/".to_owned();
        let row = Channel {
            organisation_id: organisation,
            id: channel,
            name: "hook".into(),
            config: ChannelConfig::Webhook(WebhookConfig { url }),
            sealed_config: None,
            sealed_secret: Some(secret.encrypt(&keys, organisation, channel)),
            templates: Default::default(),
            signing: Default::default(),
            is_default: true,
            disabled_reason: None,
            failing_since: None,
            revision: 1,
            created_at: Timestamp::from_millis(1),
            remind_every: None,
            time_zone: None,
        };

        let store = Store::open(settings.database.url.expose()).await.unwrap();
        let mut tx = store.begin().await.unwrap();
        channels::insert(&mut tx, &row).await.unwrap();
        tx.commit().await.unwrap();
        store.close().await;
        Self { place, settings, organisation, channel, secret: secret.reveal() }
    }

    fn rotate(&self) -> [String; 5] {
        let database = format!("database.url={}", self.settings.database.url.expose());
        let dir = format!("keys.dir={}", self.settings.keys.dir);
        ["rotate-wrapping-key".into(), "--set".into(), database, "--set".into(), dir]
    }

    fn run(&self, environment: &[(&str, &str)]) -> crate::support::program::Output {
        let args = self.rotate();
        self.place.run(&args.each_ref().map(String::as_str), environment, "")
    }

    /// Loads the keys in the same way as startup, and asserts that they decrypt the stored
    /// credential.
    async fn starts_and_reads_the_credential(&self) -> Keys {
        let store = Store::open(self.settings.database.url.expose()).await.unwrap();
        let keys = keys::load(&self.settings, true, OnMissingKey::Fail).unwrap();
        let keys = known_keys::after_rotation(&store, &self.settings, keys).await.unwrap();
        known_keys::require_known(&store, &keys).await.unwrap();

        let mut tx = store.read().await.unwrap();
        let channel = channels::get(&mut tx, self.organisation, self.channel).await.unwrap();
        drop(tx);
        store.close().await;
        let secret = SigningSecret::decrypt(&keys, &channel.unwrap()).unwrap();
        assert_eq!(secret.reveal(), self.secret);
        keys
    }
}

#[tokio::test]
async fn a_new_wrapping_key_opens_everything_on_both_databases() {
    for database in [None, Some(fresh_postgres().await)] {
        let installation = Installation::new(database).await;
        let before = installation.place.key("wrapping.key");
        let said = installation.run(&[]);
        assert_eq!(said.code, Some(0), "{said:?}");
        assert!(said.stdout.contains("encrypted with a new key: 1"), "{said:?}");
        assert_ne!(installation.place.key("wrapping.key"), before);
        installation.starts_and_reads_the_credential().await;
    }
}

#[tokio::test]
async fn a_rotation_that_is_cut_off_is_finished_or_forgotten_at_the_next_start() {
    let installation = Installation::new(None).await;
    let dir = installation.place.path().join("keys");
    let (present, next) = (dir.join("wrapping.key"), dir.join("wrapping.key.next"));
    let (old, saved) = (fs::read(&present).unwrap(), dir.join("saved"));
    fs::copy(&present, &saved).unwrap();

    // Simulate a crash before the commit: the new key has been written, but nothing is encrypted
    // with it.
    fs::write(&next, "07".repeat(32)).unwrap();
    installation.starts_and_reads_the_credential().await;
    assert_eq!(fs::read(&present).unwrap(), old);

    // Simulate a crash after the commit: everything is encrypted with the new key, but the key
    // hasn't been installed.
    assert_eq!(installation.run(&[]).code, Some(0));
    let new = fs::read(&present).unwrap();
    fs::rename(&present, &next).unwrap();
    fs::rename(&saved, &present).unwrap();
    assert_eq!(installation.place.serve(&[]).get("/ready").0, 200);
    assert_eq!(fs::read(&present).unwrap(), new);
    assert!(!next.exists());
    installation.starts_and_reads_the_credential().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_rotation_leaves_an_installation_that_starts() {
    let installation = Installation::new(None).await;
    let next = installation.place.path().join("keys/wrapping.key.next");
    let args = installation.rotate();
    for pauses in [0, 1, 10, 100, 1_000] {
        let args = args.each_ref().map(String::as_str);
        // Remove the previous iteration's key file, which would trigger the kill immediately.
        fs::remove_file(&next).ok();
        let mut child = installation.place.start(&args, &[]);
        while !next.exists() && child.try_wait().unwrap().is_none() {
            std::thread::yield_now();
        }
        (0..pauses).for_each(|_| std::thread::yield_now());
        child.kill().ok();
        child.wait().unwrap();
        installation.starts_and_reads_the_credential().await;
    }
}

#[tokio::test]
async fn a_rotation_refuses_while_a_control_plane_runs() {
    let installation = Installation::new(None).await;
    let running = installation.place.serve(&[]);
    let said = installation.run(&[]);
    assert_eq!(said.code, Some(1), "{said:?}");
    assert!(said.stderr.contains("stop the control plane first"), "{said:?}");
    drop(running);

    let url = fresh_postgres().await;
    let installation = Installation::new(Some(url.clone())).await;
    let other = Store::open(&url).await.unwrap();
    let session = other.read().await.unwrap();
    let said = installation.run(&[]);
    assert!(
        said.stderr.contains("the database has other sessions (127.0.0.1 with pid"),
        "{said:?}"
    );
    drop(session);
    other.close().await;
    installation.starts_and_reads_the_credential().await;
}

#[tokio::test]
async fn a_key_from_a_secret_store_is_changed_by_a_person() {
    let installation = Installation::new(None).await;
    let dir = installation.place.path().join("keys");
    let old = installation.place.key("wrapping.key");
    fs::remove_file(dir.join("wrapping.key")).unwrap();
    let given = [("HYPERVERGE_KEYS__WRAPPING", old.as_str())];
    let said = installation.run(&given);
    assert_eq!(said.code, Some(0), "{said:?}");
    assert!(said.stdout.contains("Put it in the place of keys.wrapping"), "{said:?}");
    let again = installation.run(&given);
    assert!(again.stderr.contains("the wrapping key is not this installation's"), "{again:?}");
    let new = installation.place.key("wrapping.key.next");
    let next = installation.run(&[("HYPERVERGE_KEYS__WRAPPING", &new)]);
    assert_eq!(next.code, Some(0), "{next:?}");
}

#[tokio::test]
async fn new_wrapping_key_keeps_jobs_and_subscribers() {
    let installation = Installation::new(None).await;
    let (organisation_id, url) =
        (installation.organisation, installation.settings.database.url.expose());
    let job = (organisation_id, clock::new_id());
    let spec = br#"{"name": "a", "kind": "heartbeat", "target": "a job"}"#;
    let spec = MonitorSpec::from_json(spec).unwrap();
    let subscriber = || Subscriber {
        organisation_id,
        id: clock::new_id(),
        page_id: StatusPageId::nil(),
        kind: SubscriberKind::Webhook,
        address: "https://example.com/hook".into(),
        created_at: Timestamp::from_millis(1),
    };

    let keys = installation.starts_and_reads_the_credential().await;
    let store = Store::open(url).await.unwrap();
    let mut tx = store.begin().await.unwrap();
    monitors::insert(&mut tx, &keys, job.0, job.1, &spec, Timestamp::from_millis(1)).await.unwrap();
    heartbeats::register(&mut tx, &keys, job, "the-key", Timestamp::from_millis(1)).await.unwrap();
    status_subscribers::add(&mut tx, &keys, &subscriber()).await.unwrap();
    tx.commit().await.unwrap();
    store.close().await;

    let said = installation.run(&[]);
    assert!(said.stdout.contains("encrypted with a new key: 3"), "{said:?}");
    let keys = installation.starts_and_reads_the_credential().await;
    let store = Store::open(url).await.unwrap();
    let mut tx = store.begin().await.unwrap();
    assert_eq!(heartbeats::load_key(&mut tx, &keys, job).await.unwrap().as_deref(), Some("the-key"));
    assert_eq!(heartbeats::find_by_key(&mut tx, "the-key").await.unwrap(), Some(job));
    status_subscribers::add(&mut tx, &keys, &subscriber()).await.unwrap();
    let all = tx.fetch_all("SELECT id FROM status_subscribers", params![]).await.unwrap();
    assert_eq!(all.len(), 1, "the address is still recognised");
}

#[tokio::test]
async fn new_wrapping_key_keeps_refresh_tokens() {
    let installation = Installation::new(None).await;
    let (organisation, id) = (installation.organisation, clock::new_id());
    let (url, place) =
        (installation.settings.database.url.expose(), refresh_token_encryption_context(organisation, id));
    let email = "ann@example.com".to_owned();
    let user = User {
        organisation,
        id,
        email,
        role: Role::Admin,
        generation: 1,
        created_at: Timestamp::from_millis(1),
    };
    let keys = installation.starts_and_reads_the_credential().await;
    let mut identity = Identity::new((organisation, id), "https://login.example.com", "1");
    identity.sealed_refresh = Some(keys.encrypt(place.as_bytes(), b"the-token"));
    let store = Store::open(url).await.unwrap();
    let mut tx = store.begin().await.unwrap();
    users::insert(&mut tx, &user, users::NO_PASSWORD).await.unwrap();
    identities::upsert(&mut tx, &identity).await.unwrap();
    tx.commit().await.unwrap();
    store.close().await;

    assert_eq!(installation.run(&[]).code, Some(0));
    let keys = installation.starts_and_reads_the_credential().await;
    let mut tx = Store::open(url).await.unwrap().read().await.unwrap();
    let stored = identities::find_by_subject(&mut tx, &identity.issuer, "1").await.unwrap().unwrap();
    assert_eq!(
        keys.decrypt(place.as_bytes(), &stored.sealed_refresh.unwrap()).unwrap(),
        b"the-token"
    );
}
