//! Checks that the top-level modules of control plane crates only import from lower layers.
//!
//! This prevents cycles, and lets each module be read without those above it. Cargo enforces the
//! order between crates. New top-level modules must be added to the lists below. If a module needs
//! an item from a higher layer, move that item down.

use super::root_paths::root_paths;
use super::{Finding, Tree};
use std::collections::BTreeMap;

/// Module names grouped into layers, lowest first. Modules in the same layer must not import each
/// other.
type Layers = &'static [&'static [&'static str]];

const SERVICES_LAYERS: Layers = &[
    &["limits", "theme"],
    &["alerts", "backtest", "fault_log", "idle", "metrics", "objectives", "spans", "status"],
    &["reports", "shared"],
    &["evaluation"],
    &["notify"],
    &["secrets"],
    &["auth"],
];

const BINARY_LAYERS: Layers = &[
    &["limits"],
    &["hosting", "server"],
    &["startup"],
    &["recovery", "reload", "tenants"],
    &["acme", "backup", "generation"],
    &["app", "rotation"],
];

const CORE_LAYERS: Layers = &[
    &["ids", "time"],
    &["time_text", "words"],
    &["capacity", "client_address", "fleet", "overload", "probe_metrics", "rate_limit"],
    &["liveness", "secrets", "severity", "shared_key", "subject", "watchdog"],
    &["agreement", "assignment"],
    &["correlation"],
    &["uptime"],
    &["heartbeat", "recovery", "results", "trace", "trial"],
    &["latency", "notification", "pacing"],
    &["calendar", "failure_rate", "incident", "people", "selection"],
    &["audit", "hosting", "status_page"],
    &["objective", "vantage"],
    &["evaluation", "paging", "post_mortem"],
    &["explain", "fallback", "history"],
    &["backtest", "diagnosis", "record", "series"],
    &["differences", "generated", "readiness", "report"],
];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    [
        ("control-plane/src", BINARY_LAYERS),
        ("control-plane/services/src", SERVICES_LAYERS),
        ("control-plane/core/src", CORE_LAYERS),
    ]
    .into_iter()
    .filter(|(dir, _)| tree.exists(dir))
    .flat_map(|(dir, layers)| check_crate(tree, dir, layers))
    .collect()
}

/// A source file in a library crate.
struct SourceFile<'a> {
    path: &'a str,
    text: &'a str,
    /// The top-level module that contains the file.
    top_module: &'a str,
    /// Depth of the file's module below the crate root.
    depth: usize,
}

fn check_crate(tree: &Tree, dir: &str, layers: Layers) -> Vec<Finding> {
    let sources = library_sources(tree, dir);
    let macros = exported_macros(&sources);
    let mut findings: Vec<Finding> =
        sources.iter().flat_map(|source| check_file(source, layers, &macros)).collect();

    let is_missing = |name: &&&str| sources.iter().all(|source| source.top_module != **name);
    let missing_modules = layers.iter().copied().flatten().filter(is_missing);
    findings.extend(
        missing_modules
            .map(|name| Finding::for_path(dir, format!("`{name}` has a layer but no file"))),
    );
    findings
}

/// Returns the library's source files. `main.rs` and its modules are excluded, because they form a
/// separate crate above all layers.
fn library_sources<'a>(tree: &'a Tree, dir: &'a str) -> Vec<SourceFile<'a>> {
    let main = tree.contents(&format!("{dir}/main.rs")).unwrap_or_default();
    let is_binary_module = |name: &str| main.lines().any(|line| line == format!("mod {name};"));
    tree.files_under(dir)
        .filter_map(|(path, text)| {
            let module = path[dir.len() + 1..].strip_suffix(".rs")?.trim_end_matches("/mod");
            let top_module = module.split('/').next()?;
            Some(SourceFile { path, text, top_module, depth: module.split('/').count() })
        })
        .filter(|source| {
            !matches!(source.top_module, "lib" | "main") && !is_binary_module(source.top_module)
        })
        .collect()
}

/// Maps each exported macro to the top-level module that defines it, because such macros are
/// imported from the crate root.
fn exported_macros<'a>(sources: &[SourceFile<'a>]) -> BTreeMap<&'a str, &'a str> {
    let mut macros = BTreeMap::new();
    for source in sources {
        let definitions = source.text.split("#[macro_export]\nmacro_rules! ").skip(1);
        let names = definitions.filter_map(|definition| definition.split_whitespace().next());
        macros.extend(names.map(|name| (name, source.top_module)));
    }
    macros
}

fn check_file(
    source: &SourceFile<'_>,
    layers: Layers,
    macros: &BTreeMap<&str, &str>,
) -> Vec<Finding> {
    let SourceFile { path, text, top_module, depth } = *source;
    let layer_index = |name: &str| layers.iter().position(|layer| layer.contains(&name));
    let Some(file_layer) = layer_index(top_module) else {
        return vec![Finding::for_path(
            path,
            format!("`{top_module}` has no layer; add it to {}", file!()),
        )];
    };
    let imports = match root_paths(text, depth) {
        Ok(imports) => imports,
        Err(error) => return vec![Finding::for_path(path, format!("not Rust: {error}"))],
    };

    let violations = imports.iter().filter_map(|import| {
        let name = macros.get(import.name.as_str()).copied().unwrap_or(&import.name);
        let message = match layer_index(name) {
            Some(layer) if layer < file_layer || name == top_module => return None,
            Some(_) => format!("`{top_module}` imports `{name}`, which is not in a lower layer"),
            None => format!("`crate::{name}` has no layer; import from a top module that has one"),
        };
        Some(Finding::at_line(path, import.line, message))
    });
    violations.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks a crate with four empty modules plus `files`, and returns the findings.
    fn check_files(files: &[(&str, &str)]) -> Vec<String> {
        let empty = ["src/clock.rs", "src/store/mod.rs", "src/api/mod.rs", "src/tasks.rs"];
        let tree = Tree::from_files(&[&empty.map(|path| (path, "")), files].concat());
        let findings = check_crate(&tree, "src", &[&["clock"], &["store"], &["api", "tasks"]]);
        findings
            .iter()
            .map(|finding| format!("{}:{}: {}", finding.path, finding.line, finding.message))
            .collect()
    }

    #[test]
    fn allows_imports_from_lower_layer_and_same_module() {
        let files = [
            (
                "src/api/v1/list.rs",
                "use crate::{api::Api, clock, store};\nuse super::super::tasks;",
            ),
            ("src/main.rs", "mod commands;\nuse crate::commands::run;"),
            ("src/commands.rs", "use crate::print;"),
        ];
        assert_eq!(check_files(&files), [""; 0]);
    }

    #[test]
    fn rejects_imports_from_same_or_higher_layer() {
        let files = [
            ("src/store/mod.rs", "use super::tasks;"),
            ("src/store/tx.rs", "use crate::{\n    clock,\n    api::Api,\n};"),
            ("src/tasks.rs", "fn run() { crate::api::run() }"),
        ];
        assert_eq!(
            check_files(&files),
            [
                "src/store/mod.rs:1: `store` imports `tasks`, which is not in a lower layer",
                "src/store/tx.rs:3: `store` imports `api`, which is not in a lower layer",
                "src/tasks.rs:1: `tasks` imports `api`, which is not in a lower layer",
            ]
        );
    }

    #[test]
    fn macro_import_counts_as_import_of_its_defining_module() {
        let files = [
            ("src/store/mod.rs", "#[macro_export]\nmacro_rules! params { () => {} }"),
            ("src/tasks.rs", "use crate::params;"),
            ("src/clock.rs", "use crate::params;"),
        ];
        assert_eq!(
            check_files(&files),
            ["src/clock.rs:1: `clock` imports `store`, which is not in a lower layer"]
        );
    }

    #[test]
    fn rejects_import_through_root_reexport() {
        let files = [("src/lib.rs", "pub use api::Api;"), ("src/clock.rs", "use crate::Api;")];
        let findings = check_files(&files);
        assert!(
            matches!(&findings[..], [message] if message.contains("`crate::Api` has no layer")),
            "{findings:?}"
        );
    }

    #[test]
    fn reports_mismatch_between_layer_list_and_source_modules() {
        let findings = check_files(&[("src/mail/send.rs", "")]);
        assert!(
            matches!(&findings[..], [message] if message.contains("`mail` has no layer")),
            "{findings:?}"
        );
        let findings =
            check_crate(&Tree::from_files(&[("src/clock.rs", "")]), "src", &[&["clock", "mail"]]);
        assert_eq!(findings, [Finding::for_path("src", "`mail` has a layer but no file")]);
    }
}
