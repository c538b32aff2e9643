//! Checks that the metrics reference matches the exported metrics, and that alerts and dashboards
//! only use documented metrics.
//!
//! The documented names come from the first column of the reference's table and from its list
//! items. A test in `control-plane/services` verifies the table. Histograms are documented by their
//! base name, and queried with `_bucket`, `_sum` or `_count`. Series produced by recording rules
//! may also be used.

use std::collections::BTreeSet;

use super::promql::metrics_in;
use super::reference::{section, subjects};
use super::{Finding, Tree};

const CATALOGUE: &str = "docs/reference/metrics.md";
/// Maps each list section of the reference to the source files that export its metrics.
const EXPORTERS: [(&str, &[&str]); 2] = [
    ("Agent", &["agent/src/metrics.rs", "agent/src/metrics/"]),
    (
        "Results of checks",
        &["control-plane/core/src/probe_metrics/", "control-plane/api/src/v1/probe_metrics/"],
    ),
];
/// String literals in exporter code that start with one of these prefixes are treated as metric
/// names.
const PREFIXES: [&str; 4] = ["agent_", "hyperverge_", "monitor_", "probe_"];
const READERS: [&str; 2] = ["deploy/prometheus", "deploy/grafana"];
/// Metrics that Prometheus generates itself.
const BUILT_IN: [&str; 3] = ["up", "scrape_duration_seconds", "ALERTS"];
const HISTOGRAM_SUFFIXES: [&str; 3] = ["_bucket", "_sum", "_count"];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings = check_readers(tree);
    for (title, paths) in EXPORTERS {
        let listed = catalogued(section(tree.text(CATALOGUE).unwrap_or_default(), title));
        let files = tree.below("").filter(|(path, _)| paths.iter().any(|it| path.starts_with(it)));
        let exported: BTreeSet<&str> = files.flat_map(|(_, code)| exported(code)).collect();
        findings.extend(listed.symmetric_difference(&exported).map(|name| {
            let fault = if listed.contains(name) { "has the unknown metric" } else { "lacks" };
            Finding::of(CATALOGUE, format!("{title} {fault} `{name}`"))
        }));
    }
    findings
}

fn exported(code: &str) -> impl Iterator<Item = &str> {
    let code = code.split_once("#[cfg(test)]").map_or(code, |(before, _)| before);
    code.split('"').filter(|text| {
        PREFIXES.iter().any(|prefix| text.starts_with(prefix))
            && text.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
    })
}

fn check_readers(tree: &Tree) -> Vec<Finding> {
    let readers: Vec<(&str, &str)> = READERS.iter().flat_map(|folder| tree.below(folder)).collect();
    let mut known: BTreeSet<&str> = tree.text(CATALOGUE).map(catalogued).unwrap_or_default();
    known.extend(
        readers
            .iter()
            .flat_map(|(_, text)| text.lines().filter_map(|line| value_of(line, "record:"))),
    );

    readers
        .iter()
        .flat_map(|(path, text)| {
            expressions(text).into_iter().map(move |(number, text)| (*path, number, text))
        })
        .flat_map(|(path, number, expression)| {
            let unknown: Vec<Finding> = metrics_in(&expression)
                .into_iter()
                .filter(|name| !is_known(name, &known))
                .map(|name| Finding::at(path, number, format!("`{name}` is not in {CATALOGUE}")))
                .collect();
            unknown
        })
        .collect()
}

fn is_known(name: &str, known: &BTreeSet<&str>) -> bool {
    let bases = HISTOGRAM_SUFFIXES.iter().filter_map(|suffix| name.strip_suffix(suffix));
    BUILT_IN.contains(&name) || std::iter::once(name).chain(bases).any(|name| known.contains(name))
}

fn catalogued(page: &str) -> BTreeSet<&str> {
    page.lines()
        .filter_map(|line| line.trim_start().strip_prefix('|')?.split('|').next())
        .chain(subjects(page))
        .flat_map(|names| names.split('`').skip(1).step_by(2))
        .map(|name| name.split('{').next().unwrap_or(name))
        .collect()
}

/// Extracts the PromQL expressions and their line numbers from a rule file (`expr: …`, possibly
/// multi-line) or a dashboard (`"expr": "…"`).
fn expressions(text: &str) -> Vec<(usize, String)> {
    let lines: Vec<&str> = text.lines().collect();
    let mut found = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        if let Some(value) = value_of(line, "\"expr\":") {
            let value = value.trim_end_matches(',').trim_matches('"').replace("\\\"", "\"");
            found.push((index + 1, value));
        } else if let Some(value) = value_of(line, "expr:") {
            let depth = indent(line);
            let block = lines[index + 1..]
                .iter()
                .take_while(|next| next.trim().is_empty() || indent(next) > depth);
            let folded = value.starts_with(['|', '>']);
            let whole = if folded {
                block.copied().collect::<Vec<_>>().join("\n")
            } else {
                value.to_owned()
            };
            found.push((index + 1, whole));
        }
    }
    found
}

fn value_of<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    line.trim_start().trim_start_matches("- ").strip_prefix(key).map(str::trim)
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str =
        "| name | is |\n|---|---|\n| `probe_success{region}` | x |\n| `ingest_seconds` | x |\n";

    fn unknown_in(path: &str, text: &str) -> Vec<(usize, String)> {
        let tree = Tree::of(&[(CATALOGUE, PAGE), (path, text)]);
        check(&tree).into_iter().map(|found| (found.line, found.message)).collect()
    }

    #[test]
    fn an_alert_on_a_metric_that_nobody_exports_is_found() {
        let rules = "groups:\n- rules:\n  - alert: A\n    expr: |\n      probe_success == 0 and\n      gone > 1\n    for: 1m\n";
        assert_eq!(
            unknown_in("deploy/prometheus/alerts.yaml", rules),
            [(4, "`gone` is not in docs/reference/metrics.md".to_owned())]
        );
    }

    #[test]
    fn histograms_and_recorded_series_are_known() {
        let rules =
            "- record: a:b\n  expr: rate(ingest_seconds_bucket[5m])\n- alert: A\n  expr: a:b > 0\n";
        assert_eq!(unknown_in("deploy/prometheus/rules.yaml", rules), []);
    }

    #[test]
    fn a_list_that_differs_from_its_code_is_found() {
        let page = "# Metrics\n\n## Agent\n- `agent_up{lane}`, `agent_gone`: not `agent_new`\n";
        let code = r#"gauge("agent_up", "lane"); gauge("agent_new"); #[cfg(test)] "agent_test""#;
        let tree = Tree::of(&[(CATALOGUE, page), ("agent/src/metrics.rs", code)]);
        let messages: Vec<String> = check(&tree).into_iter().map(|found| found.message).collect();
        assert_eq!(
            messages,
            ["Agent has the unknown metric `agent_gone`", "Agent lacks `agent_new`"]
        );
    }

    #[test]
    fn a_dashboard_is_read_too() {
        let panel = "{\n  \"expr\": \"sum(probe_gone{region=\\\"x\\\"})\",\n}\n";
        assert_eq!(unknown_in("deploy/grafana/a.json", panel).len(), 1);
    }
}
