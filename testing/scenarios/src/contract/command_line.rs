//! Extracts subcommands and flags from the binaries' `--help` output.

use anyhow::{Context, Result, ensure};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

const PROGRAMS: [&str; 3] = ["hyperverge", "hyperverge-agent", "hyperverge-control-plane"];

/// Returns one line for each subcommand, argument and flag of the binaries in `dir`.
pub fn command_lines(folder: &Path) -> Result<BTreeSet<String>> {
    let mut lines = BTreeSet::new();
    for program in PROGRAMS {
        describe(&folder.join(program), program, &[], &mut lines)?;
    }
    Ok(lines)
}

fn describe(
    program: &Path,
    words: &str,
    subcommand: &[String],
    lines: &mut BTreeSet<String>,
) -> Result<()> {
    let ran = Command::new(program).args(subcommand).arg("--help").output();
    let ran = ran.with_context(|| format!("starting {}", program.display()))?;
    ensure!(ran.status.success(), "{words} --help ended with {}", ran.status);
    lines.insert(words.to_owned());

    let help = String::from_utf8(ran.stdout)?;
    for (section, name) in entries(&help) {
        if name == "help" {
            continue;
        }
        if section != "Commands:" {
            lines.insert(format!("{words} {name}"));
            continue;
        }
        let deeper: Vec<_> = subcommand.iter().cloned().chain([name.clone()]).collect();
        describe(program, &format!("{words} {name}"), &deeper, lines)?;
    }
    Ok(())
}

/// Parses help text into `(section, name)` pairs.
fn entries(help: &str) -> Vec<(&str, String)> {
    let (mut section, mut arguments) = ("", 0);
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
            entries.push((section, flag(name)));
        } else if name.starts_with(['<', '[']) {
            arguments += 1;
            entries.push((section, format!("argument {arguments}")));
        }
    }
    entries
}

/// Reduces a flag to its long form and whether it takes a value, since the value's placeholder may
/// change.
fn flag(name: &str) -> String {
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
    fn names_are_told_from_descriptions() {
        let help = "Runs it\n\nUsage: program [OPTIONS] <TOKEN>\n\nCommands:\n  serve  Run it\n\n\
                    Arguments:\n  <TOKEN>  \n\nOptions:\n      --config <FILE>  A file\n  -V, --version  Print\n";
        let names: Vec<_> = entries(help).into_iter().map(|(_, name)| name).collect();
        assert_eq!(names, ["serve", "argument 1", "--config VALUE", "--version"]);
    }
}
