//! Monitors as code: `hyperverge diff`, `apply`, `export`, `validate`, `schema` and `sources`.

mod defaults;
mod diff;
mod export;
pub(crate) mod kind;
mod other_jobs;
pub(crate) mod overwrite;
pub(crate) mod parse;
mod plan;
pub(crate) mod read;
mod remote;
pub(crate) mod rules;
pub(crate) mod schema;
mod source;
mod sources;
mod spellings;
#[cfg(test)]
mod tests;
mod unset;
mod validate;

use crate::print;
use crate::session::{Output, client};
use anyhow::{Result, bail};
use hyperverge_api_types::ApplyAction;
use plan::Plan;
use std::io::IsTerminal;
use std::path::PathBuf;
use std::process::ExitCode;

pub use export::Options as ExportOptions;
pub(crate) use export::{minimal_settings, run as export};
pub(crate) use schema::run as schema;
pub use sources::Command as SourcesCommand;
pub use validate::Options as ValidateOptions;
pub(crate) use validate::run as validate;

/// Exit code of `diff` and `apply --dry-run` when there are pending changes.
const EXIT_HAS_CHANGES: u8 = 7;

/// The files to read.
#[derive(Debug, clap::Args)]
struct PathArgs {
    /// A YAML or JSON file, or a directory of such files. Use `-` for standard input.
    #[arg(short, long = "file", value_name = "PATH", required = true)]
    file: Vec<PathBuf>,
}

/// The files to compare or apply.
#[derive(Debug, clap::Args)]
struct PlanArgs {
    #[command(flatten)]
    paths: PathArgs,
    /// Name of the source that manages these resources. Defaults to the name of the Git repository.
    /// Without either, the resources aren't managed as code.
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    /// Also delete resources that came from the same source and paths, but are no longer in the files.
    #[arg(long)]
    prune: bool,
    /// Take ownership of any existing resources, even those of another source or repository.
    #[arg(long)]
    take_over: bool,
    /// Take ownership of resources that were created manually, such as those that you exported.
    #[arg(long)]
    adopt: bool,
    /// Refuse to update existing resources even if the files have no source. With a source, this is
    /// the default.
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    output: Output,
}

/// Arguments for `hyperverge diff`.
#[derive(Debug, clap::Args)]
pub struct DiffOptions {
    #[command(flatten)]
    files: PlanArgs,
    /// Skip fields whose variables are unset or empty, such as secrets in a pull request build.
    #[arg(long)]
    allow_unset: bool,
}

/// Arguments for `hyperverge apply`.
#[derive(Debug, clap::Args)]
pub struct ApplyOptions {
    #[command(flatten)]
    files: PlanArgs,
    /// Show the changes without applying them. Exits with code 7 if there are changes.
    #[arg(long)]
    dry_run: bool,
    /// Apply without asking for confirmation.
    #[arg(short, long)]
    yes: bool,
}

/// Prints the changes that `apply` would make.
pub(crate) async fn diff(DiffOptions { mut files, allow_unset }: DiffOptions) -> Result<ExitCode> {
    // Without a source, compare the settings regardless of which source manages each resource.
    files.take_over |= source::name(&files).is_none();
    preview(files, allow_unset).await
}

async fn preview(files: PlanArgs, allow_unset: bool) -> Result<ExitCode> {
    let (plan, outcome) = if allow_unset {
        unset::compare(&client()?, &files).await?
    } else {
        let plan = Plan::new(&files, read::load_resources(&files.paths.file)?).await?;
        let outcome = plan.dry_run(&client()?).await?;
        (plan, outcome)
    };
    plan.report(&outcome, files.output)?;
    if outcome.result.ignores_secrets {
        print::stderr_line(
            "Secrets, including keys in URLs, weren't compared. That needs the editor role.",
        );
    }
    Ok(if outcome.result.items.is_empty() {
        ExitCode::SUCCESS
    } else {
        ExitCode::from(EXIT_HAS_CHANGES)
    })
}

/// Applies the files, first showing the changes and asking for confirmation unless `--yes` is set.
pub(crate) async fn apply(ApplyOptions { files, dry_run, yes }: ApplyOptions) -> Result<ExitCode> {
    if dry_run {
        return preview(files, false).await;
    }

    let plan = Plan::new(&files, read::load_resources(&files.paths.file)?).await?;
    if !yes && !confirm_changes(&plan, files.output).await? {
        return Ok(ExitCode::SUCCESS);
    }

    let outcome = plan.apply(&client()?).await?;
    let was_shown = !yes && files.output.is_table();
    if !was_shown || !outcome.result.applied {
        plan.report(&outcome, files.output)?;
    }
    if files.output.is_table() && !outcome.result.items.is_empty() {
        print::line(&format!("Apply complete: {}.", diff::summarise(&outcome.result)));
    }
    if !plan.is_managed {
        print::stderr_line(
            "These files aren't in a Git repository, so their resources aren't managed as code. To \
             manage them, add --source NAME.",
        );
    }
    Ok(ExitCode::SUCCESS)
}

/// Shows the changes and asks for confirmation. With JSON or YAML output, the preview goes to
/// standard error so that standard output contains only one document.
async fn confirm_changes(plan: &Plan, output: Output) -> Result<bool> {
    let outcome = plan.dry_run(&client()?).await?;
    let items = &outcome.result.items;
    let stdin = std::io::stdin();
    let has_rejections = items.iter().any(|item| item.action.is(ApplyAction::Refused));
    if output.is_table() || items.is_empty() || has_rejections || !stdin.is_terminal() {
        plan.report(&outcome, output)?;
    } else {
        for line in diff::format_lines(&outcome.result, &plan.resources) {
            print::stderr_line(&line.text);
        }
    }

    if items.is_empty() {
        return Ok(false);
    }
    if !stdin.is_terminal() {
        bail!("--yes is required to apply changes when not running interactively");
    }

    if print::confirm("Apply these changes?")? {
        return Ok(true);
    }
    if output.is_table() {
        print::line("Nothing was changed.");
    } else {
        plan.report(&outcome, output)?;
    }
    Ok(false)
}
