//! Rewrites other word orders, such as `get monitors` or `pause shop`, to `NOUN VERB`.
//!
//! Only command lines that would otherwise be rejected are rewritten.

use crate::import::{OWN_FORMAT, detect_format};
use clap::Command;
use std::ffi::OsString;

/// The nouns implied by a verb on its own, such as `pause`, `ack` or `invite`. The first noun that
/// has the verb is used.
const IMPLIED_NOUNS: [&str; 4] = ["monitors", "incidents", "users", "regions"];

/// Verbs that need a noun, because a mistyped noun would otherwise be taken for a monitor's name.
const VERBS_REQUIRING_NOUN: [&str; 3] = ["create", "edit", "delete"];

/// Leading words, and the command that they stand for. The first match is used.
const SHORTCUTS: &[(&str, &str)] = &[
    ("auth login", "login"),
    ("auth logout", "logout"),
    ("auth status", "whoami"),
    ("auth whoami", "whoami"),
    ("auth token create", "tokens create"),
    ("auth switch", "context use"),
    ("config use-context", "context use"),
    ("config get-contexts", "context list"),
    ("config current-context", "context current"),
    ("config rename-context", "context rename"),
    ("config delete-context", "context delete"),
    ("context add", "login --context"),
    ("context create", "login --context"),
    ("version", "--version"),
    ("rollout history", "monitors changes"),
    ("rollout undo", "monitors revert"),
    ("cert list", "monitors expiring --type certificate"),
    ("cert", "monitors expiring --type certificate"),
    ("certificate list", "monitors expiring --type certificate"),
    ("certificate", "monitors expiring --type certificate"),
    ("get certs", "monitors expiring --type certificate"),
    ("get certificates", "monitors expiring --type certificate"),
    ("domain list", "monitors expiring --type domain"),
    ("domain", "monitors expiring --type domain"),
    ("monitors list --expiring", "monitors expiring --within"),
    ("monitors list --sort alerts", "monitors top"),
    ("monitors list --sort incidents", "monitors top"),
    ("report alerts", "monitors top"),
    ("report incidents", "monitors top"),
    ("report certs", "monitors expiring --type certificate"),
    ("report certificates", "monitors expiring --type certificate"),
    ("report uptime", "report"),
    ("uptime", "report"),
    ("monitors uptime", "report"),
    ("monitors report", "report"),
    ("incidents top", "monitors top"),
    ("incidents stats", "monitors top"),
    ("monitors backtest", "backtest"),
    ("monitors show -l", "monitors list -l"),
    ("monitors show --label", "monitors list --label"),
    ("oncall", "routes on-call"),
    ("on-call", "routes on-call"),
    ("agents create", "regions enrol"),
    ("agents add", "regions enrol"),
    ("agents enrol", "regions enrol"),
    ("agents enroll", "regions enrol"),
    ("agents token create", "regions enrol"),
    ("agents token", "regions enrol"),
    ("create heartbeat", "monitors create --type heartbeat"),
    ("heartbeat create", "monitors create --type heartbeat"),
    ("heartbeat add", "monitors create --type heartbeat"),
    ("heartbeat list", "monitors list --type heartbeat"),
    ("heartbeat", "monitors"),
    ("monitors ack", "incidents ack"),
    ("monitors apply", "apply"),
    ("monitors export", "export"),
    ("monitors import", "import"),
    ("monitors mute", "silences create"),
    ("monitors silence", "silences create"),
    ("mute", "silences create"),
];

/// Options that take a value, and that may precede the command.
const GLOBAL_OPTIONS: [&str; 4] = ["--ca-file", "--context", "--fingerprint", "--profile"];

/// Returns the number of words that a global option and its value take up, if `word` is one.
fn global_option_len(word: &str) -> Option<usize> {
    let (name, len) = word.split_once('=').map_or((word, 2), |(name, _)| (name, 1));
    GLOBAL_OPTIONS.contains(&name).then_some(len)
}

/// Returns the index of the first word after the binary's name and any global options.
pub(super) fn command_index(arguments: &[OsString]) -> usize {
    let mut index = 1;
    while let Some(len) = arguments.get(index).and_then(|word| global_option_len(word.to_str()?)) {
        index += len;
    }
    index.min(arguments.len())
}

pub(super) fn to_canonical(root: &Command, arguments: Vec<OsString>) -> Vec<OsString> {
    let (prefix, rest) = arguments.split_at(command_index(&arguments));
    let Some(mut words) = rest.iter().map(|word| word.to_str()).collect::<Option<Vec<_>>>() else {
        return arguments;
    };

    expand_shortcut(root, &mut words);
    let was_verb_first = move_noun_first(root, &mut words);
    resolve_verb(root, &mut words, was_verb_first);
    insert_import_format(root, &mut words);
    prefix.iter().cloned().chain(words.into_iter().map(OsString::from)).collect()
}

fn expand_shortcut(root: &Command, words: &mut Vec<&str>) {
    let Some((first, rest)) = words.split_first() else { return };
    let noun = root.find_subcommand(first).map_or(first.trim_end_matches('s'), Command::get_name);
    let typed = [&[noun], rest].concat();
    let shortcut =
        SHORTCUTS.iter().find(|(from, _)| typed.starts_with(&from.split(' ').collect::<Vec<_>>()));
    if let Some((from, to)) = shortcut {
        words.splice(..from.split(' ').count(), to.split(' '));
    }
}

/// Rewrites `import FILE` to the command that handles the file's format.
fn insert_import_format(root: &Command, words: &mut Vec<&str>) {
    let ["import", first, ..] = words[..] else { return };
    let is_format = root.find_subcommand("import").and_then(|import| import.find_subcommand(first));
    if is_format.is_some() || first == "help" {
        return;
    }

    let is_file_flag = |word: &str| matches!(word, "-f" | "--file");
    let is_input = |pair: &&[&str]| is_file_flag(pair[0]) || !pair[0].starts_with("--");
    let mut inputs = words.windows(2).filter(is_input).map(|pair| pair[1]);
    let Some(format) = inputs.find_map(detect_format) else { return };
    words.retain(|word| !is_file_flag(word));
    if format == OWN_FORMAT {
        words.splice(..1, ["apply", "--file"]);
    } else {
        words.insert(1, format);
    }
}

/// Rewrites `VERB NOUN`, `VERB NOUN/NAME` and `VERB NAME`. Returns `true` if it did so.
fn move_noun_first(root: &Command, words: &mut Vec<&str>) -> bool {
    let Some(&verb) = words.first() else { return false };
    let is_verb = root.get_subcommands().any(|noun| noun.find_subcommand(verb).is_some());
    if !is_verb || root.find_subcommand(verb).is_some() {
        return false;
    }

    let object: Vec<_> = words.get(1).copied().unwrap_or_default().splitn(2, '/').collect();
    if root.find_subcommand(object[0]).is_some_and(Command::has_subcommands) {
        words.splice(..2, [&[object[0], verb], &object[1..]].concat());
        return true;
    }

    let has_verb = |noun: &&str| {
        let command = root.find_subcommand(noun).and_then(|noun| noun.find_subcommand(verb));
        command.is_some_and(|command| {
            !VERBS_REQUIRING_NOUN.contains(&command.get_name()) || verb == "invite"
        })
    };
    let Some(noun) = IMPLIED_NOUNS.into_iter().find(has_verb) else { return false };
    words.insert(0, noun);
    true
}

/// Supplies an omitted verb, treats `get` without a name as `list`, and `rename` as `edit --name`.
fn resolve_verb(root: &Command, words: &mut Vec<&str>, was_verb_first: bool) {
    let [noun_word, verb_word, ref rest @ ..] = words[..] else { return };
    let Some(noun) = root.find_subcommand(noun_word) else { return };
    let is_global =
        matches!(verb_word, "help" | "-h" | "--help") || global_option_len(verb_word).is_some();
    if is_global || noun.find_subcommand("list").is_none() {
        return;
    }

    let verb = noun.find_subcommand(verb_word).map(Command::get_name);
    if (noun.get_name(), verb_word) == ("secrets", "set")
        && matches!(rest, [name] if !name.starts_with('-'))
    {
        words[1] = "rotate";
    } else if verb_word == "get"
        || verb_word == "status"
        || (was_verb_first && verb == Some("show"))
    {
        let has_name = rest.first().is_some_and(|word| !word.starts_with('-'))
            || noun.clone().try_get_matches_from(words.iter()).is_ok();
        if !has_name {
            words[1] = "list";
        }
    } else if verb.is_none() && noun_word == "silence" {
        let is_noun = matches!(verb_word, "monitor" | "monitors");
        words.splice(1..1 + usize::from(is_noun), ["create"]);
    } else if verb.is_none()
        && verb_word == "rename"
        && let [old_name, _] = *rest
    {
        words.splice(1..3, ["edit", old_name, "--name"]);
    } else if verb_word.starts_with('-') {
        words.insert(1, "list");
    }
}
