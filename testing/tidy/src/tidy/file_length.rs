//! Limits source files to 800 lines, because longer files usually have more than one
//! responsibility.

use super::tree::file_extension;
use super::{Finding, Tree};

const MAX_LINES: usize = 800;
const SOURCE_EXTENSIONS: [&str; 9] =
    ["rs", "ts", "tsx", "svelte", "js", "py", "sh", "proto", "sql"];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    tree.files_under("")
        .filter(|(path, _)| SOURCE_EXTENSIONS.contains(&file_extension(path)))
        .filter_map(|(path, text)| {
            let lines = text.lines().count();
            (lines > MAX_LINES).then(|| {
                Finding::for_path(path, format!("{lines} lines; split it, {MAX_LINES} is the most"))
            })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_source_file_over_line_limit() {
        let at_limit = "x\n".repeat(800);
        let over_limit = "x\n".repeat(801);
        let tree = Tree::from_files(&[
            ("a.rs", &at_limit),
            ("b.rs", &over_limit),
            ("c.json", &over_limit),
        ]);
        let paths: Vec<String> = check(&tree).into_iter().map(|finding| finding.path).collect();
        assert_eq!(paths, ["b.rs"]);
    }
}
