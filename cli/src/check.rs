//! The `hyperverge check` command, which checks a target once from every region.

use crate::client::{Client, Patience};
use crate::session::{Output, client, typed};
use crate::{fields, print};
use anyhow::Result;
use hyperverge_api_types::{Check, CheckResult, MissingRegion, Phases, Preview};
use hyperverge_control_core::correlation::Verdict;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::process::ExitCode;

/// Exit code if the target is not up.
const NOT_UP: u8 = 8;

/// Arguments for `hyperverge check`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// The URL to check, or another address suitable for the check type, such as
    /// db.example.com:5432.
    target: String,
    /// Check type, such as http, tcp, icmp, dns, tls or postgres.
    #[arg(long = "type", value_name = "KIND", default_value = "http")]
    kind: String,
    /// Comma-separated list of regions to check from. Defaults to all regions.
    #[arg(long, value_delimiter = ',')]
    from: Vec<String>,
    /// Set any other monitor field, such as login.username=monitor.
    #[arg(long, value_name = "FIELD=VALUE")]
    set: Vec<String>,
    /// Timeout for the check.
    #[arg(long, default_value = "10s")]
    timeout: String,
    /// Also print the HTTP response from one region, with secrets redacted.
    #[arg(long)]
    preview: bool,
    #[command(flatten)]
    output: Output,
}

/// Runs a one-off check, without storing results or sending notifications.
pub(crate) async fn run(options: Options) -> Result<ExitCode> {
    let mut body = json!({ "name": "check", "target": options.target, "kind": options.kind, "timeout": options.timeout });
    if !options.from.is_empty() && options.from != ["*"] {
        body["regions"] = json!(options.from);
    }
    let path = if options.preview { "checks?preview=true" } else { "checks" };
    send(&client()?, path, &fields::set(body, &options.set)?, options.output).await
}

/// Requests a check, and prints each region's result as it arrives.
pub(crate) async fn send(
    client: &Client,
    path: &str,
    body: &Value,
    output: Output,
) -> Result<ExitCode> {
    let mut lines = Lines::default();
    let answer = client
        .post_lines(path, body, Patience::USUAL, |so_far| {
            // Ignore parse errors here. The final line is parsed again below, where errors are
            // reported.
            if output.is_table()
                && let Ok(so_far) = typed(so_far)
            {
                lines.add(&so_far);
            }
        })
        .await?;
    output.print(&answer, |check| lines.end(check))?;
    Ok(exit_code(typed::<Check>(&answer)?.verdict.is(Verdict::Up)))
}

/// Returns the exit code for a command that checks targets or notification receivers.
pub(crate) fn exit_code(is_up: bool) -> ExitCode {
    if is_up { ExitCode::SUCCESS } else { ExitCode::from(NOT_UP) }
}

/// Formats the reason that a region has no result.
pub(crate) fn not_checked(MissingRegion { region, why }: &MissingRegion) -> String {
    format!("{region}: not checked, because {why}")
}

/// Prints a table row for each region as soon as its result arrives.
#[derive(Default)]
struct Lines {
    regions: BTreeSet<String>,
}

/// Column headings and widths. The last column isn't padded.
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
    /// Prints the results in `check` that haven't been printed yet.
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
        for missing in &answer.missing {
            print::line(&not_checked(missing));
        }
        answer.preview.iter().for_each(show);
        print::line(&format!("Verdict: {}", answer.verdict));
    }
}

fn show(preview: &Preview) {
    for answer in &preview.answers {
        let step = answer.step.as_ref().map(|step| format!(" to {step}")).unwrap_or_default();
        print::line("");
        print::line(&format!("Answer{step} in {}: {}", preview.region, answer.status));
        for header in &answer.headers {
            print::line(&format!("{}: {}", header.name, header.value));
        }
        print::line("");
        let withheld = "Only admins see the body, because the check uses a stored secret.";
        answer.body.as_deref().unwrap_or(withheld).lines().for_each(print::line);
        if answer.truncated {
            print::line("The body is longer.");
        }
    }
    print::line("");
}

fn write(cells: &[String; 8]) {
    let padded = cells.iter().zip(COLUMNS).map(|(cell, (_, width))| format!("{cell:width$}"));
    print::line(padded.collect::<Vec<_>>().join("  ").trim_end());
}

/// Returns a check's message, followed by its trace if the check failed.
pub(crate) fn message(item: &CheckResult) -> String {
    let trace = item.trace_of_failure().map(|trace| format!("; trace: {trace}"));
    print::optional(&item.message) + &trace.unwrap_or_default()
}

fn row(item: &CheckResult) -> [String; 8] {
    let answer = item.status.map_or_else(|| item.outcome.to_string(), |status| status.to_string());
    let Phases { resolve, connect, tls, processing, transfer } = item.phases;
    let [resolve, connect, tls, processing, transfer] =
        [resolve, connect, tls, processing, transfer]
            .map(|phase| phase.map_or(String::new(), |ms| format!("{ms:.1} ms")));
    let why = message(item);
    [item.region.clone(), answer, resolve, connect, tls, processing, transfer, why]
}
