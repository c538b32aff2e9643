//! Generates the command reference from the binaries' help output.

use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;
use std::process::Command;

/// The page that contains the generated list, between two marker comments.
pub const COMMANDS_PAGE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/commands.md");
const MARKERS: (&str, &str) = ("<!-- commands -->\n", "<!-- /commands -->");

/// Returns the contents of [`COMMANDS_PAGE`], updated with the commands of the binaries in `dir`.
///
/// # Errors
///
/// Fails if a binary can't be run or the page is missing a marker.
pub fn render_commands_page(dir: &Path) -> Result<String> {
    let page = std::fs::read_to_string(COMMANDS_PAGE)?;
    let (before, rest) = page.split_once(MARKERS.0).context("the mark before the commands")?;
    let (_, after) = rest.split_once(MARKERS.1).context("the mark after the commands")?;
    Ok([before, MARKERS.0, &render_command_list(dir)?, "\n", MARKERS.1, after].concat())
}

fn render_command_list(dir: &Path) -> Result<String> {
    let lines = super::describe_cli(dir)?;
    let mut binaries: BTreeMap<&str, BTreeMap<&str, Vec<String>>> = BTreeMap::new();
    for line in lines.iter().filter(|line| !line.contains(" -") && !line.contains(" argument ")) {
        let mut words = line.splitn(3, ' ');
        if let (Some(binary), Some(command)) = (words.next(), words.next()) {
            let subcommands = binaries.entry(binary).or_default().entry(command).or_default();
            subcommands.extend(words.next().map(|name| format!("`{name}`")));
        }
    }

    let mut list = String::new();
    for (binary, commands) in binaries {
        writeln!(list, "\n## {binary}\n")?;
        for (command, subcommands) in commands {
            let help = Command::new(dir.join(binary)).args([command, "-h"]).output()?;
            let help = String::from_utf8(help.stdout)?;
            let summary = help.lines().next().unwrap_or_default().trim_end_matches('.');
            let colon = if subcommands.is_empty() { "" } else { ": " };
            writeln!(list, "- **`{command}`** {summary}{colon}{}.", subcommands.join(", "))?;
        }
    }
    Ok(list)
}
