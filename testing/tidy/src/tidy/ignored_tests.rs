//! Rejects `#[ignore]` on tests, because a skipped test guarantees nothing.
//!
//! Tests that are too slow for `make test` belong in a campaign (`make campaign`).

use super::{Finding, Tree};

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    tree.with_extension("rs")
        .flat_map(|(path, text)| {
            text.lines().zip(1..).filter(|(line, _)| is_ignored(line)).map(move |(_, number)| {
                Finding::at_line(
                    path,
                    number,
                    "an ignored test: make it run, or make it a campaign",
                )
            })
        })
        .collect()
}

fn is_ignored(line: &str) -> bool {
    let line = line.trim_start();
    line.strip_prefix("#[ignore").is_some_and(|rest| rest.starts_with([']', ' ', '=']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_ignored_tests_with_or_without_reason() {
        let tree = Tree::from_files(&[(
            "agent/tests/a.rs",
            "#[test]\n#[ignore]\nfn a() {}\n    #[ignore = \"slow\"]\n",
        )]);
        assert_eq!(check(&tree).iter().map(|finding| finding.line).collect::<Vec<_>>(), [2, 4]);
    }
}
