//! Checks that both database backends have migrations with the same numbers and names, and that
//! released migrations never change.
//!
//! `migrations/checksums.txt` has one line per released migration: a hex SHA-256, two spaces and a
//! path such as `sqlite/0001_initial.sql`. Each release appends lines, and existing lines are never
//! edited.

use std::collections::BTreeSet;

use sha2::{Digest, Sha256};

use super::tree::file_name;
use super::{Finding, Tree};

const BACKEND_DIRS: [&str; 2] = ["migrations/sqlite", "migrations/postgres"];
const CHECKSUMS_FILE: &str = "migrations/checksums.txt";
/// Number of migrations in the first version that supports rolling upgrades.
const ROLLING_UPGRADE_BASELINE: usize = 33;

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings = check_backends_match(tree);
    findings.extend(BACKEND_DIRS.iter().flat_map(|dir| check_numbers(tree, dir)));
    findings.extend(check_released_checksums(tree));
    findings.extend(check_backward_compatible(tree));
    findings
}

/// Checks that new migrations only add to the schema, because old replicas keep running during a
/// rolling upgrade.
fn check_backward_compatible(tree: &Tree) -> Vec<Finding> {
    let [_, folder] = BACKEND_DIRS;
    let new_migrations = migration_names(tree, folder)
        .into_iter()
        .skip(ROLLING_UPGRADE_BASELINE)
        .map(|name| format!("{folder}/{name}"));
    new_migrations
        .filter(|path| {
            !path.ends_with("_compatible.sql")
                || tree.contents(path).is_some_and(is_breaking_change)
        })
        .map(|path| {
            Finding::for_path(&path, "must only add to the schema, and end in _compatible.sql")
        })
        .collect()
}

fn is_breaking_change(sql: &str) -> bool {
    let code = sql.lines().filter_map(|line| line.split("--").next());
    let code = code.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ").to_uppercase();
    code.split(';').any(|statement| {
        let contains = |keywords: &str| statement.contains(keywords);
        let modifies_existing = [" DROP ", " RENAME ", " ALTER COLUMN "].into_iter().any(contains);
        contains("DROP TABLE")
            || (contains("ALTER TABLE")
                && (modifies_existing || (contains("NOT NULL") && !contains("DEFAULT"))))
    })
}

fn migration_names<'a>(tree: &'a Tree, dir: &'a str) -> BTreeSet<&'a str> {
    tree.files_under(dir)
        .map(|(path, _)| file_name(path))
        .filter(|name| name.ends_with(".sql"))
        .collect()
}

fn check_backends_match(tree: &Tree) -> Vec<Finding> {
    let [sqlite_dir, postgres_dir] = BACKEND_DIRS;
    let sqlite = migration_names(tree, sqlite_dir);
    let postgres = migration_names(tree, postgres_dir);
    let find_missing = |present: &BTreeSet<&str>, expected: &BTreeSet<&str>, dir: &str| {
        let paths: Vec<String> =
            expected.difference(present).map(|name| format!("{dir}/{name}")).collect();
        paths
            .into_iter()
            .map(|path| Finding::for_path(&path, "is missing: the other back end has it"))
    };
    find_missing(&sqlite, &postgres, sqlite_dir)
        .chain(find_missing(&postgres, &sqlite, postgres_dir))
        .collect()
}

/// Checks that migrations are numbered consecutively from 0001, which catches two branches adding
/// the same number.
fn check_numbers(tree: &Tree, dir: &str) -> Vec<Finding> {
    migration_names(tree, dir)
        .iter()
        .zip(1..)
        .filter(|(name, number)| !name.starts_with(&format!("{number:04}_")))
        .map(|(name, number)| {
            Finding::for_path(&format!("{dir}/{name}"), format!("should be number {number:04}"))
        })
        .collect()
}

fn check_released_checksums(tree: &Tree) -> Vec<Finding> {
    let Some(list) = tree.contents(CHECKSUMS_FILE) else {
        return vec![Finding::for_path(
            CHECKSUMS_FILE,
            "is missing: it lists the released migrations",
        )];
    };
    list.lines()
        .zip(1..)
        .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'))
        .filter_map(|(line, number)| {
            let Some((checksum, name)) = line.split_once("  ") else {
                return Some(Finding::at_line(
                    CHECKSUMS_FILE,
                    number,
                    "a line is a checksum, two blanks and a file",
                ));
            };
            let path = format!("migrations/{name}");
            match tree.contents(&path) {
                None => Some(Finding::for_path(&path, "was released and is gone")),
                Some(text) if hex::encode(Sha256::digest(text)) != checksum => {
                    Some(Finding::for_path(
                        &path,
                        "was released and must not change; add a migration instead",
                    ))
                }
                Some(_) => None,
            }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reported_paths(files: &[(&str, &str)]) -> Vec<String> {
        let files = [&[(CHECKSUMS_FILE, "")], files].concat();
        check(&Tree::from_files(&files)).into_iter().map(|finding| finding.path).collect()
    }

    #[test]
    fn reports_backward_incompatible_migration() {
        let baseline_migrations: Vec<String> = (1..=ROLLING_UPGRADE_BASELINE)
            .map(|n| format!("migrations/postgres/{n:04}_a.sql"))
            .collect();
        for (name, sql, expected_count) in [
            (
                "a_compatible",
                "-- DROP TABLE\nALTER TABLE t ADD COLUMN c TEXT NOT NULL DEFAULT '';",
                0,
            ),
            ("a_compatible", "ALTER TABLE t ADD COLUMN c TEXT NOT NULL;", 1),
            ("a_compatible", "alter table t\ndrop c;", 1),
            ("a", "CREATE TABLE t (c TEXT NOT NULL);", 1),
        ] {
            let path = format!("migrations/postgres/0099_{name}.sql");
            let mut files: Vec<(&str, &str)> =
                baseline_migrations.iter().map(|file| (&**file, "DROP TABLE t;")).collect();
            files.push((&path, sql));
            assert_eq!(
                check_backward_compatible(&Tree::from_files(&files)).len(),
                expected_count,
                "{sql}"
            );
        }
    }

    #[test]
    fn reports_missing_checksums_file() {
        let findings = check(&Tree::from_files(&[]));
        assert_eq!(
            findings.iter().map(|finding| &finding.path).collect::<Vec<_>>(),
            [CHECKSUMS_FILE]
        );
    }

    #[test]
    fn reports_migration_missing_from_one_backend() {
        assert_eq!(
            reported_paths(&[
                ("migrations/sqlite/0001_a.sql", ""),
                ("migrations/postgres/0001_a.sql", "")
            ]),
            [""; 0]
        );
        assert_eq!(
            reported_paths(&[
                ("migrations/sqlite/0001_a.sql", ""),
                ("migrations/postgres/0001_b.sql", "")
            ]),
            ["migrations/sqlite/0001_b.sql", "migrations/postgres/0001_a.sql"]
        );
    }

    #[test]
    fn reports_gap_in_migration_numbers() {
        let sqlite = "migrations/sqlite/0002_a.sql";
        let postgres = "migrations/postgres/0002_a.sql";
        assert_eq!(reported_paths(&[(sqlite, ""), (postgres, "")]), [sqlite, postgres]);
    }

    #[test]
    fn reports_modified_released_migration() {
        let sqlite = "migrations/sqlite/0001_a.sql";
        let postgres = "migrations/postgres/0001_a.sql";
        let list = format!(
            "# released\n{}  sqlite/0001_a.sql\n",
            hex::encode(Sha256::digest("select 1;"))
        );
        assert_eq!(
            reported_paths(&[(sqlite, "select 1;"), (postgres, ""), (CHECKSUMS_FILE, &list)]),
            [""; 0]
        );
        assert_eq!(
            reported_paths(&[(sqlite, "select 2;"), (postgres, ""), (CHECKSUMS_FILE, &list)]),
            [sqlite]
        );
        assert_eq!(reported_paths(&[(CHECKSUMS_FILE, &list)]), [sqlite]);
        assert_eq!(reported_paths(&[(CHECKSUMS_FILE, "abc\n")]), [CHECKSUMS_FILE]);
    }
}
