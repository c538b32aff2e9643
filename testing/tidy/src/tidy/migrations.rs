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

const BACK_ENDS: [&str; 2] = ["migrations/sqlite", "migrations/postgres"];
const CHECKSUMS: &str = "migrations/checksums.txt";
/// Number of migrations in the first version that supports rolling upgrades.
const ROLLS_FROM: usize = 33;

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings = check_pairs(tree);
    findings.extend(BACK_ENDS.iter().flat_map(|folder| check_numbers(tree, folder)));
    findings.extend(check_released(tree));
    findings.extend(check_rolling(tree));
    findings
}

/// Checks that new migrations only add to the schema, because old replicas keep running during a
/// rolling upgrade.
fn check_rolling(tree: &Tree) -> Vec<Finding> {
    let [_, folder] = BACK_ENDS;
    let later =
        names(tree, folder).into_iter().skip(ROLLS_FROM).map(|name| format!("{folder}/{name}"));
    later
        .filter(|path| {
            !path.ends_with("_compatible.sql") || tree.text(path).is_some_and(breaks_older)
        })
        .map(|path| Finding::of(&path, "must only add to the schema, and end in _compatible.sql"))
        .collect()
}

fn breaks_older(sql: &str) -> bool {
    let code = sql.lines().filter_map(|line| line.split("--").next());
    let code = code.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ").to_uppercase();
    code.split(';').any(|statement| {
        let has = |words: &str| statement.contains(words);
        let changes = [" DROP ", " RENAME ", " ALTER COLUMN "].into_iter().any(has);
        has("DROP TABLE")
            || (has("ALTER TABLE") && (changes || (has("NOT NULL") && !has("DEFAULT"))))
    })
}

fn names<'a>(tree: &'a Tree, folder: &'a str) -> BTreeSet<&'a str> {
    tree.below(folder)
        .map(|(path, _)| file_name(path))
        .filter(|name| name.ends_with(".sql"))
        .collect()
}

fn check_pairs(tree: &Tree) -> Vec<Finding> {
    let [one, other] = BACK_ENDS;
    let (left, right) = (names(tree, one), names(tree, other));
    let lonely = |from: &BTreeSet<&str>, missing: &BTreeSet<&str>, folder: &str| {
        let gone: Vec<String> =
            missing.difference(from).map(|name| format!("{folder}/{name}")).collect();
        gone.into_iter().map(|path| Finding::of(&path, "is missing: the other back end has it"))
    };
    lonely(&left, &right, one).chain(lonely(&right, &left, other)).collect()
}

/// Checks that migrations are numbered consecutively from 0001, which catches two branches adding
/// the same number.
fn check_numbers(tree: &Tree, folder: &str) -> Vec<Finding> {
    names(tree, folder)
        .iter()
        .zip(1..)
        .filter(|(name, number)| !name.starts_with(&format!("{number:04}_")))
        .map(|(name, number)| {
            Finding::of(&format!("{folder}/{name}"), format!("should be number {number:04}"))
        })
        .collect()
}

fn check_released(tree: &Tree) -> Vec<Finding> {
    let Some(list) = tree.text(CHECKSUMS) else {
        return vec![Finding::of(CHECKSUMS, "is missing: it lists the released migrations")];
    };
    list.lines()
        .zip(1..)
        .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'))
        .filter_map(|(line, number)| {
            let Some((sum, name)) = line.split_once("  ") else {
                return Some(Finding::at(
                    CHECKSUMS,
                    number,
                    "a line is a checksum, two blanks and a file",
                ));
            };
            let path = format!("migrations/{name}");
            match tree.text(&path) {
                None => Some(Finding::of(&path, "was released and is gone")),
                Some(text) if hex::encode(Sha256::digest(text)) != sum => Some(Finding::of(
                    &path,
                    "was released and must not change; add a migration instead",
                )),
                Some(_) => None,
            }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(files: &[(&str, &str)]) -> Vec<String> {
        let files = [&[(CHECKSUMS, "")], files].concat();
        check(&Tree::of(&files)).into_iter().map(|found| found.path).collect()
    }

    #[test]
    fn migration_that_stops_older_replicas_is_found() {
        let earlier: Vec<String> =
            (1..=ROLLS_FROM).map(|n| format!("migrations/postgres/{n:04}_a.sql")).collect();
        for (name, sql, findings) in [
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
                earlier.iter().map(|it| (&**it, "DROP TABLE t;")).collect();
            files.push((&path, sql));
            assert_eq!(check_rolling(&Tree::of(&files)).len(), findings, "{sql}");
        }
    }

    #[test]
    fn missing_checksums_are_found() {
        let findings = check(&Tree::of(&[]));
        assert_eq!(findings.iter().map(|found| &found.path).collect::<Vec<_>>(), [CHECKSUMS]);
    }

    #[test]
    fn a_migration_of_one_back_end_only_is_found() {
        assert_eq!(
            found(&[("migrations/sqlite/0001_a.sql", ""), ("migrations/postgres/0001_a.sql", "")]),
            [""; 0]
        );
        assert_eq!(
            found(&[("migrations/sqlite/0001_a.sql", ""), ("migrations/postgres/0001_b.sql", "")]),
            ["migrations/sqlite/0001_b.sql", "migrations/postgres/0001_a.sql"]
        );
    }

    #[test]
    fn a_gap_in_the_numbers_is_found() {
        let (one, other) = ("migrations/sqlite/0002_a.sql", "migrations/postgres/0002_a.sql");
        assert_eq!(found(&[(one, ""), (other, "")]), [one, other]);
    }

    #[test]
    fn a_released_migration_that_changed_is_found() {
        let (one, other) = ("migrations/sqlite/0001_a.sql", "migrations/postgres/0001_a.sql");
        let list = format!(
            "# released\n{}  sqlite/0001_a.sql\n",
            hex::encode(Sha256::digest("select 1;"))
        );
        assert_eq!(found(&[(one, "select 1;"), (other, ""), (CHECKSUMS, &list)]), [""; 0]);
        assert_eq!(found(&[(one, "select 2;"), (other, ""), (CHECKSUMS, &list)]), [one]);
        assert_eq!(found(&[(CHECKSUMS, &list)]), [one]);
        assert_eq!(found(&[(CHECKSUMS, "abc\n")]), [CHECKSUMS]);
    }
}
