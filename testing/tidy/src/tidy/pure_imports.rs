//! Checks that the pure crates use no standard library I/O, clocks or collections with
//! non-deterministic order.
//!
//! Hash maps are banned entirely, because iteration can happen far from the declaration, and
//! `BTreeMap` is fast enough here.

use super::{Finding, PURE_CRATES, Tree};

const FORBIDDEN_PATTERNS: [(&str, &str); 15] = [
    ("HashMap", "use BTreeMap: its order is the same in every run"),
    ("HashSet", "use BTreeSet: its order is the same in every run"),
    ("SystemTime", "take the time as a parameter"),
    ("Timestamp::now", "take the time as a parameter"),
    ("ZonedDateTime::now", "take the time as a parameter"),
    ("Instant::now", "take the time as a parameter"),
    ("std::time::Instant", "take the time as a parameter"),
    ("std::fs", "reading and writing belongs in a shell"),
    ("std::env", "the environment is read in a shell"),
    ("std::process", "processes belong in a shell"),
    ("std::thread", "threads belong in a shell"),
    ("std::net::Tcp", "sockets belong in a shell"),
    ("std::net::UdpSocket", "sockets belong in a shell"),
    ("ToSocketAddrs", "names are resolved in a shell"),
    ("rand::rng()", "take the generator as a parameter"),
];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    PURE_CRATES
        .iter()
        .flat_map(|dir| tree.files_under(dir))
        .filter(|(path, _)| path.contains("/src/") && path.ends_with(".rs"))
        .flat_map(|(path, text)| check_file(path, text))
        .collect()
}

fn check_file(path: &str, text: &str) -> Vec<Finding> {
    let code = text.lines().map(|line| line.split("//").next().unwrap_or(line));
    code.zip(1..)
        .flat_map(|(line, number)| {
            FORBIDDEN_PATTERNS.iter().filter(move |(pattern, _)| line.contains(pattern)).map(
                move |(pattern, advice)| {
                    Finding::at_line(path, number, format!("`{pattern}` in a pure crate: {advice}"))
                },
            )
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clocks_and_hash_maps_are_rejected_only_in_deterministic_crates() {
        let text =
            "//! Not a HashMap.\nuse std::collections::HashMap;\nlet now = SystemTime::now();\n";
        let tree = Tree::from_files(&[
            ("agent/core/src/a.rs", text),
            ("agent/src/a.rs", text),
            ("protocol/tests/golden.rs", "use std::fs;\n"),
        ]);
        let lines: Vec<(String, usize)> =
            check(&tree).into_iter().map(|finding| (finding.path, finding.line)).collect();
        assert_eq!(
            lines,
            [("agent/core/src/a.rs".to_owned(), 2), ("agent/core/src/a.rs".to_owned(), 3)]
        );
    }
}
