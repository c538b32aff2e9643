//! Renders HyperVerge's alerting goals and its measured results as Markdown.

use super::goals::MissedGoal;
use super::kind::Kind;
use super::summary::{RuleSummary, ratio};
use super::table::{format_percent, format_seconds};
use super::timeliness::DelayStats;
use std::collections::BTreeMap;
use std::fmt::{Result, Write};

/// Maximum number of faults listed in each row of missed goals.
const MAX_LISTED_FAULTS: usize = 5;

pub(super) fn write(text: &mut String, summary: &RuleSummary, misses: &[MissedGoal]) -> Result {
    write_goals(text, summary)?;
    write_delays(text, summary)?;
    write_missed_goals(text, misses)
}

fn write_goals(text: &mut String, summary: &RuleSummary) -> Result {
    let format_agent_faults = |reaches_quorum: bool| {
        let kinds = Kind::ALL.into_iter().filter(move |kind| {
            kind.is_agent_fault() && kind.affects_agent_quorum() == reaches_quorum
        });
        let tallies = kinds.filter_map(|kind| summary.by_kind.get(kind.name()));
        let (alerted, total) = tallies.fold((0, 0), |(alerted, total), tally| {
            (alerted + tally.faults_with_false_alerts, total + tally.alert_forbidden)
        });
        format!("alerts for {alerted} of {total} faults")
    };
    let total = &summary.total;
    let extra_alerts = (total.correct_alerts.saturating_sub(total.detected)).to_string();

    writeln!(text, "\nHyperVerge has these goals:\n")?;
    writeln!(text, "| goal | result |\n|---|---|")?;
    let format_within_goal = |stats: &DelayStats| {
        format!(
            "{} of {} ({})",
            stats.within_target,
            stats.alert_count,
            format_ratio(stats.within_target, stats.alert_count)
        )
    };
    let rows = [
        ("no alert if faulty agents are below quorum", format_agent_faults(false)),
        ("no alert if faulty agents reach the quorum", format_agent_faults(true)),
        (
            "an alert for every due fault",
            format!(
                "{} of {} ({})",
                total.detected,
                total.alert_required,
                format_percent(total.recall())
            ),
        ),
        (
            "only one alert for each due fault",
            format!("{extra_alerts} extra alerts for {} faults", total.detected),
        ),
        (
            "within the delay goal, if checks fail at once",
            format_within_goal(&total.timeliness.fast_failures),
        ),
        (
            "within the delay goal, if checks fail slowly",
            format_within_goal(&total.timeliness.slow_failures),
        ),
    ];
    rows.into_iter().try_for_each(|(goal, result)| writeln!(text, "| {goal} | {result} |"))
}

fn format_ratio(part: usize, total: usize) -> String {
    format_percent(ratio(part as u64, total as u64))
}

/// Writes a table comparing alert delays with their goals.
fn write_delays(text: &mut String, summary: &RuleSummary) -> Result {
    writeln!(
        text,
        "\n*Median* and *p95* show the delay minus the goal. The goal is interval/failing regions + 2 s, \
         plus the time of `fail_after` checks if they fail slowly. \
         The *strict goal* divides the interval by all regions.\n"
    )?;
    writeln!(
        text,
        "| checks fail | kind | alerts | median | p95 | within goal | within strict goal |"
    )?;
    writeln!(text, "|---|---|---|---|---|---|---|")?;

    let rows_for =
        |failure_mode: &'static str,
         select_stats: fn(&RuleSummary, Option<Kind>) -> Option<&DelayStats>| {
            let kinds = Kind::ALL.into_iter().map(Some).chain([None]);
            kinds.filter_map(move |kind| {
                Some((
                    failure_mode,
                    kind,
                    select_stats(summary, kind).filter(|stats| stats.alert_count > 0)?,
                ))
            })
        };
    let fast_rows = rows_for("at once", |summary, kind| {
        delay_stats(summary, kind).map(|timeliness| &timeliness.fast_failures)
    });
    let slow_rows = rows_for("slowly", |summary, kind| {
        delay_stats(summary, kind).map(|timeliness| &timeliness.slow_failures)
    });

    for (failure_mode, kind, stats) in fast_rows.chain(slow_rows) {
        writeln!(
            text,
            "| {failure_mode} | {} | {} | {} | {} | {} | {} |",
            kind.map_or("all", Kind::name),
            stats.alert_count,
            format_seconds(stats.median_ms),
            format_seconds(stats.p95_ms),
            stats.within_target,
            stats.within_strict_target,
        )?;
    }
    Ok(())
}

/// Returns the delay statistics for one fault kind, or for all faults if `kind` is `None`.
fn delay_stats(
    summary: &RuleSummary,
    kind: Option<Kind>,
) -> Option<&super::timeliness::Timeliness> {
    let tally = match kind {
        Some(kind) => summary.by_kind.get(kind.name())?,
        None => &summary.total,
    };
    Some(&tally.timeliness)
}

fn write_missed_goals(text: &mut String, misses: &[MissedGoal]) -> Result {
    let mut grouped_misses: BTreeMap<(&str, &str), Vec<&MissedGoal>> = BTreeMap::new();
    for miss in misses {
        grouped_misses.entry((miss.kind, miss.description)).or_default().push(miss);
    }
    if grouped_misses.is_empty() {
        return Ok(());
    }

    writeln!(
        text,
        "\nHyperVerge missed a goal for these faults. `--show N` prints the scenario of fault N.\n"
    )?;
    writeln!(text, "| kind | problem | faults | alerts | fault numbers |\n|---|---|---|---|---|")?;
    for ((kind, problem), misses) in grouped_misses {
        let alert_count: u64 = misses.iter().map(|miss| miss.alert_count).sum();
        let fault_numbers: Vec<String> =
            misses.iter().take(MAX_LISTED_FAULTS).map(|miss| miss.number.to_string()).collect();
        let ellipsis = if misses.len() > MAX_LISTED_FAULTS { ", …" } else { "" };
        let faults = misses.len();
        let fault_numbers = fault_numbers.join(", ");
        writeln!(
            text,
            "| {kind} | {problem} | {faults} | {alert_count} | {fault_numbers}{ellipsis} |"
        )?;
    }
    Ok(())
}
