//! Renders comparison results as Markdown for `testing/simulator/RULES.md`.

use super::kind::Kind;
use super::summary::{Standing, Tally, share};
use super::{CAMPAIGN, Comparison, table_goals};
use std::fmt::{Result, Write};

/// Renders all result tables.
pub fn table(comparison: &Comparison) -> String {
    let mut text = String::new();
    write(&mut text, comparison).unwrap_or_default();
    text
}

fn write(text: &mut String, comparison: &Comparison) -> Result {
    let Some(own) = comparison.standings.first() else { return Ok(()) };
    head(text, comparison, own)?;
    main_table(text, own, &comparison.standings)?;

    writeln!(
        text,
        "\nThe other rules get HyperVerge's results, including confirmation checks. \
         *Checks* counts the results that each rule used.\n"
    )?;
    main_table(text, own, &comparison.shown)?;

    writeln!(
        text,
        "\nEach cell shows detected faults/due faults, then faults with a wrong alert/all faults.\n"
    )?;
    kinds(text, &comparison.standings, |tally| {
        let all = tally.due + tally.not_due + tally.between;
        format!("{}/{} · {}/{all}", tally.paged, tally.due, tally.wronged)
    })?;

    writeln!(text, "\nEach cell shows the median delay, then the alerts per detected fault.\n")?;
    kinds(text, &comparison.standings, |tally| {
        format!("{} · {}", seconds(tally.delay_median_ms), number(tally.pages_per_fault()))
    })?;

    table_goals::write(text, own, &comparison.misses)
}

fn head(text: &mut String, comparison: &Comparison, own: &Standing) -> Result {
    let Comparison { seed, seeds, faults, .. } = comparison;
    let which = if *seeds > 1 {
        format!("Seeds {seed} to {}, {CAMPAIGN} faults each, {faults} in all", seed + seeds - 1)
    } else {
        format!("Seed {seed}, {faults} faults")
    };
    let confirmations = percent(share(comparison.confirmation_probes, own.probes));
    writeln!(
        text,
        "{which}. An alert is due for {}, wrong for {} and optional for {}. \
         The rest are faulty quorums, which count only in the last column. \
         HyperVerge made {} checks, including {} confirmation checks ({confirmations}).{}\n",
        own.total.due,
        own.total.not_due,
        own.total.between,
        own.probes,
        comparison.confirmation_probes,
        if own.campaigns.len() > 1 {
            " Brackets show the lowest and highest value among the seeds."
        } else {
            ""
        },
    )
}

/// A column of the main table: its title and a function that formats a cell.
type Column = (&'static str, fn(&Standing, &Standing) -> String);

const COLUMNS: [Column; 14] = [
    ("checks", |it, own| number(share(it.probes, own.probes))),
    ("precision", |it, _| ranged(it, Tally::precision, percent)),
    ("recall", |it, _| ranged(it, Tally::recall, percent)),
    ("median delay", |it, _| ranged(it, |tally| tally.delay_median_ms, seconds)),
    ("p95 delay", |it, _| ranged(it, |tally| tally.delay_p95_ms, seconds)),
    ("group wait", |it, _| seconds(it.total.wait_median_ms)),
    ("alerts/fault", |it, _| ranged(it, Tally::pages_per_fault, number)),
    ("notifications", |it, _| it.total.notices.to_string()),
    ("warnings", |it, _| it.total.warnings.to_string()),
    ("too late", |it, _| it.total.late.to_string()),
    ("wrong alerts", |it, _| it.total.wrong.to_string()),
    ("agent faults", |it, _| it.agents_pages.to_string()),
    ("control plane faults", |it, _| it.our_pages.to_string()),
    ("faulty quorums", |it, _| it.quorum_pages.to_string()),
];

fn main_table(text: &mut String, own: &Standing, standings: &[Standing]) -> Result {
    let shown = standings.iter().any(|standing| standing.saw.is_some());
    let saw = |what: &str| if shown { format!(" {what} |") } else { String::new() };
    let titles = COLUMNS.map(|(title, _)| title).join(" | ");
    writeln!(text, "| rule |{} {titles} |", saw("results used"))?;
    writeln!(text, "|---|{}", "---|".repeat(COLUMNS.len() + usize::from(shown)))?;

    for standing in standings {
        let cells = COLUMNS.map(|(_, cell)| cell(standing, own)).join(" | ");
        writeln!(text, "| {} |{} {cells} |", standing.name, saw(standing.saw.unwrap_or("-")))?;
    }
    Ok(())
}

fn kinds(text: &mut String, standings: &[Standing], cell: impl Fn(&Tally) -> String) -> Result {
    let names: Vec<&str> = standings.iter().map(|standing| standing.name.as_str()).collect();
    writeln!(text, "| kind | {} |", names.join(" | "))?;
    writeln!(text, "|---|{}", "---|".repeat(names.len()))?;

    let nothing = Tally::default();
    for kind in Kind::ALL {
        let cells = standings.iter().map(|it| cell(it.kinds.get(kind.name()).unwrap_or(&nothing)));
        writeln!(text, "| {} | {} |", kind.name(), cells.collect::<Vec<_>>().join(" | "))?;
    }
    Ok(())
}

/// Formats a metric's overall value, followed by its minimum and maximum across seeds.
fn ranged<T: PartialOrd + Copy>(
    standing: &Standing,
    figure: impl Fn(&Tally) -> Option<T>,
    show: impl Fn(Option<T>) -> String,
) -> String {
    let whole = show(figure(&standing.total));
    let seeds: Vec<T> = standing.campaigns.iter().filter_map(figure).collect();
    let least = seeds.iter().copied().reduce(|one, other| if other < one { other } else { one });
    let most = seeds.iter().copied().reduce(|one, other| if other > one { other } else { one });
    if seeds.len() < 2 {
        return whole;
    }
    let bare = |value| show(value).trim_end_matches([' ', '%', 's']).to_owned();
    format!("{whole} ({} to {})", bare(least), bare(most))
}

pub(super) fn percent(share: Option<f64>) -> String {
    share.map_or("-".to_owned(), |share| format!("{:.1} %", share * 100.0))
}

fn number(number: Option<f64>) -> String {
    number.map_or("-".to_owned(), |number| format!("{number:.2}"))
}

pub(super) fn seconds(ms: Option<i64>) -> String {
    #[expect(clippy::cast_precision_loss, reason = "delays")]
    let seconds = ms.map(|ms| ms as f64 / 1_000.0);
    seconds.map_or("-".to_owned(), |seconds| format!("{seconds:.1} s"))
}
