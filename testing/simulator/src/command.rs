//! The simulator's CLI, including `run`, `check` and `seeds`.
//!
//! The exit code is 0 on success, 1 if an invariant or expectation is violated, 2 for invalid
//! arguments or an invalid scenario, and 3 if a file can't be read or written.

use crate::campaign::{self, Mode};
use crate::limits::MAX_FILE_BYTES;
use crate::report::{self, Report};
use crate::scenario::{self, Scenario, ScenarioError};
use crate::world::{Options, World};
use crate::{compare, notifications, partial};
use clap::{Args, Parser, Subcommand};
use hyperverge_protocol::problem::FieldProblem;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// Simulate a HyperVerge installation with agents, control plane, targets and failures.
#[derive(Debug, Parser)]
#[command(name = "hyperverge-sim", version)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a scenario and print what happens.
    Run {
        /// The scenario file. testing/simulator/README.md describes its format.
        scenario: PathBuf,
        /// Random seed. Defaults to `seed` in the file, or 1.
        #[arg(long)]
        seed: Option<u64>,
        #[command(flatten)]
        pairing: Pairing,
        /// Print JSON instead of a table.
        #[arg(long)]
        json: bool,
    },
    /// Validate scenario files without running them.
    Check {
        /// The scenario files.
        #[arg(required = true)]
        scenarios: Vec<PathBuf>,
    },
    /// Run generated scenarios and check for invariant violations.
    Seeds {
        /// Number of scenarios, one for each seed.
        #[arg(long, default_value_t = 100)]
        count: u64,
        /// The first seed.
        #[arg(long, default_value_t = 1)]
        from: u64,
        /// Write a minimised version of each failing scenario to this directory.
        #[arg(long)]
        keep: Option<PathBuf>,
        #[command(flatten)]
        pairing: Pairing,
        /// Print the scenario for the first seed without running it.
        #[arg(long)]
        show: bool,
    },
    /// Run scenarios and write their emails and webhooks to one Markdown file per scenario.
    Notifications {
        /// The scenario files.
        #[arg(required = true)]
        scenarios: Vec<PathBuf>,
        /// Output directory for the Markdown files, which is created if necessary.
        #[arg(long)]
        into: PathBuf,
    },
    /// Measure the time to notification when only a percentage of requests fail.
    Partial {
        /// Number of runs for each failure rate.
        #[arg(long, default_value_t = 200)]
        seeds: u64,
    },
    /// Compare HyperVerge with the alert rules of other systems on generated faults.
    Compare {
        /// Number of faults to generate.
        #[arg(long, default_value_t = 600)]
        faults: u64,
        /// Random seed.
        #[arg(long, default_value_t = 1)]
        seed: u64,
        /// Print JSON instead of tables.
        #[arg(long)]
        json: bool,
        /// Print the scenario for this fault number without running it.
        #[arg(long)]
        show: Option<u64>,
    },
}

/// Selects a second run to compare each run with.
#[derive(Debug, Args)]
#[group(multiple = false)]
struct Pairing {
    /// Compare each run with one without its interruptions.
    #[arg(long)]
    paired: bool,
    /// Compare each run with one without the monitors whose names start with `neighbour`.
    #[arg(long)]
    independent: bool,
}

impl Pairing {
    fn mode(&self) -> Mode {
        if self.paired {
            return Mode::Paired;
        }
        if self.independent { Mode::Independent } else { Mode::Single }
    }
}

/// The result of a command that ran to completion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommandOutcome {
    Passed,
    /// An invariant, expectation or goal was violated.
    Failed,
}

impl CommandOutcome {
    pub fn exit_code(self) -> ExitCode {
        match self {
            Self::Passed => ExitCode::SUCCESS,
            Self::Failed => ExitCode::from(1),
        }
    }
}

/// An error that prevented a command from running.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    #[error("{path}: {source}")]
    File { path: String, source: io::Error },
    #[error("{path}:\n{source}")]
    Scenario { path: String, source: ScenarioError },
    #[error("cannot write: {0}")]
    Output(#[from] io::Error),
}

impl CommandError {
    pub fn exit_code(&self) -> ExitCode {
        match self {
            Self::Scenario { .. } => ExitCode::from(2),
            Self::File { .. } | Self::Output(_) => ExitCode::from(3),
        }
    }
}

impl Arguments {
    /// Runs the command, writing its output to `out`.
    pub fn run(self, out: &mut impl Write) -> Result<CommandOutcome, CommandError> {
        match self.command {
            Command::Run { scenario, seed, json, pairing } => {
                let scenario = load(&scenario)?;
                let report = pairing.mode().simulate(&scenario, seed.unwrap_or(scenario.seed));
                print_report(&report, json, out)
            }
            Command::Check { scenarios } => {
                for path in scenarios {
                    let scenario = load(&path)?;
                    let monitors = plural(scenario.monitors.len(), "monitor");
                    let faults = plural(scenario.faults.len(), "fault");
                    let path = path.display();
                    writeln!(out, "{path}: good, {monitors}, {faults}")?;
                }
                Ok(CommandOutcome::Passed)
            }
            Command::Seeds { from, show: true, pairing, .. } => {
                let generated_scenario = pairing.mode().scenario(from).map_err(|source| {
                    CommandError::Scenario { path: format!("seed {from}"), source }
                })?;
                write!(out, "{}", generated_scenario.to_toml())?;
                Ok(CommandOutcome::Passed)
            }
            Command::Seeds { count, from, keep, pairing, .. } => {
                run_seeds(pairing.mode(), count, from, keep.as_deref(), out)
            }
            Command::Notifications { scenarios, into } => {
                std::fs::create_dir_all(&into).map_err(|source| CommandError::File {
                    path: into.display().to_string(),
                    source,
                })?;
                for path in scenarios {
                    let name = path.file_stem().unwrap_or_default().to_string_lossy();
                    let output_path = into.join(format!("{name}.md"));
                    let text = notifications::render_page(&load(&path)?);
                    std::fs::write(&output_path, text).map_err(|source| CommandError::File {
                        path: output_path.display().to_string(),
                        source,
                    })?;
                }
                Ok(CommandOutcome::Passed)
            }
            Command::Partial { seeds } => print_partial_table(seeds, out),
            Command::Compare { seed, show: Some(number), .. } => {
                let case = compare::case::Case::generate(seed, number)
                    .map_err(generated_scenario_error)?;
                write!(out, "{}", case.scenario.to_toml())?;
                Ok(CommandOutcome::Passed)
            }
            Command::Compare { faults, seed, json, show: None } => {
                let comparison = compare::run(seed, faults, compare::ContenderSet::All)
                    .map_err(generated_scenario_error)?;
                if json {
                    serde_json::to_writer_pretty(&mut *out, &comparison)
                        .map_err(io::Error::from)?;
                    writeln!(out)?;
                } else {
                    write!(out, "{}", compare::render_tables(&comparison))?;
                }
                Ok(if comparison.has_missed_goal() {
                    CommandOutcome::Failed
                } else {
                    CommandOutcome::Passed
                })
            }
        }
    }
}

fn run_seeds(
    mode: Mode,
    count: u64,
    first_seed: u64,
    save_dir: Option<&Path>,
    out: &mut impl Write,
) -> Result<CommandOutcome, CommandError> {
    let summary = campaign::run(mode, first_seed, count);
    write!(out, "{summary}")?;
    for (seed, _) in &summary.failed_seeds {
        if let Some(dir) = save_dir {
            writeln!(out, "kept {}", campaign::save_failing_scenario(mode, *seed, dir)?.display())?;
        }
    }
    Ok(if summary.failed_seeds.is_empty() {
        CommandOutcome::Passed
    } else {
        CommandOutcome::Failed
    })
}

fn print_partial_table(seeds: u64, out: &mut impl Write) -> Result<CommandOutcome, CommandError> {
    let rows = partial::run(1..=seeds).map_err(generated_scenario_error)?;
    writeln!(out, "{}", partial::TABLE_HEADER)?;
    rows.iter().try_for_each(|row| writeln!(out, "{row}"))?;
    Ok(if rows.iter().all(partial::FailureRateStats::meets_goals) {
        CommandOutcome::Passed
    } else {
        CommandOutcome::Failed
    })
}

fn plural(count: usize, noun: &str) -> String {
    let suffix = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{suffix}")
}

fn generated_scenario_error(source: ScenarioError) -> CommandError {
    CommandError::Scenario { path: "a generated fault".to_owned(), source }
}

/// Runs a scenario with HyperVerge's alerting logic.
pub fn simulate(scenario: &Scenario, seed: u64) -> Report {
    let mut world = World::new(scenario, Options { seed, alerting_enabled: true });
    world.run();
    report::build_report(&world)
}

/// Reads a scenario file.
pub fn load(path: &Path) -> Result<Scenario, CommandError> {
    let name = path.display().to_string();
    let to_error = |source| CommandError::File { path: name.clone(), source };
    let file = std::fs::File::open(path).map_err(to_error)?;
    let mut text = String::new();
    file.take(MAX_FILE_BYTES + 1).read_to_string(&mut text).map_err(to_error)?;
    if text.len() as u64 > MAX_FILE_BYTES {
        let message = format!("must be at most {} MiB", MAX_FILE_BYTES >> 20);
        let source = ScenarioError::Validation(vec![FieldProblem::new("the file", message)]);
        return Err(CommandError::Scenario { path: name, source });
    }

    let stem = path.file_stem().map(|stem| stem.to_string_lossy().into_owned());
    scenario::read_strict(&text, &stem.unwrap_or_default())
        .map_err(|source| CommandError::Scenario { path: name.clone(), source })
}

fn print_report(
    report: &Report,
    json: bool,
    out: &mut impl Write,
) -> Result<CommandOutcome, CommandError> {
    if json {
        serde_json::to_writer_pretty(&mut *out, report).map_err(io::Error::from)?;
        writeln!(out)?;
    } else {
        write!(out, "{}", report::render_table(report))?;
    }
    Ok(if report.ok { CommandOutcome::Passed } else { CommandOutcome::Failed })
}
