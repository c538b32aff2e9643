//! End-to-end tests of the `backup` and `restore` commands.

use crate::support::installed::{PASSPHRASE, count};
use crate::support::program::Place;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::{Store, params};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// Repeatedly inserts two rows per transaction until `stop` is set, and returns the number of
/// transactions.
async fn write_all_the_time(url: String, stop: Arc<AtomicBool>) -> i64 {
    let store = Store::open(&url).await.unwrap();
    let mut written = 0;
    while !stop.load(Relaxed) {
        let id: OrganisationId = hyperverge_control_base::clock::new_id();
        let mut tx = store.begin().await.unwrap();
        for sql in [
            "INSERT INTO organisations (organisation_id, name, created_at) VALUES ($1, 'load', 1)",
            "INSERT INTO regions (organisation_id, id, name, created_at) VALUES ($1, $1, 'load', 1)",
        ] {
            tx.execute(sql, params![id]).await.unwrap();
        }
        tx.commit().await.unwrap();
        written += 1;
    }
    store.close().await;
    written
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_under_load_is_one_snapshot_and_runs_elsewhere() {
    let place = Place::new();
    let running = place.serve(&[]);
    let stop = Arc::new(AtomicBool::new(false));
    let (url, notified) = (place.url(), stop.clone());
    let runtime = tokio::runtime::Handle::current();
    let writing = std::thread::spawn(move || runtime.block_on(write_all_the_time(url, notified)));

    let file = place.at("daily.backup");
    for _ in 0..3 {
        place.succeeds(&["backup", "--overwrite", &file]);
    }
    stop.store(true, Relaxed);
    let written = writing.join().unwrap();
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    assert!(!Path::new(&place.at("daily.backup.incomplete")).exists());
    drop(running);

    let elsewhere = Place::new();
    let said = elsewhere.succeeds(&["restore", &file]).stdout;
    assert!(said.contains("Restored the backup of 20"), "{said}");
    for key in ["link.pem", "assignment.pem", "session.pem", "wrapping.key", "assignment.pub"] {
        assert_eq!(elsewhere.key(key).trim(), place.key(key).trim(), "{key}");
    }

    let pairs = [
        "SELECT COUNT(*) AS n FROM organisations WHERE name = 'load'",
        "SELECT COUNT(*) AS n FROM regions WHERE name = 'load'",
    ];
    let restored =
        [count(&elsewhere.url(), pairs[0]).await, count(&elsewhere.url(), pairs[1]).await];
    assert_eq!(restored[0], restored[1], "the backup holds half a transaction");
    assert!(restored[0] > 0 && restored[0] <= written, "{restored:?} of {written}");
    assert_eq!(elsewhere.serve(&[]).get("/ready").0, 200);
}

#[test]
fn a_backup_says_what_is_wrong_and_leaves_nothing() {
    let place = Place::installed();
    let file = place.at("b");
    let short = place.refuses(&["backup", &file], &[("HYPERVERGE_BACKUP_PASSPHRASE", "short")]);
    assert!(short.contains("at least 12 characters"), "{short}");
    let none = place.refuses(&["backup", &file], &[]);
    assert!(none.contains("no passphrase was given; use --passphrase-file"), "{none}");

    fs::write(place.path().join("passphrase"), "correct horse battery\n").unwrap();
    let given = ["backup", "--passphrase-file", &place.at("passphrase"), &file];
    assert_eq!(place.run(&given, &[], "").code, Some(0));
    let there = place.refuses(&["backup", &file], &[PASSPHRASE]);
    assert!(there.contains("b exists; choose another name, or add --overwrite"), "{there}");
    let nowhere = place.refuses(&["backup", &place.at("no/folder/b")], &[PASSPHRASE]);
    assert!(nowhere.contains("no/folder/b.incomplete: No such file"), "{nowhere}");

    fs::remove_file(place.path().join("keys/wrapping.key")).unwrap();
    let keyless = place.refuses(&["backup", &place.at("c")], &[PASSPHRASE]);
    assert!(keyless.contains("wrapping.key: is missing"), "{keyless}");
    assert!(keyless.contains("stored credentials open only with wrapping.key"), "{keyless}");
    assert!(!place.path().join("c").exists() && !place.path().join("c.incomplete").exists());
}

#[test]
fn a_full_disk_leaves_no_backup() {
    let place = Place::installed();
    let mut shell = Command::new("bash");
    shell.args(["-c", r#"ulimit -f 64; trap '' XFSZ; exec "$0" backup "$1""#]);
    shell.args([env!("CARGO_BIN_EXE_hyperverge-control-plane"), &place.at("b")]);
    shell.env_clear().env(PASSPHRASE.0, PASSPHRASE.1);
    let output = shell.env("HYPERVERGE_DATABASE__URL", place.url()).output().unwrap();
    let said = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(said.contains("writing ") && said.contains("b.incomplete"), "{said}");
    assert!(!place.path().join("b").exists() && !place.path().join("b.incomplete").exists());
}

#[test]
fn a_restore_checks_everything_before_it_touches_anything() {
    let place = Place::installed();
    let file = place.at("b");
    place.succeeds(&["backup", &file]);
    let elsewhere = Place::new();
    let wrong = [("HYPERVERGE_BACKUP_PASSPHRASE", "correct horse batterz")];
    let said = elsewhere.refuses(&["restore", &file], &wrong);
    assert!(said.contains("b: the passphrase is wrong"), "{said}");
    let said = elsewhere.refuses(&["restore", &place.at("cp.db")], &[PASSPHRASE]);
    assert!(said.contains("cp.db: is not a HyperVerge backup"), "{said}");

    let whole = fs::read(&file).unwrap();
    let mut damaged = whole.clone();
    // Corrupt the middle of the file, where the table and index pages are.
    damaged[whole.len() / 2..][..4_096].fill(0x5a);
    fs::write(place.path().join("damaged"), damaged).unwrap();
    let said = elsewhere.refuses(&["restore", &place.at("damaged")], &[PASSPHRASE]);
    assert!(said.contains("damaged"), "{said}");
    fs::write(place.path().join("cut"), &whole[..whole.len() / 2]).unwrap();
    let said = elsewhere.refuses(&["restore", &place.at("cut")], &[PASSPHRASE]);
    assert!(said.contains("cut"), "{said}");
    assert_eq!(fs::read_dir(elsewhere.path()).unwrap().count(), 0, "nothing was touched");
}

#[tokio::test]
async fn a_backup_of_a_newer_program_is_refused() {
    let place = Place::installed();
    let store = Store::open(&place.url()).await.unwrap();
    let mut tx = store.begin().await.unwrap();
    let newer =
        "INSERT INTO _sqlx_migrations (version, description, success, checksum, execution_time)
        VALUES (9000, 'later', TRUE, X'00', 1)";
    tx.execute(newer, params![]).await.unwrap();
    tx.commit().await.unwrap();
    store.close().await;
    place.succeeds(&["backup", &place.at("b")]);
    let said = Place::new().refuses(&["restore", &place.at("b")], &[PASSPHRASE]);
    assert!(said.contains("which is newer than this program"), "{said}");
}

#[test]
fn a_restore_spares_what_runs_and_keeps_what_was_there() {
    let place = Place::installed();
    let file = place.at("b");
    place.succeeds(&["backup", &file]);
    let other = Place::new();
    let running = other.serve(&[]);
    let said = other.refuses(&["restore", "--replace", &file], &[PASSPHRASE]);
    assert!(said.contains("process ") && said.contains("stop the control plane first"), "{said}");
    drop(running);

    let restoring = fs::File::open(other.path()).unwrap();
    restoring.try_lock().unwrap();
    let said = other.refuses(&["restore", "--replace", &file], &[PASSPHRASE]);
    assert!(said.contains("another restore is running in "), "{said}");
    drop(restoring);

    let said = other.refuses(&["restore", &file], &[PASSPHRASE]);
    assert!(said.contains("cp.db exists; add --replace to keep it aside"), "{said}");

    let before = other.key("wrapping.key");
    let said = other.succeeds(&["restore", "--replace", &file]).stdout;
    assert_eq!(other.key("wrapping.key"), place.key("wrapping.key"));
    let kept: Vec<&str> =
        said.lines().filter_map(|line| line.strip_prefix("Kept what was there before: ")).collect();
    let [keys, database] = kept[..] else { panic!("{said}") };
    assert_eq!(fs::read_to_string(Path::new(keys).join("wrapping.key")).unwrap(), before);
    assert!(database.contains("cp.db.before-restore-") && Path::new(database).exists(), "{said}");
    assert_eq!(other.serve(&[]).get("/ready").0, 200);
}
