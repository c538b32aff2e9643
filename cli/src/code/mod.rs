//! Monitors as code: `hyperverge diff`, `apply` and `export`.

mod diff;
mod export;
mod read;
mod schema;
mod source;

use crate::client::ClientError;
use crate::print;
use crate::session::{Output, client, invalid, typed};
use anyhow::{Result, bail};
use hyperverge_api_types::{ApplyAction, ApplyRequest, ApplyResult};
use hyperverge_protocol::problem::FieldProblem;
use read::Resource;
use std::io::{BufRead, IsTerminal, Write};
use std::path::PathBuf;
use std::process::ExitCode;

pub use export::Options as ExportOptions;
pub(crate) use export::run as export;
pub(crate) use schema::run as schema;

/// Exit code of `diff` and `apply --dry-run` if something would change.
const DIFFERENT: u8 = 7;

/// The files to compare or apply.
#[derive(Debug, clap::Args)]
pub struct Files {
    /// File or folder with YAML or JSON. `-` is standard input.
    #[arg(short, long = "file", value_name = "PATH", required = true)]
    file: Vec<PathBuf>,
    /// Name for the origin of these files. The default is the name of their Git repository.
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    /// Also delete resources that came from the same source and are missing in the files.
    #[arg(long)]
    prune: bool,
    #[command(flatten)]
    output: Output,
}

/// Options of `hyperverge apply`.
#[derive(Debug, clap::Args)]
pub struct ApplyOptions {
    #[command(flatten)]
    files: Files,
    /// Only show what would change. Exits with 7 if something would.
    #[arg(long)]
    dry_run: bool,
    /// Apply without asking.
    #[arg(short, long)]
    yes: bool,
}

/// Shows what would change.
pub(crate) async fn diff(files: Files) -> Result<ExitCode> {
    let (_, result) = compare(&files).await?;
    Ok(if result.items.is_empty() { ExitCode::SUCCESS } else { ExitCode::from(DIFFERENT) })
}

/// Shows the changes, asks, and applies them.
pub(crate) async fn apply(options: ApplyOptions) -> Result<ExitCode> {
    if options.dry_run {
        return diff(options.files).await;
    }
    let (mut request, result) = compare(&options.files).await?;
    if result.items.is_empty() {
        return Ok(ExitCode::SUCCESS);
    }
    if !options.yes && !agreed()? {
        print::line("Nothing was changed.");
        return Ok(ExitCode::SUCCESS);
    }
    request.dry_run = false;
    let result: ApplyResult = client()?.post("apply", &request).await?;
    if !result.applied {
        bail!("nothing was applied, because a resource changed in the meantime; try again");
    }
    print::line(&format!("Applied {}.", diff::counted(&result)));
    Ok(ExitCode::SUCCESS)
}

/// Prints the differences. The control plane finds them, because only it knows the secrets.
async fn compare(files: &Files) -> Result<(ApplyRequest, ApplyResult)> {
    let resources = read::all(&files.file)?;
    let source = match &files.source {
        Some(source) => source.clone(),
        None => source::name(&files.file)?,
    };
    let fields = resources.iter().map(|resource| resource.fields.clone()).collect();
    let request = ApplyRequest {
        source,
        resources: fields,
        prune: files.prune,
        dry_run: true,
        take_over: None,
        paths: Vec::new(),
    };
    let answer = client()?.post("apply", &request).await?;
    files.output.print(&answer, |result| diff::print(result, &resources))?;
    let result = typed(&answer)?;
    match refusals(&result, &resources) {
        Some(refused) => Err(refused.into()),
        None => Ok((request, result)),
    }
}

/// The errors of refused resources, each with its file and line.
fn refusals(result: &ApplyResult, resources: &[Resource]) -> Option<ClientError> {
    let mut errors = Vec::new();
    for item in result.items.iter().filter(|item| item.action.is(ApplyAction::Refused)) {
        let written = item.index.and_then(|index| resources.get(index));
        let place = written.map(|one| format!("{}: ", one.place)).unwrap_or_default();
        errors.extend(item.errors.iter().map(|FieldProblem { field, rule }| FieldProblem {
            field: format!("{place}{} {field}", item.name).trim().to_owned(),
            rule: rule.clone(),
        }));
    }
    let detail = match result.truncated {
        true => "nothing was applied; correct these fields, and run it again to see further errors",
        false => "nothing was applied; correct these fields",
    };
    (!errors.is_empty()).then(|| invalid("Refused", detail, errors))
}

fn agreed() -> Result<bool> {
    let stdin = std::io::stdin();
    if !stdin.is_terminal() {
        bail!("without a terminal, --yes is needed to apply changes");
    }
    write!(std::io::stderr(), "Apply this? [y/N] ").ok();
    let mut typed = String::new();
    stdin.lock().read_line(&mut typed)?;
    Ok(matches!(typed.trim().to_lowercase().as_str(), "y" | "yes"))
}
