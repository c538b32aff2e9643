//! Rejects vague file and module names, such as `utils`, `helper`, `manager` and `common`.
//!
//! These names don't describe their contents, so they attract unrelated code.

use super::{Finding, Tree};

const VAGUE_NAMES: [&str; 7] =
    ["util", "utils", "helper", "helpers", "manager", "managers", "common"];
const SOURCE_EXTENSIONS: [&str; 6] = [".rs", ".ts", ".tsx", ".svelte", ".js", ".py"];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    tree.files_under("")
        .filter(|(path, _)| SOURCE_EXTENSIONS.iter().any(|extension| path.ends_with(extension)))
        .filter_map(|(path, _)| {
            let stems = path.split('/').map(|part| part.split('.').next().unwrap_or(part));
            let vague_name = stems
                .flat_map(|stem| stem.split(['_', '-']))
                .find(|word| VAGUE_NAMES.contains(word))?;
            Some(Finding::for_path(
                path,
                format!("`{vague_name}` in a name says nothing; name what the file is about"),
            ))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_vague_file_and_directory_names() {
        let tree = Tree::from_files(&[
            ("agent/src/time_utils.rs", ""),
            ("agent/tests/common/mod.rs", ""),
            ("agent/src/utilisation.rs", ""),
            ("agent/src/schedule.rs", ""),
        ]);
        let paths: Vec<String> = check(&tree).into_iter().map(|finding| finding.path).collect();
        assert_eq!(paths, ["agent/src/time_utils.rs", "agent/tests/common/mod.rs"]);
    }
}
