//! Redacts the passwords in a command line, such as one that `set -x` prints.

use super::MASK;
use super::fields::names;

/// Short options that take a password, each with the start of its program's or subcommand's name.
const PASSWORD_OPTIONS: [(&str, &str); 3] =
    [("sshpass", "-p"), ("redis-cli", "-a"), ("login", "-p")];
/// Database clients that accept a password as `-pPASSWORD`.
const MYSQL_CLIENTS: [&str; 2] = ["mysql", "mariadb"];
/// The options of curl that take `user:password`.
const CURL_USER_OPTIONS: [&str; 4] = ["-u", "-U", "--user", "--proxy-user"];

/// Redacts the arguments that contain a password. Other text is unchanged.
pub(super) fn redact_command_line(line: &str) -> String {
    let parts = split_words(line);
    let runs = |program: &str| {
        parts
            .iter()
            .any(|part| part.rsplit('/').next().is_some_and(|name| name.starts_with(program)))
    };
    let is_curl = runs("curl");
    let is_mysql = MYSQL_CLIENTS.into_iter().any(runs);
    // Only the first `-p` belongs to sshpass. A later one is the port of ssh.
    let mut password_option = PASSWORD_OPTIONS.into_iter().find(|(program, _)| runs(program));

    let mut output = String::with_capacity(line.len());
    let mut previous = "";
    for part in &parts {
        let word = part.trim_end();
        let follows_short_option =
            !word.is_empty() && password_option.take_if(|(_, name)| *name == previous).is_some();
        let secret_start = if word.is_empty() {
            None
        } else if follows_short_option || (is_secret_option(previous) && !word.starts_with('-')) {
            Some(0)
        } else if previous.eq_ignore_ascii_case("password") && word.starts_with('\'') {
            // As in SQL's `ALTER USER app WITH PASSWORD 'secret'`.
            Some(0)
        } else if is_curl && CURL_USER_OPTIONS.contains(&previous) {
            word.find(':').map(|colon| colon + 1)
        } else {
            (is_mysql && word.starts_with("-p") && word != "-p").then_some("-p".len())
        };

        match secret_start {
            Some(start) => output.extend([&word[..start], MASK, &part[word.len()..]]),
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
