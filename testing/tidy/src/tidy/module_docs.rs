//! Checks that every Rust file in a `src/` directory starts with a `//!` comment describing its
//! purpose.
//!
//! `tests.rs` files are exempt, because they always test their parent module.

use super::tree::file_name;
use super::{Finding, Tree};

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    tree.with_extension("rs")
        .filter(|(path, _)| path.starts_with("src/") || path.contains("/src/"))
        .filter(|(path, _)| file_name(path) != "tests.rs")
        .filter(|(_, text)| !starts_with_module_doc(text))
        .map(|(path, _)| {
            Finding::at_line(path, 1, "no `//!` head: say what the file is for, and why so")
        })
        .collect()
}

fn starts_with_module_doc(text: &str) -> bool {
    text.lines()
        .find(|line| !line.trim().is_empty())
        .is_some_and(|line| line.len() > 4 && line.starts_with("//! "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_file_without_module_doc() {
        let tree = Tree::from_files(&[
            ("agent/src/main.rs", "fn main() {}\n"),
            ("agent/src/lib.rs", "\n//! The agent.\n"),
            ("agent/src/empty.rs", "//! \n"),
            ("agent/src/schedule/tests.rs", "use super::*;\n"),
            ("agent/build.rs", "fn main() {}\n"),
        ]);
        let paths: Vec<String> = check(&tree).into_iter().map(|finding| finding.path).collect();
        assert_eq!(paths, ["agent/src/empty.rs", "agent/src/main.rs"]);
    }
}
