//! Rewrites the documented short forms, such as `get monitors` and `import FILE`, to `NOUN VERB`.

use clap::Command;
use hyperverge_import::detect::{OWN_FORMAT, detect_format};

/// Options that take a value, and that may precede the command.
const GLOBAL_OPTIONS: [&str; 3] = ["--ca-file", "--context", "--fingerprint"];

/// Returns the index of the first word after the binary's name and any global options.
pub(super) fn command_index(arguments: &[String]) -> usize {
    let mut index = 1;
    while let Some(word) = arguments.get(index) {
        let (name, len) = word.split_once('=').map_or((word.as_str(), 2), |(name, _)| (name, 1));
        if !GLOBAL_OPTIONS.contains(&name) {
            break;
        }
        index += len;
    }
    index.min(arguments.len())
}

pub(super) fn to_canonical(root: &Command, arguments: Vec<String>) -> Vec<String> {
    let (prefix, rest) = arguments.split_at(command_index(&arguments));
    let mut words = Vec::from_iter(rest.iter().map(String::as_str));
    let was_verb_first = move_noun_first(root, &mut words);
    list_without_name(root, &mut words, was_verb_first);
    insert_import_format(root, &mut words);
    prefix.iter().cloned().chain(words.into_iter().map(str::to_owned)).collect()
}

/// Rewrites `import FILE` to the command that handles the file's format.
fn insert_import_format(root: &Command, words: &mut Vec<&str>) {
    let ["import", first, ..] = words[..] else { return };
    let is_format = root.find_subcommand("import").and_then(|import| import.find_subcommand(first));
    if is_format.is_some() || first == "help" || super::suggest::is_synonym(first, "urls") {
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

/// Rewrites `VERB NOUN` and `VERB NOUN/NAME`. Returns `true` if it did so.
fn move_noun_first(root: &Command, words: &mut Vec<&str>) -> bool {
    let [verb, object, ..] = words[..] else { return false };
    let object = Vec::from_iter(object.splitn(2, '/'));
    let has_verb = |noun: &Command| verb == "get" || noun.find_subcommand(verb).is_some();
    if !root.find_subcommand(object[0]).is_some_and(has_verb)
        || root.find_subcommand(verb).is_some()
    {
        return false;
    }
    words.splice(..2, [&[object[0], verb], &object[1..]].concat());
    true
}

/// Treats `get` or `describe NOUN` without a name as `list`.
fn list_without_name(root: &Command, words: &mut [&str], was_verb_first: bool) {
    let [noun, verb, ref rest @ ..] = words[..] else { return };
    let Some(noun) =
        root.find_subcommand(noun).filter(|noun| noun.find_subcommand("list").is_some())
    else {
        return;
    };
    let is_show = noun.find_subcommand(verb).is_some_and(|verb| verb.get_name() == "show");
    if (verb == "get" || (was_verb_first && is_show))
        && rest.first().is_none_or(|word| word.starts_with('-'))
        && noun.clone().try_get_matches_from(words.iter()).is_err()
    {
        words[1] = "list";
    }
}
