//! Checks that the pure crates have no dependencies that perform I/O or read a clock.
//!
//! Code can only call its dependencies, so the manifest shows that decisions depend only on their
//! inputs. The rule also covers `[dev-dependencies]`, because a test that needs a runtime belongs
//! with the I/O code.

use super::{Finding, PURE_CRATES, Tree};

/// Forbidden crate names. Each also matches as a prefix, so `tokio` covers `tokio-util`.
const FORBIDDEN_CRATES: [&str; 23] = [
    "async-std",
    "axum",
    "futures",
    "getrandom",
    "hickory",
    "hyper",
    "lettre",
    "log",
    "mio",
    "quinn",
    "reqwest",
    "rustix",
    "rustls",
    "smol",
    "socket2",
    "sqlx",
    "tempfile",
    "time",
    "tokio",
    "tonic",
    "tower",
    "tracing",
    "tungstenite",
];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    PURE_CRATES.iter().flat_map(|dir| check_crate(tree, dir)).collect()
}

fn check_crate(tree: &Tree, dir: &str) -> Vec<Finding> {
    let path = format!("{dir}/Cargo.toml");
    let Some(text) = tree.contents(&path) else { return Vec::new() };
    let manifest: toml::Table = match text.parse() {
        Ok(manifest) => manifest,
        Err(error) => return vec![Finding::for_path(&path, format!("not a manifest: {error}"))],
    };

    let targets = manifest.get("target").and_then(toml::Value::as_table);
    let per_target =
        targets.into_iter().flat_map(|table| table.values()).filter_map(toml::Value::as_table);
    std::iter::once(&manifest)
        .chain(per_target)
        .flat_map(|table| ["dependencies", "dev-dependencies"].map(|section| table.get(section)))
        .flatten()
        .filter_map(toml::Value::as_table)
        .flat_map(toml::Table::iter)
        .filter_map(|(name, dependency)| {
            // A renamed dependency has its real crate name in `package`.
            let package = dependency.get("package").and_then(toml::Value::as_str).unwrap_or(name);
            is_forbidden(package).then(|| {
                Finding::for_path(
                    &path,
                    format!("a pure crate may not depend on `{package}`; it belongs in a shell"),
                )
            })
        })
        .collect()
}

fn is_forbidden(name: &str) -> bool {
    FORBIDDEN_CRATES.iter().any(|forbidden| {
        name.strip_prefix(forbidden)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with(['-', '_']))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count_findings(manifest: &str) -> usize {
        check(&Tree::from_files(&[
            ("agent/core/Cargo.toml", manifest),
            ("agent/Cargo.toml", "[dependencies]\ntokio = \"1\"\n"),
        ]))
        .len()
    }

    #[test]
    fn reports_forbidden_dependency_in_any_section() {
        assert_eq!(
            count_findings("[dependencies]\nserde = \"1\"\nhyperverge-protocol.workspace = true\n"),
            0
        );
        assert_eq!(count_findings("[dependencies]\ntokio.workspace = true\n"), 1);
        assert_eq!(count_findings("[dev-dependencies]\ntokio-util = \"0.7\"\n"), 1);
        assert_eq!(
            count_findings("[dependencies]\nnet = { package = \"quinn\", version = \"0.11\" }\n"),
            1
        );
        assert_eq!(count_findings("[target.'cfg(unix)'.dependencies]\nrustix = \"1\"\n"), 1);
    }
}
