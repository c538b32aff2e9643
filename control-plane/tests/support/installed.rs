//! Helpers for tests of backups and key rotation.

use crate::support::program::{Output, TestInstallation};
use hyperverge_control_base::keys::{self, Keys, OnMissingKey};
use hyperverge_control_base::settings::{Secret, Settings};
use hyperverge_control_plane::startup::known_keys;
use hyperverge_control_store::{Store, params};
use std::fs;

pub(crate) const PASSPHRASE_ENV: (&str, &str) =
    ("HYPERVERGE_BACKUP_PASSPHRASE", "correct horse battery");

impl TestInstallation {
    /// Creates an installation, and initialises it by starting the control plane once.
    pub(crate) fn initialised() -> Self {
        let installation = Self::new();
        drop(installation.serve(&[]));
        installation
    }

    pub(crate) fn run_ok(&self, args: &[&str]) -> Output {
        let output = self.run(args, &[PASSPHRASE_ENV], "");
        assert_eq!(output.code, Some(0), "{args:?}: {output:?}");
        output
    }

    /// Runs a command, asserts that it fails, and returns its standard error.
    pub(crate) fn run_err(&self, args: &[&str], environment: &[(&str, &str)]) -> String {
        let output = self.run(args, environment, "");
        assert_eq!(output.code, Some(1), "{args:?}: {output:?}");
        output.stderr
    }

    pub(crate) fn read_key(&self, name: &str) -> String {
        fs::read_to_string(self.path().join("keys").join(name)).unwrap()
    }

    /// Generates keys and registers them in `database`, as the first startup would.
    pub(crate) async fn generate_keys(&self, database: &str) -> (Settings, Keys) {
        let mut settings = Settings::default();
        settings.database.url = Secret::new(database);
        settings.keys.dir = self.path_to("keys");
        let store = Store::open(database).await.unwrap();
        let keys = keys::load(&settings, true, OnMissingKey::Create).unwrap();
        known_keys::register_or_verify(&store, &keys).await.unwrap();
        store.close().await;
        (settings, keys)
    }

    pub(crate) fn database_url(&self) -> String {
        format!("sqlite://{}", self.path_to("cp.db"))
    }
}

pub(crate) async fn query_count(url: &str, sql: &'static str) -> i64 {
    let store = Store::open(url).await.unwrap();
    let mut tx = store.read().await.unwrap();
    let count = tx.fetch_optional(sql, params![]).await.unwrap().unwrap().get("n").unwrap();
    drop(tx);
    store.close().await;
    count
}
