//! Tests that kill `backup` and `restore` with SIGKILL at specific stages, detected from the files
//! they create.

use crate::support::installed::{PASSPHRASE, count};
use crate::support::program::Place;
use std::fs;
use std::path::Path;
use std::process::Child;

/// Kills `child` as soon as `condition` is true. Returns `false` if the process exited first.
fn kill_when(mut child: Child, there: impl Fn() -> bool) -> bool {
    while !there() {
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
fn has(dir: &Path, name: &str) -> bool {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.into_iter().any(|entry| entry.file_name().to_string_lossy().starts_with(name))
}

#[test]
fn a_killed_backup_is_no_backup_and_the_next_one_works() {
    let place = Place::installed();
    let file = place.at("b");
    // Retry, because on a busy machine the backup may finish before it is killed.
    loop {
        let child = place.start(&["backup", "--overwrite", &file], &[PASSPHRASE]);
        assert!(kill_when(child, || has(place.path(), "b.incomplete")));
        if has(place.path(), "b.incomplete") {
            break;
        }
        fs::remove_file(&file).unwrap();
    }

    assert!(!Path::new(&file).exists());
    place.succeeds(&["backup", &file]);
    assert!(!has(place.path(), "b.incomplete"));
    Place::new().succeeds(&["restore", &file]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_restore_leaves_one_installation_or_the_other_and_can_be_run_again() {
    let place = Place::installed();
    let file = place.at("b");
    let create = ["organisation", "create", "--name", "acme", "--owner-email", "a@example.com"];
    assert_eq!(place.run(&create, &[], "a good long password\n").code, Some(0));
    place.succeeds(&["backup", &file]);

    let moments: [(&str, &str); 4] = [
        ("", "cp.db.restoring"),
        ("keys", "before-restore-"),
        ("keys", "link.pem.draft"),
        ("", "cp.db.before-restore-"),
    ];
    for (folder, name) in moments {
        let other = Place::installed();
        let folder = other.path().join(folder);
        let restore = ["restore", "--replace", &file];
        kill_when(other.start(&restore, &[PASSPHRASE]), || has(&folder, name));
        assert!(other.path().join("cp.db").exists(), "{name}: there is always a database");
        let organisations = count(&other.url(), "SELECT COUNT(*) AS n FROM organisations").await;
        assert!(organisations <= 1, "{name}");

        other.succeeds(&restore);
        assert_eq!(count(&other.url(), "SELECT COUNT(*) AS n FROM organisations").await, 1);
        assert_eq!(other.key("wrapping.key").trim(), place.key("wrapping.key").trim(), "{name}");
        assert_eq!(other.serve(&[]).get("/ready").0, 200, "{name}");
    }
}
