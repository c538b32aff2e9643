//! Backup and restore on PostgreSQL.

use crate::support::installed::{PASSPHRASE, count};
use crate::support::program::Place;
use hyperverge_test_servers::back_ends::fresh_postgres;
use std::process::Command;

/// Runs a printed command verbatim in a shell, and asserts that it succeeds.
fn shell(command: &str, password: &str) {
    let programs = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/with-postgres");
    let script = format!("PATH=\"$(\"$0\" --find):$PATH\"; {command}");
    let output =
        Command::new("bash").args(["-ec", &script, programs]).env("PGPASSWORD", password).output();
    let output = output.unwrap();
    assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
}

/// Extracts the suggested `pg_dump` or `pg_restore` command from `output`.
fn printed(output: &str) -> &str {
    let command = output.lines().find(|line| line.starts_with("  pg_"));
    command.unwrap_or_else(|| panic!("no command in {output}")).trim()
}

#[tokio::test]
async fn on_postgresql_the_commands_that_it_prints_move_the_database() {
    let (old, new) = (fresh_postgres().await, fresh_postgres().await);
    let password = url::Url::parse(&old).unwrap().password().unwrap().to_owned();
    let place = Place::new();
    let database = [("HYPERVERGE_DATABASE__URL", old.as_str()), PASSPHRASE];
    let create = ["organisation", "create", "--name", "acme", "--owner-email", "a@example.com"];
    assert_eq!(place.run(&create, &database, "a good long password\n").code, Some(0));
    place.make_keys(&old).await;

    let keys = format!("keys.dir={}", place.at("keys"));
    let file = place.at("b");
    let made = place.run(&["backup", "--set", &keys, &file], &database, "");
    assert_eq!(made.code, Some(0), "{made:?}");
    assert!(!made.stdout.contains(&password), "{made:?}");
    shell(printed(&made.stdout), &password);

    let elsewhere = Place::new();
    let database = [("HYPERVERGE_DATABASE__URL", new.as_str()), PASSPHRASE];
    let keys = format!("keys.dir={}", elsewhere.at("keys"));
    let restore = ["restore", "--set", &keys, &file];
    let empty = elsewhere.refuses(&restore, &database);
    assert!(empty.contains("the database is empty; load its dump first"), "{empty}");
    shell(printed(&empty), &password);
    let restored = elsewhere.run(&restore, &database, "");
    assert_eq!(restored.code, Some(0), "{restored:?}");
    assert_eq!(elsewhere.key("wrapping.key").trim(), place.key("wrapping.key").trim());
    assert_eq!(count(&new, "SELECT COUNT(*) AS n FROM organisations").await, 1);
    let sqlite = elsewhere.refuses(&["restore", &file], &[PASSPHRASE]);
    assert!(sqlite.contains("belongs to a PostgreSQL database"), "{sqlite}");
}
