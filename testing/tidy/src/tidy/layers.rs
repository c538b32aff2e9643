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

const SERVICES: Layers = &[
    &["limits", "look"],
    &["alerts", "backtest", "metrics", "objectives", "spans", "status"],
    &["evaluation", "reports", "shared"],
    &["notify"],
    &["secrets"],
    &["auth"],
];

const PROGRAM: Layers = &[
    &["limits"],
    &["server"],
    &["startup"],
    &["recovery", "reload", "tenants"],
    &["backup", "generation"],
    &["app", "rotation"],
];

const CORE: Layers = &[
    &["ids", "time"],
    &["time_text", "words"],
    &["capacity", "client_address", "probe_metrics", "rate_limit", "sqlite_file"],
    &["liveness", "secrets", "severity", "shared_key", "subject", "watchdog"],
    &["agreement", "assignment"],
    &["correlation"],
    &["heartbeat", "recovery", "results", "trace", "trial", "uptime"],
    &["latency", "notification"],
    &["calendar", "failure_rate", "incident", "people", "selection"],
    &["audit", "status_page"],
    &["objective"],
    &["differences", "evaluation", "paging", "post_mortem", "vantage"],
    &["explain", "history"],
    &["backtest", "record", "series"],
    &["generated", "report"],
];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    [
        ("control-plane/src", PROGRAM),
        ("control-plane/services/src", SERVICES),
        ("control-plane/core/src", CORE),
    ]
    .into_iter()
    .filter(|(folder, _)| tree.exists(folder))
    .flat_map(|(folder, layers)| check_crate(tree, folder, layers))
    .collect()
}

/// A source file in a library crate.
struct Source<'a> {
    path: &'a str,
    text: &'a str,
    /// The top-level module that contains the file.
    top: &'a str,
    /// Depth of the file's module below the crate root.
    depth: usize,
}

fn check_crate(tree: &Tree, folder: &str, layers: Layers) -> Vec<Finding> {
    let sources = sources(tree, folder);
    let macros = exported_macros(&sources);
    let mut findings: Vec<Finding> =
        sources.iter().flat_map(|source| check_file(source, layers, &macros)).collect();

    let is_gone = |name: &&&str| sources.iter().all(|source| source.top != **name);
    let gone = layers.iter().copied().flatten().filter(is_gone);
    findings
        .extend(gone.map(|name| Finding::of(folder, format!("`{name}` has a layer but no file"))));
    findings
}

/// Returns the library's source files. `main.rs` and its modules are excluded, because they form a
/// separate crate above all layers.
fn sources<'a>(tree: &'a Tree, folder: &'a str) -> Vec<Source<'a>> {
    let main = tree.text(&format!("{folder}/main.rs")).unwrap_or_default();
    let of_program = |top: &str| main.lines().any(|line| line == format!("mod {top};"));
    tree.below(folder)
        .filter_map(|(path, text)| {
            let module = path[folder.len() + 1..].strip_suffix(".rs")?.trim_end_matches("/mod");
            let top = module.split('/').next()?;
            Some(Source { path, text, top, depth: module.split('/').count() })
        })
        .filter(|source| !matches!(source.top, "lib" | "main") && !of_program(source.top))
        .collect()
}

/// Maps each exported macro to the top-level module that defines it, because such macros are
/// imported from the crate root.
fn exported_macros<'a>(sources: &[Source<'a>]) -> BTreeMap<&'a str, &'a str> {
    let mut macros = BTreeMap::new();
    for source in sources {
        let definitions = source.text.split("#[macro_export]\nmacro_rules! ").skip(1);
        let names = definitions.filter_map(|definition| definition.split_whitespace().next());
        macros.extend(names.map(|name| (name, source.top)));
    }
    macros
}

fn check_file(source: &Source<'_>, layers: Layers, macros: &BTreeMap<&str, &str>) -> Vec<Finding> {
    let Source { path, text, top, depth } = *source;
    let layer_of = |name: &str| layers.iter().position(|layer| layer.contains(&name));
    let Some(own) = layer_of(top) else {
        return vec![Finding::of(path, format!("`{top}` has no layer; add it to {}", file!()))];
    };
    let imports = match root_paths(text, depth) {
        Ok(imports) => imports,
        Err(error) => return vec![Finding::of(path, format!("not Rust: {error}"))],
    };

    let refused = imports.iter().filter_map(|import| {
        let name = macros.get(import.name.as_str()).copied().unwrap_or(&import.name);
        let message = match layer_of(name) {
            Some(layer) if layer < own || name == top => return None,
            Some(_) => format!("`{top}` imports `{name}`, which is not in a lower layer"),
            None => format!("`crate::{name}` has no layer; import from a top module that has one"),
        };
        Some(Finding::at(path, import.line, message))
    });
    refused.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks a crate with four empty modules plus `files`, and returns the findings.
    fn findings(files: &[(&str, &str)]) -> Vec<String> {
        let empty = ["src/clock.rs", "src/store/mod.rs", "src/api/mod.rs", "src/tasks.rs"];
        let tree = Tree::of(&[&empty.map(|path| (path, "")), files].concat());
        let found = check_crate(&tree, "src", &[&["clock"], &["store"], &["api", "tasks"]]);
        found.iter().map(|one| format!("{}:{}: {}", one.path, one.line, one.message)).collect()
    }

    #[test]
    fn imports_from_below_and_from_the_own_module_pass() {
        let files = [
            (
                "src/api/v1/list.rs",
                "use crate::{api::Api, clock, store};\nuse super::super::tasks;",
            ),
            ("src/main.rs", "mod commands;\nuse crate::commands::run;"),
            ("src/commands.rs", "use crate::print;"),
        ];
        assert_eq!(findings(&files), [""; 0]);
    }

    #[test]
    fn imports_from_above_and_from_the_same_layer_are_refused() {
        let files = [
            ("src/store/mod.rs", "use super::tasks;"),
            ("src/store/tx.rs", "use crate::{\n    clock,\n    api::Api,\n};"),
            ("src/tasks.rs", "fn run() { crate::api::run() }"),
        ];
        assert_eq!(
            findings(&files),
            [
                "src/store/mod.rs:1: `store` imports `tasks`, which is not in a lower layer",
                "src/store/tx.rs:3: `store` imports `api`, which is not in a lower layer",
                "src/tasks.rs:1: `tasks` imports `api`, which is not in a lower layer",
            ]
        );
    }

    #[test]
    fn exported_macro_has_the_layer_of_its_module() {
        let files = [
            ("src/store/mod.rs", "#[macro_export]\nmacro_rules! params { () => {} }"),
            ("src/tasks.rs", "use crate::params;"),
            ("src/clock.rs", "use crate::params;"),
        ];
        assert_eq!(
            findings(&files),
            ["src/clock.rs:1: `clock` imports `store`, which is not in a lower layer"]
        );
    }

    #[test]
    fn export_at_the_root_cannot_hide_an_import() {
        let files = [("src/lib.rs", "pub use api::Api;"), ("src/clock.rs", "use crate::Api;")];
        let found = findings(&files);
        assert!(
            matches!(&found[..], [one] if one.contains("`crate::Api` has no layer")),
            "{found:?}"
        );
    }

    #[test]
    fn layers_list_exactly_the_top_modules() {
        let found = findings(&[("src/mail/send.rs", "")]);
        assert!(matches!(&found[..], [one] if one.contains("`mail` has no layer")), "{found:?}");
        let found = check_crate(&Tree::of(&[("src/clock.rs", "")]), "src", &[&["clock", "mail"]]);
        assert_eq!(found, [Finding::of("src", "`mail` has a layer but no file")]);
    }
}
