//! Generates the command reference from the binaries' help output.

use super::command_line::{BINARIES, CommandHelp, HelpEntry};
use anyhow::{Context, Result};
use std::fmt::Write;
use std::path::Path;

/// The generated page.
pub const COMMANDS_PAGE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/commands.md");
/// The page's introduction, which contains [`PLACEHOLDER`] in place of the list.
const TEMPLATE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/contract/commands.md.in");
const PLACEHOLDER: &str = "\n<!-- commands -->\n";
/// A flag that this many top-level commands share is described once, under "Shared flags".
const MIN_COMMANDS_SHARING_FLAG: usize = 3;
/// Flags that every resource has, which the page's introduction explains.
const RESOURCE_FLAGS: [&str; 5] = ["--json", "--output", "--set", "--dry-run", "--yes"];

/// Returns the contents of [`COMMANDS_PAGE`] for the binaries in `dir`.
///
/// # Errors
///
/// Fails if a binary can't be run or the template has no placeholder.
pub fn render_commands_page(dir: &Path) -> Result<String> {
    let template = std::fs::read_to_string(TEMPLATE)?;
    let (before, after) =
        template.split_once(PLACEHOLDER).context("the template has no placeholder")?;
    Ok([before, &render_command_list(dir)?, after].concat())
}

fn render_command_list(dir: &Path) -> Result<String> {
    let mut page = String::new();
    for binary in BINARIES {
        let root = CommandHelp::read(&dir.join(binary), &[])?;
        let is_shared = |flag: &&HelpEntry| {
            let users = root.subcommands.iter().filter(|command| flags_of(command).contains(flag));
            users.count() >= MIN_COMMANDS_SHARING_FLAG
        };
        let mut shared: Vec<_> = flags_of(&root).into_iter().filter(is_shared).collect();

        writeln!(page, "\n## {binary}\n\nShared flags:\n")?;
        for flag in &shared {
            writeln!(page, "- `{}` {}", flag.name, abridge(&flag.description))?;
        }
        for command in &root.subcommands {
            render_command(&mut page, command, &shared)?;
            // Later commands only name the flags that this one has described.
            shared.extend(flags_of(command));
        }
    }
    Ok(page)
}

/// Returns the distinct flags of a command and its subcommands, except for `--help`.
fn flags_of(command: &CommandHelp) -> Vec<&HelpEntry> {
    let mut flags = Vec::new();
    for flag in command.flags.iter().chain(command.subcommands.iter().flat_map(flags_of)) {
        if long_name(flag) != "--help" && !flags.contains(&flag) {
            flags.push(flag);
        }
    }
    flags
}

fn render_command(page: &mut String, command: &CommandHelp, shared: &[&HelpEntry]) -> Result<()> {
    writeln!(page, "\n### {}\n\n{}.", synopsis(command), escape(&command.summary))?;
    if !command.subcommands.is_empty() {
        writeln!(page)?;
    }
    for verb in &command.subcommands {
        writeln!(page, "- {} {}.", synopsis(verb), abridge(&verb.summary))?;
    }

    for (verbs, flags) in group_flags(command) {
        let (common, specific): (Vec<&HelpEntry>, Vec<_>) =
            flags.into_iter().partition(|flag| shared.contains(flag));
        let scope =
            if verbs.is_empty() { String::new() } else { format!(" for {}", verbs.join(", ")) };
        let names: Vec<_> = common.iter().map(|flag| format!(" `{}`", long_name(flag))).collect();
        writeln!(page, "\nFlags{scope}:{}", names.join(","))?;
        if !specific.is_empty() {
            writeln!(page)?;
        }
        for flag in specific {
            writeln!(
                page,
                "{}",
                format!("- `{}` {}", flag.name, abridge(&flag.description)).trim_end()
            )?;
        }
    }

    // An example without flags would only repeat the synopsis.
    let mut examples: Vec<_> = command.subcommands.iter().flat_map(|verb| &verb.examples).collect();
    if examples.is_empty() {
        examples.extend(&command.examples);
    }
    let lines: Vec<_> =
        examples.into_iter().map(String::as_str).filter(|line| line.contains(" -")).collect();
    if !lines.is_empty() {
        writeln!(page, "\n```text\n{}\n```", lines.join("\n"))?;
    }
    Ok(())
}

/// Groups a command's flags by the subcommands that accept them.
fn group_flags(command: &CommandHelp) -> Vec<(Vec<String>, Vec<&HelpEntry>)> {
    let mut groups: Vec<(Vec<String>, Vec<&HelpEntry>)> = Vec::new();
    let is_resource = command.subcommands.iter().any(|verb| verb.name == "list");
    for flag in flags_of(command) {
        if matches!(long_name(flag), "--ca-file" | "--fingerprint")
            || (is_resource && RESOURCE_FLAGS.contains(&long_name(flag)))
        {
            continue;
        }
        let verbs = command.subcommands.iter().filter(|verb| verb.flags.contains(flag));
        let verbs: Vec<_> = verbs.map(|verb| format!("`{}`", verb.name)).collect();
        match groups.iter_mut().find(|(existing, _)| *existing == verbs) {
            Some((_, flags)) => flags.push(flag),
            None => groups.push((verbs, vec![flag])),
        }
    }
    groups
}

/// Formats a command as `delete|revoke [NAME]...`.
fn synopsis(command: &CommandHelp) -> String {
    let names = [std::slice::from_ref(&command.name), &command.aliases].concat().join("|");
    format!("`{}`", format!("{names} {}", command.arguments.join(" ")).trim_end())
}

fn long_name(flag: &HelpEntry) -> &str {
    flag.name.split(' ').find(|word| word.starts_with("--")).unwrap_or(&flag.name)
}

/// Keeps the first sentence and any that give a default. `--help` has the rest.
fn abridge(text: &str) -> String {
    let mut sentences = text.split(". ");
    let first = sentences.next();
    let defaults = sentences.filter(|sentence| sentence.to_lowercase().contains("default"));
    escape(&first.into_iter().chain(defaults).collect::<Vec<_>>().join(". "))
}

/// Replaces clap's brackets, which Markdown would treat as links.
fn escape(text: &str) -> String {
    let replace_outside_code = |(index, part): (usize, &str)| {
        if index % 2 == 0 { part.replace('[', "(").replace(']', ")") } else { part.to_owned() }
    };
    text.split('`').enumerate().map(replace_outside_code).collect::<Vec<_>>().join("`")
}
