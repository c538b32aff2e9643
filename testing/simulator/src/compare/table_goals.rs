//! Renders HyperVerge's alerting goals and its measured results as Markdown.

use super::goals::Miss;
use super::kind::Kind;
use super::punctual::Punctual;
use super::summary::{Standing, share};
use super::table::{percent, seconds};
use std::collections::BTreeMap;
use std::fmt::{Result, Write};

/// Maximum number of faults listed in each row of missed goals.
const NAMED: usize = 5;

pub(super) fn write(text: &mut String, own: &Standing, misses: &[Miss]) -> Result {
    goals(text, own)?;
    delays(text, own)?;
    missed(text, misses)
}

fn goals(text: &mut String, own: &Standing) -> Result {
    let of_agents = |quorum: bool| {
        let kinds = Kind::ALL
            .into_iter()
            .filter(move |kind| kind.is_agents() && kind.is_quorum_of_agents() == quorum);
        let tallies = kinds.filter_map(|kind| own.kinds.get(kind.name()));
        let (wronged, all) = tallies
            .fold((0, 0), |(wronged, all), tally| (wronged + tally.wronged, all + tally.not_due));
        format!("alerts for {wronged} of {all} faults")
    };
    let total = &own.total;
    let again = (total.right.saturating_sub(total.paged)).to_string();

    writeln!(text, "\nHyperVerge has these goals:\n")?;
    writeln!(text, "| goal | result |\n|---|---|")?;
    let came = |what: &Punctual| {
        format!("{} of {} ({})", what.within, what.pages, portion(what.within, what.pages))
    };
    let rows = [
        ("no alert if faulty agents are below quorum", of_agents(false)),
        ("no alert if faulty agents reach the quorum", of_agents(true)),
        (
            "an alert for every due fault",
            format!("{} of {} ({})", total.paged, total.due, percent(total.recall())),
        ),
        (
            "only one alert for each due fault",
            format!("{again} extra alerts for {} faults", total.paged),
        ),
        ("within the delay goal, if checks fail at once", came(&total.punctuality.at_once)),
        ("within the delay goal, if checks fail slowly", came(&total.punctuality.hanging)),
    ];
    rows.into_iter().try_for_each(|(wanted, came)| writeln!(text, "| {wanted} | {came} |"))
}

fn portion(part: usize, whole: usize) -> String {
    percent(share(part as u64, whole as u64))
}

/// Writes a table comparing alert delays with their goals.
fn delays(text: &mut String, own: &Standing) -> Result {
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

    let every = |sort: &'static str, of: fn(&Standing, Option<Kind>) -> Option<&Punctual>| {
        let kinds = Kind::ALL.into_iter().map(Some).chain([None]);
        kinds.filter_map(move |kind| Some((sort, kind, of(own, kind).filter(|it| it.pages > 0)?)))
    };
    let at_once = every("at once", |own, kind| {
        punctuality(own, kind).map(|punctuality| &punctuality.at_once)
    });
    let hanging =
        every("slowly", |own, kind| punctuality(own, kind).map(|punctuality| &punctuality.hanging));

    for (sort, kind, punctual) in at_once.chain(hanging) {
        writeln!(
            text,
            "| {sort} | {} | {} | {} | {} | {} | {} |",
            kind.map_or("all", Kind::name),
            punctual.pages,
            seconds(punctual.median_ms),
            seconds(punctual.p95_ms),
            punctual.within,
            punctual.within_all,
        )?;
    }
    Ok(())
}

/// Returns the delay statistics for one fault kind, or for all faults if `kind` is `None`.
fn punctuality(own: &Standing, kind: Option<Kind>) -> Option<&super::punctual::Punctuality> {
    let tally = match kind {
        Some(kind) => own.kinds.get(kind.name())?,
        None => &own.total,
    };
    Some(&tally.punctuality)
}

fn missed(text: &mut String, misses: &[Miss]) -> Result {
    let mut alike: BTreeMap<(&str, &str), Vec<&Miss>> = BTreeMap::new();
    for miss in misses {
        alike.entry((miss.kind, miss.what)).or_default().push(miss);
    }
    if alike.is_empty() {
        return Ok(());
    }

    writeln!(
        text,
        "\nHyperVerge missed a goal for these faults. `--show N` prints the scenario of fault N.\n"
    )?;
    writeln!(text, "| kind | problem | faults | alerts | fault numbers |\n|---|---|---|---|---|")?;
    for ((kind, what), misses) in alike {
        let pages: u64 = misses.iter().map(|miss| miss.pages).sum();
        let named: Vec<String> =
            misses.iter().take(NAMED).map(|miss| miss.number.to_string()).collect();
        let more = if misses.len() > NAMED { ", …" } else { "" };
        let (faults, named) = (misses.len(), named.join(", "));
        writeln!(text, "| {kind} | {what} | {faults} | {pages} | {named}{more} |")?;
    }
    Ok(())
}
