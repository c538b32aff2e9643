//! Checks that alerts and dashboards only use metrics that HyperVerge exports.
//!
//! The names come from the list items of the generated metrics reference. Histograms are listed
//! by their base name, and queried with `_bucket`, `_sum` or `_count`. Series produced by recording
//! rules may also be used.

use std::collections::BTreeSet;

use super::promql::extract_metrics;
use super::{Finding, Tree};

const METRICS_REFERENCE: &str = "docs/reference/metrics.md";
const QUERY_DIRS: [&str; 2] = ["deploy/prometheus", "deploy/grafana"];
/// Metrics that Prometheus generates itself.
const BUILT_IN_METRICS: [&str; 3] = ["up", "scrape_duration_seconds", "ALERTS"];
const HISTOGRAM_SUFFIXES: [&str; 3] = ["_bucket", "_sum", "_count"];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let query_files: Vec<(&str, &str)> =
        QUERY_DIRS.iter().flat_map(|dir| tree.files_under(dir)).collect();
    let mut known_metrics: BTreeSet<&str> =
        tree.contents(METRICS_REFERENCE).map(documented_metrics).unwrap_or_default();
    known_metrics.extend(
        query_files
            .iter()
            .flat_map(|(_, text)| text.lines().filter_map(|line| value_after_key(line, "record:"))),
    );

    query_files
        .iter()
        .flat_map(|(path, text)| {
            extract_expressions(text).into_iter().map(move |(number, text)| (*path, number, text))
        })
        .flat_map(|(path, number, expression)| {
            let findings: Vec<Finding> = extract_metrics(&expression)
                .into_iter()
                .filter(|name| !is_known(name, &known_metrics))
                .map(|name| {
                    Finding::at_line(
                        path,
                        number,
                        format!("`{name}` is not in {METRICS_REFERENCE}"),
                    )
                })
                .collect();
            findings
        })
        .collect()
}

fn is_known(name: &str, known_metrics: &BTreeSet<&str>) -> bool {
    let bases = HISTOGRAM_SUFFIXES.iter().filter_map(|suffix| name.strip_suffix(suffix));
    BUILT_IN_METRICS.contains(&name)
        || std::iter::once(name).chain(bases).any(|name| known_metrics.contains(name))
}

fn documented_metrics(page: &str) -> BTreeSet<&str> {
    page.lines().filter_map(|line| line.strip_prefix("- `")?.split(['`', '{']).next()).collect()
}

/// Extracts the PromQL expressions and their line numbers from a rule file (`expr: …`, possibly
/// multi-line) or a dashboard (`"expr": "…"`).
fn extract_expressions(text: &str) -> Vec<(usize, String)> {
    let lines: Vec<&str> = text.lines().collect();
    let mut expressions = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        if let Some(value) = value_after_key(line, "\"expr\":") {
            let value = value.trim_end_matches(',').trim_matches('"').replace("\\\"", "\"");
            expressions.push((index + 1, value));
        } else if let Some(value) = value_after_key(line, "expr:") {
            let depth = indent(line);
            let block = lines[index + 1..]
                .iter()
                .take_while(|next| next.trim().is_empty() || indent(next) > depth);
            let is_multiline = value.starts_with(['|', '>']);
            let expression = if is_multiline {
                block.copied().collect::<Vec<_>>().join("\n")
            } else {
                value.to_owned()
            };
            expressions.push((index + 1, expression));
        }
    }
    expressions
}

fn value_after_key<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    line.trim_start().trim_start_matches("- ").strip_prefix(key).map(str::trim)
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str =
        "- `probe_success{region}` (gauge): Not `gone`.\n- `ingest_seconds` (histogram): x\n";

    fn check_file(path: &str, text: &str) -> Vec<(usize, String)> {
        let tree = Tree::from_files(&[(METRICS_REFERENCE, PAGE), (path, text)]);
        check(&tree).into_iter().map(|finding| (finding.line, finding.message)).collect()
    }

    #[test]
    fn reports_alert_using_unknown_metric() {
        let rules = "groups:\n- rules:\n  - alert: A\n    expr: |\n      probe_success == 0 and\n      gone > 1\n    for: 1m\n";
        assert_eq!(
            check_file("deploy/prometheus/alerts.yaml", rules),
            [(4, "`gone` is not in docs/reference/metrics.md".to_owned())]
        );
    }

    #[test]
    fn queries_may_use_histogram_suffixes_and_recording_rules() {
        let rules =
            "- record: a:b\n  expr: rate(ingest_seconds_bucket[5m])\n- alert: A\n  expr: a:b > 0\n";
        assert_eq!(check_file("deploy/prometheus/rules.yaml", rules), []);
    }

    #[test]
    fn reports_dashboard_using_unknown_metric() {
        let panel = "{\n  \"expr\": \"sum(probe_gone{region=\\\"x\\\"})\",\n}\n";
        assert_eq!(check_file("deploy/grafana/a.json", panel).len(), 1);
    }
}
