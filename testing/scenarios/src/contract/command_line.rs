//! Extracts subcommands and flags from the binaries' `--help` output.

use anyhow::{Context, Result, ensure};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

const BINARIES: [&str; 3] = ["hyperverge", "hyperverge-agent", "hyperverge-control-plane"];

/// Returns one line for each subcommand, argument and flag of the binaries in `dir`.
pub fn describe_cli(dir: &Path) -> Result<BTreeSet<String>> {
    let mut lines = BTreeSet::new();
    for binary in BINARIES {
        describe_command(&dir.join(binary), binary, &[], &mut lines)?;
    }
    Ok(lines)
}

fn describe_command(
    binary: &Path,
    command_path: &str,
    subcommand: &[String],
    lines: &mut BTreeSet<String>,
) -> Result<()> {
    let output = Command::new(binary).args(subcommand).arg("--help").output();
    let output = output.with_context(|| format!("starting {}", binary.display()))?;
    ensure!(output.status.success(), "{command_path} --help ended with {}", output.status);
    lines.insert(command_path.to_owned());

    let help = String::from_utf8(output.stdout)?;
    for (section, name) in parse_help(&help) {
        if name == "help" {
            continue;
        }
        if section != "Commands:" {
            lines.insert(format!("{command_path} {name}"));
            continue;
        }
        let nested: Vec<_> = subcommand.iter().cloned().chain([name.clone()]).collect();
        describe_command(binary, &format!("{command_path} {name}"), &nested, lines)?;
    }
    Ok(())
}

/// Parses help text into `(section, name)` pairs.
fn parse_help(help: &str) -> Vec<(&str, String)> {
    let mut section = "";
    let mut argument_count = 0;
    let mut entries = Vec::new();
    for line in help.lines() {
        if line.ends_with(':') && !line.starts_with(' ') {
            section = line;
            continue;
        }

        // Names are indented less than their descriptions, and are followed by two spaces.
        let indent = line.len() - line.trim_start().len();
        let name = line.trim_start().split("  ").next().unwrap_or_default();
        if section.is_empty() || name.is_empty() || !(2..=6).contains(&indent) {
            continue;
        }

        if section == "Commands:" {
            entries.push((section, name.to_owned()));
        } else if name.starts_with('-') {
            entries.push((section, normalise_flag(name)));
        } else if name.starts_with(['<', '[']) {
            argument_count += 1;
            entries.push((section, format!("argument {argument_count}")));
        }
    }
    entries
}

/// Reduces a flag to its long form and whether it takes a value, since the value's placeholder may
/// change.
fn normalise_flag(name: &str) -> String {
    let long = name.split_once(", ").map_or(name, |(_short, long)| long);
    match long.split_once(' ') {
        Some((flag, _placeholder)) => format!("{flag} VALUE"),
        None => long.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn help_parser_extracts_commands_and_flags_without_descriptions() {
        let help = "Runs it\n\nUsage: program [OPTIONS] <TOKEN>\n\nCommands:\n  serve  Run it\n\n\
                    Arguments:\n  <TOKEN>  \n\nOptions:\n      --config <FILE>  A file\n  -V, --version  Print\n";
        let names: Vec<_> = parse_help(help).into_iter().map(|(_, name)| name).collect();
        assert_eq!(names, ["serve", "argument 1", "--config VALUE", "--version"]);
    }
}
