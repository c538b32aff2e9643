//! Redacts the passwords in a command line, such as one that `set -x` prints.

use super::MASK;
use super::fields::names;
use std::ops::Range;

/// Short options that take a password, each with the start of its program's or subcommand's name.
const PASSWORD_OPTIONS: [(&str, &str); 8] = [
    ("sshpass", "-p"),
    ("redis-cli", "-a"),
    ("login", "-p"),
    ("mongo", "-p"),
    ("sqlcmd", "-P"),
    ("ldap", "-w"),
    ("zip", "-P"),
    ("unzip", "-P"),
];
/// Programs that accept a password as `-pPASSWORD`.
const ATTACHED_PASSWORD_PROGRAMS: [&str; 3] = ["mysql", "mariadb", "7z"];
/// Programs that take a user and a password in one word, each with the separator between them.
const USER_SEPARATORS: [(&str, char); 4] =
    [("curl", ':'), ("smbclient", '%'), ("lftp", ','), ("sqlplus", '/')];
/// The words that such a word follows.
const USER_OPTIONS: [&str; 5] = ["-u", "-U", "--user", "--proxy-user", "sqlplus"];
/// The keywords that precede a quoted password in SQL's `WITH PASSWORD` and `IDENTIFIED BY`.
const SQL_KEYWORDS: [&str; 2] = ["password", "by"];
/// What surrounds an item in a list of arguments. The list may itself be in an escaped string.
const QUOTES: [char; 3] = ['\'', '"', '\\'];

/// Redacts the arguments that contain a password. Other text is unchanged.
pub(super) fn redact_command_line(line: &str) -> String {
    let parts = split_words(line);
    let runs = |program: &str| {
        let mut words = parts.iter().map(|part| &part[argument_range(part)]);
        words.any(|word| word.rsplit('/').next().is_some_and(|name| name.starts_with(program)))
    };
    let user_separator = USER_SEPARATORS.into_iter().find(|(program, _)| runs(program));
    let attaches_password = ATTACHED_PASSWORD_PROGRAMS.into_iter().any(runs);
    let lowercase = line.to_ascii_lowercase();
    let mentions_password = lowercase.contains("password") || lowercase.contains("identified");
    // Only the first `-p` belongs to sshpass. A later one is the port of ssh.
    let mut password_option = PASSWORD_OPTIONS.into_iter().find(|(program, _)| runs(program));

    let mut output = String::with_capacity(line.len());
    let mut previous = "";
    for part in &parts {
        let range = argument_range(part);
        let word = &part[range.clone()];
        let follows_short_option =
            !word.is_empty() && password_option.take_if(|(_, name)| *name == previous).is_some();
        let follows_long_option = is_secret_option(previous) && !word.starts_with('-');
        let follows_sql_keyword = mentions_password
            && part.starts_with('\'')
            && SQL_KEYWORDS.iter().any(|keyword| previous.eq_ignore_ascii_case(keyword));
        let secret_start = if word.is_empty() {
            None
        } else if follows_short_option || follows_long_option || follows_sql_keyword {
            Some(0)
        } else if let Some((_, separator)) = user_separator
            && USER_OPTIONS.contains(&previous)
        {
            word.find(separator).map(|index| index + 1)
        } else if attaches_password && word.trim_start_matches('\'').starts_with("-p") {
            word.find('p').map(|index| index + 1).filter(|start| *start < word.len())
        } else {
            None
        };

        match secret_start {
            Some(start) => {
                let closing_quote = if word[..start].starts_with('\'') { "'" } else { "" };
                let before = &part[..range.start + start];
                output.extend([before, MASK, closing_quote, &part[range.end..]]);
            }
            None => output.push_str(part),
        }
        if !word.is_empty() {
            previous = word;
        }
    }
    output
}

/// Returns where the argument is in `part`. An item of a list, such as Python's `['mysql', '-px']`,
/// excludes its quotes and the list's punctuation.
fn argument_range(part: &str) -> Range<usize> {
    let word = part.trim_end();
    let item = word.trim_end_matches(|c| QUOTES.contains(&c) || ",])}".contains(c));
    let closing = &word[item.len()..];
    if !closing.starts_with(QUOTES) || !closing.contains([',', ']']) {
        return 0..word.len();
    }

    let mut after_brackets = item.match_indices('[').map(|(index, _)| &item[index + 1..]);
    let quoted = after_brackets.find(|rest| rest.starts_with(QUOTES)).unwrap_or(item);
    item.len() - quoted.trim_start_matches(QUOTES).len()..item.len()
}

/// Returns `true` for an option such as `--password`, whose value is the next word.
fn is_secret_option(word: &str) -> bool {
    let Some(name) = word.strip_prefix("--") else { return false };
    let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    is_name && !name.starts_with("no-") && names::is_secret(name)
}

/// Splits `line` after each space, and each comma between list items, that isn't inside a quoted word.
fn split_words(line: &str) -> Vec<&str> {
    let mut quote = None;
    let mut is_word_start = true;
    let mut follows_quote = false;
    let is_separator = move |c: char| {
        if quote == Some(c) {
            quote = None;
        } else if is_word_start && (c == '\'' || c == '"') {
            quote = Some(c);
        }
        is_word_start = quote.is_none() && (c.is_whitespace() || (c == ',' && follows_quote));
        follows_quote = c == '\'' || c == '"';
        is_word_start
    };
    line.split_inclusive(is_separator).collect()
}
