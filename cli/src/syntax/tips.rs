//! Improves the tips for unknown flags and commands. By itself, clap suggests unrelated flags, such as
//! `--ca-file` for `--tail`.

use clap::Command;
use clap::error::{ContextKind, ContextValue, ErrorKind};

/// Maximum number of adjacent letters that can differ in a typo. Two allows for swapped letters.
const MAX_TYPO_LETTERS: usize = 2;

const TEAMS_TIP: &str = "a team is the value of the `team` label; see `users edit --help` to \
    assign one, and `monitors list --team` to list its monitors";

/// Words that users expect to be commands, and what to do instead.
const COMMAND_TIPS: [(&str, &str); 3] = [
    ("-", "to read standard input, name its format, as in `import urls -`"),
    ("team", TEAMS_TIP),
    ("teams", TEAMS_TIP),
];

/// Keeps clap's suggestion if the flag is a typo, and otherwise lists the command's flags.
pub(super) fn improve(error: &mut clap::Error, mut command: Command) {
    let context = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
    let unknown_command = context(ContextKind::InvalidSubcommand);
    if let Some((_, tip)) = COMMAND_TIPS.iter().find(|(word, _)| *word == unknown_command) {
        error.remove(ContextKind::SuggestedSubcommand);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
        return;
    }

    let [typed, suggested] = [ContextKind::InvalidArg, ContextKind::SuggestedArg].map(context);
    let name = typed.trim_start_matches('-');
    let is_flag = name != typed && name.starts_with(char::is_alphabetic) && !name.contains(' ');
    if error.kind() != ErrorKind::UnknownArgument
        || !is_flag
        || is_typo(name, suggested.trim_start_matches('-'))
    {
        return;
    }

    error.remove(ContextKind::SuggestedArg);
    // The original usage line includes the suggested flag.
    error.insert(ContextKind::Usage, ContextValue::StyledStr(command.render_usage()));
    if !command.has_subcommands() {
        let visible = command.get_arguments().filter(|arg| !arg.is_hide_set());
        let flags: Vec<_> = visible.filter_map(clap::Arg::get_long).collect();
        let tip = format!("available flags: --{}", flags.join(", --"));
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
}

/// Returns `true` if `typed` abbreviates `flag`, or differs from it in just one place.
fn is_typo(typed: &str, flag: &str) -> bool {
    let prefix = typed.bytes().zip(flag.bytes()).take_while(|(a, b)| a == b).count();
    let suffix = typed.bytes().rev().zip(flag.bytes().rev()).take_while(|(a, b)| a == b).count();
    let shared = prefix + suffix;
    let different = typed.len().max(flag.len()).saturating_sub(shared);
    flag.starts_with(typed)
        || (typed.len().abs_diff(flag.len()) <= 1 && different <= MAX_TYPO_LETTERS.min(shared))
}
