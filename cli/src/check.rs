//! `hyperverge check`: checks a target once from every region.

use crate::print;
use crate::session::{Output, client, typed};
use anyhow::{Context, Result};
use hyperverge_api_types::{Check, CheckResult, MissingRegion, Phases};
use hyperverge_control_core::correlation::Verdict;
use serde_json::json;
use std::collections::BTreeSet;
use std::process::ExitCode;

/// Exit code if the target is not up.
const NOT_WELL: u8 = 8;

/// What to check.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// A URL, or another address that the kind of check takes, such as db.example.com:5432.
    target: String,
    /// Kind of check, such as http, tcp, icmp, dns, tls or postgres.
    #[arg(long = "type", value_name = "KIND", default_value = "http")]
    kind: String,
    /// Regions, separated by commas. The default is every region.
    #[arg(long, value_delimiter = ',')]
    from: Vec<String>,
    /// Another field of a monitor, such as login.username=monitor.
    #[arg(long, value_name = "FIELD=VALUE")]
    set: Vec<String>,
    /// How long the check may take.
    #[arg(long, default_value = "10s")]
    timeout: String,
    #[command(flatten)]
    output: Output,
}

/// Stores nothing and notifies nobody.
pub(crate) async fn run(options: Options) -> Result<ExitCode> {
    let mut body = json!({ "name": "check", "target": options.target, "kind": options.kind, "timeout": options.timeout });
    if !options.from.is_empty() && options.from != ["*"] {
        body["regions"] = json!(options.from);
    }
    for set in &options.set {
        let (field, value) = set.split_once('=').context("--set needs FIELD=VALUE")?;
        let mut place = &mut body;
        for name in field.split('.') {
            anyhow::ensure!(
                place.is_object() || place.is_null(),
                "{field}: only objects have fields"
            );
            place = &mut place[name];
        }
        // Numbers, lists and objects are JSON. Anything else is text.
        *place = serde_json::from_str(value).unwrap_or_else(|_| json!(value));
    }
    let mut lines = Lines::default();
    let is_table = options.output.is_table();
    let answer = client()?
        .post_lines("checks", &body, |so_far| {
            // The last line is read again below, which reports an error.
            if is_table && let Ok(so_far) = typed(so_far) {
                lines.add(&so_far);
            }
        })
        .await?;
    options.output.print(&answer, |check| lines.end(check))?;
    let is_well = typed::<Check>(&answer)?.verdict.is(Verdict::Up);
    Ok(if is_well { ExitCode::SUCCESS } else { ExitCode::from(NOT_WELL) })
}

/// Prints the answers of all regions together.
pub(crate) fn show(answer: &Check) {
    let mut lines = Lines::default();
    lines.add(answer);
    lines.end(answer);
}

/// Prints a line for each region as soon as its answer arrives.
#[derive(Default)]
struct Lines {
    regions: BTreeSet<String>,
}

/// The columns and their widths. The last column has no fixed width.
const COLUMNS: [(&str, usize); 8] = [
    ("REGION", 14),
    ("ANSWER", 8),
    ("LOOKUP", 10),
    ("CONNECT", 10),
    ("TLS", 10),
    ("WAITING", 10),
    ("TRANSFER", 10),
    ("WHY", 0),
];

impl Lines {
    /// Prints the regions of `answer` that it has not printed yet.
    fn add(&mut self, answer: &Check) {
        let items = &answer.items;
        if self.regions.is_empty() && !items.is_empty() {
            write(&COLUMNS.map(|(name, _)| name.to_owned()));
        }
        for item in items {
            if self.regions.insert(item.region.clone()) {
                write(&row(item));
            }
        }
    }

    fn end(&self, answer: &Check) {
        for MissingRegion { region, why } in &answer.missing {
            print::line(&format!("{region}: not checked, because {why}"));
        }
        print::line(&format!("Verdict: {}", answer.verdict));
    }
}

fn write(cells: &[String; 8]) {
    let padded = cells.iter().zip(COLUMNS).map(|(cell, (_, width))| format!("{cell:width$}"));
    print::line(padded.collect::<Vec<_>>().join("  ").trim_end());
}

fn row(item: &CheckResult) -> [String; 8] {
    let answer = item.status.map_or_else(|| item.outcome.to_string(), |status| status.to_string());
    let Phases { resolve, connect, tls, processing, transfer } = item.phases;
    let [resolve, connect, tls, processing, transfer] =
        [resolve, connect, tls, processing, transfer]
            .map(|phase| phase.map_or(String::new(), |ms| format!("{ms:.1} ms")));
    let why = print::optional(&item.message);
    [item.region.clone(), answer, resolve, connect, tls, processing, transfer, why]
}
