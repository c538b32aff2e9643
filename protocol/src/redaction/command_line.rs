//! Redacts the passwords in a command line, such as one that `set -x` prints.

use super::MASK;
use super::fields::names;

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

/// Redacts the arguments that contain a password. Other text is unchanged.
pub(super) fn redact_command_line(line: &str) -> String {
    let parts = split_words(line);
    let runs = |program: &str| {
        parts
            .iter()
            .any(|part| part.rsplit('/').next().is_some_and(|name| name.starts_with(program)))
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
        let word = part.trim_end();
        let follows_short_option =
            !word.is_empty() && password_option.take_if(|(_, name)| *name == previous).is_some();
        let follows_long_option = is_secret_option(previous) && !word.starts_with('-');
        let follows_sql_keyword = mentions_password
            && word.starts_with('\'')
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
                output.extend([&word[..start], MASK, closing_quote, &part[word.len()..]]);
            }
            None => output.push_str(part),
        }
        if !word.is_empty() {
            previous = word;
        }
    }
    output
}

/// Returns `true` for an option such as `--password`, whose value is the next word.
fn is_secret_option(word: &str) -> bool {
    let Some(name) = word.strip_prefix("--") else { return false };
    let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    is_name && !name.starts_with("no-") && names::is_secret(name)
}

/// Splits `line` after each space that isn't inside a quoted word.
fn split_words(line: &str) -> Vec<&str> {
    let mut quote = None;
    let mut is_word_start = true;
    let is_separator = move |c: char| {
        if quote == Some(c) {
            quote = None;
        } else if is_word_start && (c == '\'' || c == '"') {
            quote = Some(c);
        }
        is_word_start = quote.is_none() && c.is_whitespace();
        is_word_start
    };
    line.split_inclusive(is_separator).collect()
}
