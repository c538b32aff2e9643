//! Checks that each Prometheus alert has a runbook section in `docs/alerts.md`.

use super::{Finding, Tree};

const ALERTS_FILE: &str = "deploy/prometheus/alerts.yaml";
const PAGE: &str = "docs/alerts.md";

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let (Some(alerts), Some(page)) = (tree.contents(ALERTS_FILE), tree.contents(PAGE)) else {
        return Vec::new();
    };
    let has_section = |name: &str| page.lines().any(|line| line.strip_prefix("## ") == Some(name));
    let names = alerts.lines().zip(1..).filter_map(|(line, number)| {
        Some((line.trim_start().strip_prefix("- alert: ")?.trim(), number))
    });
    let undocumented = names.filter(|(name, _)| {
        let link = format!("runbook: {PAGE}#{}", name.to_lowercase());
        !has_section(name) || !alerts.lines().any(|line| line.trim() == link)
    });
    let message = |name: &str| format!("{name} has no section in {PAGE}, or no link to it");
    undocumented
        .map(|(name, number)| Finding::at_line(ALERTS_FILE, number, message(name)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_alert_without_runbook() {
        let rules =
            "- alert: A\n  runbook: docs/alerts.md#a\n- alert: B\n  runbook: docs/alerts.md#b\n";
        let tree =
            Tree::from_files(&[(ALERTS_FILE, rules), (PAGE, "# Alerts\n\n## A\n\nDo this.\n")]);
        let lines: Vec<usize> = check(&tree).into_iter().map(|finding| finding.line).collect();
        assert_eq!(lines, [3]);
    }
}
