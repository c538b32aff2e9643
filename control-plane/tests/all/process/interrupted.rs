//! Tests that kill `backup` and `restore` with SIGKILL at specific stages, detected from the files
//! they create.

use crate::support::installed::{PASSPHRASE_ENV, query_count};
use crate::support::program::TestInstallation;
use std::fs;
use std::path::Path;
use std::process::Child;

/// Kills `child` as soon as `condition` is true. Returns `false` if the process exited first.
fn kill_when(mut child: Child, condition: impl Fn() -> bool) -> bool {
    while !condition() {
        if child.try_wait().unwrap().is_some() {
            return false;
        }
        std::thread::yield_now();
    }
    child.kill().unwrap();
    child.wait().unwrap();
    true
}

/// Returns `true` if `dir` has an entry whose name starts with `prefix`.
fn has_entry(dir: &Path, prefix: &str) -> bool {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.into_iter().any(|entry| entry.file_name().to_string_lossy().starts_with(prefix))
}

#[test]
fn killed_backup_leaves_incomplete_file_and_can_be_retried() {
    let installation = TestInstallation::initialised();
    let file = installation.path_to("b");
    // Retry, because on a busy machine the backup may finish before it is killed.
    loop {
        let child = installation.spawn(&["backup", "--overwrite", &file], &[PASSPHRASE_ENV]);
        assert!(kill_when(child, || has_entry(installation.path(), "b.incomplete")));
        if has_entry(installation.path(), "b.incomplete") {
            break;
        }
        fs::remove_file(&file).unwrap();
    }

    assert!(!Path::new(&file).exists());
    installation.run_ok(&["backup", &file]);
    assert!(!has_entry(installation.path(), "b.incomplete"));
    TestInstallation::new().run_ok(&["restore", &file]);
}

#[tokio::test(flavor = "multi_thread")]
async fn killed_restore_keeps_valid_database_and_retry_succeeds() {
    let installation = TestInstallation::initialised();
    let file = installation.path_to("b");
    let create_args =
        ["organisation", "create", "--name", "acme", "--owner-email", "a@example.com"];
    assert_eq!(installation.run(&create_args, &[], "a good long password\n").code, Some(0));
    installation.run_ok(&["backup", &file]);

    let kill_points: [(&str, &str); 4] = [
        ("", "cp.db.restoring"),
        ("keys", "before-restore-"),
        ("keys", "link.pem.draft"),
        ("", "cp.db.before-restore-"),
    ];
    for (subdir, name) in kill_points {
        let destination = TestInstallation::initialised();
        let dir = destination.path().join(subdir);
        let restore_args = ["restore", "--replace", &file];
        kill_when(destination.spawn(&restore_args, &[PASSPHRASE_ENV]), || has_entry(&dir, name));
        assert!(destination.path().join("cp.db").exists(), "{name}: there is always a database");
        let organisations =
            query_count(&destination.database_url(), "SELECT COUNT(*) AS n FROM organisations")
                .await;
        assert!(organisations <= 1, "{name}");

        destination.run_ok(&restore_args);
        assert_eq!(
            query_count(&destination.database_url(), "SELECT COUNT(*) AS n FROM organisations")
                .await,
            1
        );
        assert_eq!(
            destination.read_key("wrapping.key").trim(),
            installation.read_key("wrapping.key").trim(),
            "{name}"
        );
        assert_eq!(destination.serve(&[]).get("/ready").0, 200, "{name}");
    }
}
