//! Rejects vague file and module names, such as `utils`, `helper`, `manager` and `common`.
//!
//! These names don't describe their contents, so they attract unrelated code. The top-level
//! `common/` directory is exempt, because it only groups crates that have descriptive names.

use super::{Finding, Tree};

const VAGUE_NAMES: [&str; 7] =
    ["util", "utils", "helper", "helpers", "manager", "managers", "common"];
const SOURCE_EXTENSIONS: [&str; 6] = [".rs", ".ts", ".tsx", ".svelte", ".js", ".py"];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    tree.files_under("")
        .filter(|(path, _)| SOURCE_EXTENSIONS.iter().any(|extension| path.ends_with(extension)))
        .filter_map(|(path, _)| {
            let checked_path = path.strip_prefix("common/").unwrap_or(path);
            let stems = checked_path.split('/').map(|part| part.split('.').next().unwrap_or(part));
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
    fn allows_common_only_as_top_level_directory() {
        let count_findings = |path| check(&Tree::from_files(&[(path, "")])).len();
        assert_eq!(count_findings("common/trust/src/lib.rs"), 0);
        assert_eq!(count_findings("common/trust/src/util.rs"), 1);
        assert_eq!(count_findings("agent/src/common/mod.rs"), 1);
    }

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
