//! Makes commands guessable: accepts common synonyms and word orders, and shows examples in help
//! text and usage errors.

pub(crate) mod examples;
mod rewrite;
#[cfg(test)]
mod tests;
mod tips;

use clap::error::{ContextKind, ContextValue};
use clap::{ArgMatches, Command};
use std::ffi::OsString;

/// Hidden aliases of subcommands. An alias is skipped where another subcommand already uses it.
const SYNONYMS: &[(&str, &[&str])] = &[
    ("list", &["ls"]),
    ("show", &["get", "view", "describe", "inspect", "info", "status"]),
    ("create", &["add", "new", "schedule"]),
    ("edit", &["update", "set", "patch", "modify"]),
    ("delete", &["rm", "remove", "del"]),
    ("pause", &["disable", "stop"]),
    ("resume", &["unpause", "enable", "start"]),
    ("disable", &["pause"]),
    ("enable", &["resume"]),
    ("ack", &["acknowledge"]),
    ("unack", &["unacknowledge"]),
    ("silence", &["mute", "snooze"]),
    ("unsilence", &["unmute"]),
    ("resolve", &["close"]),
    ("comment", &["note"]),
    ("post-mortem", &["postmortem"]),
    ("results", &["logs", "checks"]),
    ("changes", &["revisions", "versions", "log", "audit", "blame", "diff"]),
    ("revert", &["undo", "rollback", "restore"]),
    ("expiring", &["expiry", "expirations", "certs", "certificates", "domains"]),
    ("top", &["noisy", "noisiest", "flapping", "stats"]),
    ("check", &["test", "run"]),
    ("trace", &["traceroute"]),
    ("clone", &["copy", "duplicate"]),
    ("resend", &["retry"]),
    ("role", &["set-role"]),
    ("reset-second-factor", &["reset-2fa"]),
];

/// Invalid arguments that clap can't detect by itself. Exits with code 2.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct UsageError(pub(crate) String);

impl UsageError {
    pub(crate) fn new(message: &str) -> Self {
        Self(message.to_owned())
    }
}

/// Adds synonyms and examples to the whole command tree.
pub(crate) fn decorate(root: Command) -> Command {
    examples::attach(root.mut_subcommands(add_synonyms), "hyperverge")
}

fn add_synonyms(noun: Command) -> Command {
    let taken: Vec<String> = noun
        .get_subcommands()
        .flat_map(|verb| verb.get_all_aliases().chain([verb.get_name()]))
        .map(str::to_owned)
        .collect();
    noun.mut_subcommands(|verb| {
        let entry = SYNONYMS.iter().find(|(name, _)| *name == verb.get_name());
        let synonyms = entry.into_iter().flat_map(|(_, synonyms)| *synonyms);
        verb.aliases(synonyms.filter(|synonym| !taken.iter().any(|name| name == *synonym)))
    })
}

/// Parses a command line, and returns its matches and the selected command's examples.
pub(crate) fn parse(
    root: Command,
    arguments: Vec<OsString>,
) -> Result<(ArgMatches, String), clap::Error> {
    let arguments = rewrite::to_canonical(&root, arguments.into_iter().map(decode).collect());
    let mut command = &root;
    let mut path = vec!["hyperverge"];
    for word in &arguments[rewrite::command_index(&arguments)..] {
        let Some(subcommand) = command.find_subcommand(word) else { break };
        command = subcommand;
        path.push(command.get_name());
    }
    let examples = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let command = command.clone().bin_name(path.join(" "));

    match root.try_get_matches_from(arguments) {
        Ok(matches) => Ok((matches, examples)),
        Err(mut error) => {
            tips::improve(&mut error, command);
            let usage = error.get(ContextKind::Usage).map(ToString::to_string).unwrap_or_default();
            let usage = format!("{usage}\n\n{examples}").trim().to_owned();
            error.insert(ContextKind::Usage, ContextValue::StyledStr(usage.into()));
            Err(error)
        }
    }
}

/// Decodes an argument like a file, because `"$(cat rule.txt)"` includes the file's byte order mark.
fn decode(argument: OsString) -> OsString {
    match argument.to_str() {
        Some(text) => hyperverge_platform::text::decode_lossy(text.as_bytes()).into_owned().into(),
        None => argument,
    }
}
