//! Renders comparison results as Markdown for `testing/simulator/RULES.md`.

use super::kind::Kind;
use super::summary::{RuleSummary, Tally, ratio};
use super::{CAMPAIGN_SIZE, Comparison, table_goals};
use std::fmt::{Result, Write};

/// Renders all result tables.
pub fn render_tables(comparison: &Comparison) -> String {
    let mut text = String::new();
    write_tables(&mut text, comparison).unwrap_or_default();
    text
}

fn write_tables(text: &mut String, comparison: &Comparison) -> Result {
    let Some(baseline) = comparison.rule_summaries.first() else { return Ok(()) };
    write_introduction(text, comparison, baseline)?;
    write_main_table(text, baseline, &comparison.rule_summaries)?;

    writeln!(
        text,
        "\nThe other rules get HyperVerge's results, including confirmation checks. \
         *Checks* counts the results that each rule used.\n"
    )?;
    write_main_table(text, baseline, &comparison.shared_probe_summaries)?;

    writeln!(
        text,
        "\nEach cell shows detected faults/due faults, then faults with a wrong alert/all faults.\n"
    )?;
    write_table_by_kind(text, &comparison.rule_summaries, |tally| {
        let total = tally.alert_required + tally.alert_forbidden + tally.alert_optional;
        format!(
            "{}/{} · {}/{total}",
            tally.detected, tally.alert_required, tally.faults_with_false_alerts
        )
    })?;

    writeln!(text, "\nEach cell shows the median delay, then the alerts per detected fault.\n")?;
    write_table_by_kind(text, &comparison.rule_summaries, |tally| {
        format!(
            "{} · {}",
            format_seconds(tally.delay_median_ms),
            format_number(tally.alerts_per_fault())
        )
    })?;

    table_goals::write(text, baseline, &comparison.missed_goals)
}

fn write_introduction(
    text: &mut String,
    comparison: &Comparison,
    baseline: &RuleSummary,
) -> Result {
    let Comparison { seed, seeds, faults, .. } = comparison;
    let seed_summary = if *seeds > 1 {
        format!(
            "Seeds {seed} to {}, {CAMPAIGN_SIZE} faults each, {faults} in all",
            seed + seeds - 1
        )
    } else {
        format!("Seed {seed}, {faults} faults")
    };
    let confirmations = format_percent(ratio(comparison.confirmation_probes, baseline.probes));
    writeln!(
        text,
        "{seed_summary}. An alert is due for {}, wrong for {} and optional for {}. \
         The rest are faulty quorums, which count only in the last column. \
         HyperVerge made {} checks, including {} confirmation checks ({confirmations}).{}\n",
        baseline.total.alert_required,
        baseline.total.alert_forbidden,
        baseline.total.alert_optional,
        baseline.probes,
        comparison.confirmation_probes,
        if baseline.campaigns.len() > 1 {
            " Brackets show the lowest and highest value among the seeds."
        } else {
            ""
        },
    )
}

/// A column of the main table: its title and a function that formats a cell.
type Column = (&'static str, fn(&RuleSummary, &RuleSummary) -> String);

const COLUMNS: [Column; 14] = [
    ("checks", |rule, baseline| format_number(ratio(rule.probes, baseline.probes))),
    ("precision", |rule, _| format_with_range(rule, Tally::precision, format_percent)),
    ("recall", |rule, _| format_with_range(rule, Tally::recall, format_percent)),
    ("median delay", |rule, _| {
        format_with_range(rule, |tally| tally.delay_median_ms, format_seconds)
    }),
    ("p95 delay", |rule, _| format_with_range(rule, |tally| tally.delay_p95_ms, format_seconds)),
    ("group wait", |rule, _| format_seconds(rule.total.wait_median_ms)),
    ("alerts/fault", |rule, _| format_with_range(rule, Tally::alerts_per_fault, format_number)),
    ("notifications", |rule, _| rule.total.notification_count.to_string()),
    ("warnings", |rule, _| rule.total.warnings.to_string()),
    ("too late", |rule, _| rule.total.detected_late.to_string()),
    ("wrong alerts", |rule, _| rule.total.false_alerts.to_string()),
    ("agent faults", |rule, _| rule.agent_fault_alerts.to_string()),
    ("control plane faults", |rule, _| rule.control_plane_fault_alerts.to_string()),
    ("faulty quorums", |rule, _| rule.faulty_quorum_alerts.to_string()),
];

fn write_main_table(text: &mut String, baseline: &RuleSummary, rules: &[RuleSummary]) -> Result {
    let has_input_column = rules.iter().any(|rule| rule.input_description.is_some());
    let input_cell =
        |content: &str| if has_input_column { format!(" {content} |") } else { String::new() };
    let titles = COLUMNS.map(|(title, _)| title).join(" | ");
    writeln!(text, "| rule |{} {titles} |", input_cell("results used"))?;
    writeln!(text, "|---|{}", "---|".repeat(COLUMNS.len() + usize::from(has_input_column)))?;

    for rule in rules {
        let cells = COLUMNS.map(|(_, cell)| cell(rule, baseline)).join(" | ");
        writeln!(
            text,
            "| {} |{} {cells} |",
            rule.name,
            input_cell(rule.input_description.unwrap_or("-"))
        )?;
    }
    Ok(())
}

fn write_table_by_kind(
    text: &mut String,
    rules: &[RuleSummary],
    format_cell: impl Fn(&Tally) -> String,
) -> Result {
    let names: Vec<&str> = rules.iter().map(|rule| rule.name.as_str()).collect();
    writeln!(text, "| kind | {} |", names.join(" | "))?;
    writeln!(text, "|---|{}", "---|".repeat(names.len()))?;

    let empty = Tally::default();
    for kind in Kind::ALL {
        let cells =
            rules.iter().map(|rule| format_cell(rule.by_kind.get(kind.name()).unwrap_or(&empty)));
        writeln!(text, "| {} | {} |", kind.name(), cells.collect::<Vec<_>>().join(" | "))?;
    }
    Ok(())
}

/// Formats a metric's overall value, followed by its minimum and maximum across seeds.
fn format_with_range<T: PartialOrd + Copy>(
    rule: &RuleSummary,
    metric: impl Fn(&Tally) -> Option<T>,
    format_value: impl Fn(Option<T>) -> String,
) -> String {
    let overall = format_value(metric(&rule.total));
    let per_seed: Vec<T> = rule.campaigns.iter().filter_map(metric).collect();
    let min = per_seed.iter().copied().reduce(|min, value| if value < min { value } else { min });
    let max = per_seed.iter().copied().reduce(|max, value| if value > max { value } else { max });
    if per_seed.len() < 2 {
        return overall;
    }
    let without_unit = |value| format_value(value).trim_end_matches([' ', '%', 's']).to_owned();
    format!("{overall} ({} to {})", without_unit(min), without_unit(max))
}

pub(super) fn format_percent(fraction: Option<f64>) -> String {
    fraction.map_or("-".to_owned(), |fraction| format!("{:.1} %", fraction * 100.0))
}

fn format_number(number: Option<f64>) -> String {
    number.map_or("-".to_owned(), |number| format!("{number:.2}"))
}

pub(super) fn format_seconds(ms: Option<i64>) -> String {
    #[expect(clippy::cast_precision_loss, reason = "delays")]
    let seconds = ms.map(|ms| ms as f64 / 1_000.0);
    seconds.map_or("-".to_owned(), |seconds| format!("{seconds:.1} s"))
}
