//! Checks that `ARCHITECTURE.md` is short and that every path it mentions exists.
//!
//! A code span counts as a path if it contains a slash or has a known file extension, and `{a,b}`
//! is expanded. A single component, such as `limits.rs` or `core/`, may exist anywhere in the tree.
//! Spans that start with a slash are URL paths or installed locations and are ignored, as are spans
//! that contain a space or `<`.

use super::tree::file_extension;
use super::{Finding, Tree};

const PAGE: &str = "ARCHITECTURE.md";
const MAX_LINES: usize = 200;
const FILE_EXTENSIONS: [&str; 7] = ["rs", "toml", "md", "sql", "proto", "json", "yaml"];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let Some(text) = tree.contents(PAGE) else { return Vec::new() };
    let mut findings = Vec::new();
    let line_count = text.lines().count();
    if line_count > MAX_LINES {
        findings.push(Finding::for_path(
            PAGE,
            format!("{line_count} lines; {MAX_LINES} is the most, move detail to docs/"),
        ));
    }

    for (line, number) in text.lines().zip(1..) {
        let missing_paths = extract_paths(line).into_iter().filter(|path| !path_exists(tree, path));
        findings.extend(
            missing_paths
                .map(|path| Finding::at_line(PAGE, number, format!("`{path}` does not exist"))),
        );
    }
    findings
}

fn path_exists(tree: &Tree, path: &str) -> bool {
    let is_single_component = !path.trim_end_matches('/').contains('/');
    tree.exists(path) || (is_single_component && tree.exists_somewhere(path))
}

fn extract_paths(line: &str) -> Vec<String> {
    let code_spans = line.split('`').skip(1).step_by(2);
    code_spans.filter(|word| looks_like_path(word)).flat_map(expand_braces).collect()
}

fn looks_like_path(word: &str) -> bool {
    let has_slash = word.trim_end_matches('/').contains('/') || word.ends_with('/');
    let is_plain = !word.starts_with('/')
        && !word.contains([' ', '<', '(', '"', '*', '='])
        && !word.contains("://");
    is_plain && (has_slash || FILE_EXTENSIONS.contains(&file_extension(word)))
}

/// Expands braces, so that `a/{b,c}` becomes `a/b` and `a/c`.
fn expand_braces(word: &str) -> Vec<String> {
    let parts = word
        .split_once('{')
        .and_then(|(head, rest)| rest.split_once('}').map(|(options, tail)| (head, options, tail)));
    match parts {
        Some((head, options, tail)) => options
            .split(',')
            .flat_map(|option| expand_braces(&format!("{head}{option}{tail}")))
            .collect(),
        None => vec![word.to_owned()],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_page(page: &str) -> Vec<String> {
        let tree = Tree::from_files(&[
            (PAGE, page),
            ("migrations/sqlite/0001_initial.sql", ""),
            ("agent/core/src/lib.rs", ""),
        ]);
        check(&tree).into_iter().map(|finding| finding.message).collect()
    }

    #[test]
    fn reports_nonexistent_paths_in_architecture_doc() {
        assert_eq!(
            check_page("`agent/core/` and `/api/v1/monitors`, `a | b`, `agent/core/src/lib.rs`"),
            [""; 0]
        );
        assert_eq!(
            check_page("see `agent/core/src/gone.rs`"),
            ["`agent/core/src/gone.rs` does not exist"]
        );
        assert_eq!(
            check_page("`migrations/{sqlite,postgres}/`"),
            ["`migrations/postgres/` does not exist"]
        );
        assert_eq!(check_page("see `gone.toml`"), ["`gone.toml` does not exist"]);
        assert_eq!(check_page("each `core/` and its `lib.rs`"), [""; 0]);
    }

    #[test]
    fn reports_architecture_doc_over_line_limit() {
        assert_eq!(check_page(&"line\n".repeat(201)).len(), 1);
    }
}
