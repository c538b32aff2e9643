//! Redacts the secrets in a job's log.

use super::command_line::redact_command_line;
use super::fields::span::replace_spans;
use super::fields::{keys, request};
use super::response::redact_private_keys;
use super::row::redactor_for_sample;
use super::{MASK, redact_response};

/// The prefixes of HyperVerge's tokens and those of GitHub, GitLab, npm, Slack, Stripe and OpenAI.
const TOKEN_PREFIXES: [&str; 14] = [
    "hv_",
    "hvl_",
    "hvr1_",
    "hvt1_",
    "ghp_",
    "gho_",
    "ghs_",
    "github_pat_",
    "glpat-",
    "npm_",
    "xoxb-",
    "xoxp-",
    "sk_",
    "sk-",
];

/// Redacts `log` like a response. Scripts also print their commands and requests, so passwords in
/// arguments, well-known tokens and the keys in URLs are redacted too.
pub fn redact_log(log: &str) -> String {
    let log = &redact_private_keys(log);
    let log = match redactor_for_sample(log.as_bytes()) {
        Some(redactor) => redact_response(&redactor.redact(log, &[log.len()])),
        None => redact_response(log),
    };

    let log: String = log.split_inclusive('\n').map(redact_command_line).collect();
    let log = redact_tokens(&log);

    let is_delimiter = |c: char| c.is_whitespace() || "\"'`<>(),".contains(c);
    let mut output = String::with_capacity(log.len());
    for part in log.split_inclusive(is_delimiter) {
        // Go's MySQL driver takes `user:password@tcp(host)/database`.
        if let Some((user, _)) = part.strip_suffix("@tcp(").and_then(|text| text.split_once(':')) {
            output.extend([user, ":", MASK, "@tcp("]);
            continue;
        }

        let word = part.trim_end_matches(is_delimiter);
        let spans = if word.contains('/') {
            request::url_spans(word, keys::is_path_key)
        } else {
            Vec::new()
        };
        output.push_str(&replace_spans(part, &spans, |_| MASK.to_owned()));
    }
    output
}

fn redact_tokens(log: &str) -> String {
    let is_delimiter = |c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c);
    let mut output = String::with_capacity(log.len());
    for part in log.split_inclusive(is_delimiter) {
        let word = part.trim_end_matches(is_delimiter);
        if TOKEN_PREFIXES.iter().any(|prefix| word.starts_with(prefix)) && keys::is_key(word) {
            output.extend([MASK, &part[word.len()..]]);
        } else {
            output.push_str(part);
        }
    }
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked_and_errors_stay_readable() {
        for template in [
            "+ export PGPASSWORD=@\npg_dump: connection refused",
            "[10:40:01] cannot connect to postgres://backup:@\u{1}db.test/shop",
            "> Authorization: @\n@ was rejected",
            "level=error token=@ msg=\"upload failed: disk full\"",
            "level=error token=@ password=@ attempt=3",
            "PGPASSWORD=@ pg_dump -h db1 app: connection refused",
            "cannot open app:@\u{1}tcp(db:3306)/app",
            "+ curl 'https://a.test/v3/@/status?id=@&q=1'",
            r#"{"level":"error","token":"@","msg":"upload failed"}"#,
            "cat: /run/secrets/db_password: No such file or directory",
            "bash: line 3: DB_PASSWORD: unbound variable",
            "Enter password: mysqldump: Got error: 1045: Access denied (using password: YES)",
            "FATAL: password authentication failed for user \"backup\"",
        ] {
            let fill = |value| template.replace('@', value).replace('\u{1}', "@");
            assert_eq!(redact_log(&fill("k4Jq81LmZx7Pw2Rt9Vy5")), fill(MASK));
            assert_eq!(redact_log(&fill(MASK)), fill(MASK));
        }
    }

    #[test]
    fn private_keys_are_masked_even_if_cut() {
        let (begin, end) = ("-----BEGIN EC PRIVATE KEY-----", "-----END EC PRIVATE KEY-----");
        let body = "MHcCAQEEIL/k4Jq81LmZx7Pw2Rt9Vy5+a\nQgAEbQ/8Zx==";
        let certificate = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----";
        for (log, expected) in [
            (format!("+ cat a\n{begin}\n{body}\n{end}\ndenied"), "+ cat a\n***\ndenied"),
            (format!("{body}\n{end}\ndenied"), "***\ndenied"),
            (format!("+ head a\n{begin}\n{body}"), "+ head a\n***"),
            (certificate.to_owned(), certificate),
        ] {
            assert_eq!(redact_log(&log), expected);
        }
    }

    #[test]
    fn passwords_in_commands_and_known_tokens_are_masked() {
        for (template, secret) in [
            ("+ tool --password @ --verbose\nfailed", "'two words'"),
            ("+ curl -u admin:@ https://a.test/", "hunter2"),
            ("+ /usr/bin/mysqldump -u root -p@ shop", "hunter2"),
            ("+ docker login -u me -p @ reg.test", "hunter2"),
            ("ALTER USER app WITH PASSWORD @\n", "'hunter2';"),
            ("CREATE USER app IDENTIFIED BY @\n", "'hunter2';"),
            ("+ mysqldump -u root '-p@' shop", "hunter2!"),
            ("+ mongodump -u admin -p @ --db shop", "hunter2"),
            ("+ smbclient -U bob%@ -c ls", "hunter2"),
            ("+ sqlplus scott/@\n", "hunter2"),
            ("Command '['mysqldump', '-u', 'root', '-p@', 'app']' returned 2.", "hunter2"),
            ("args=['restic', '--password', '@']", "two words"),
            (r#"running ["restic","--password","@","backup"]"#, "hunter2"),
            ("+ export DB_PASSWORD=@\n", "two words"),
            ("sending cookie=@\n", "a=1; b=2"),
            ("sshpass -p @ ssh -p 22 host", "hunter2"),
            ("using @, which expired", "hv_k4Jq81LmZx7Pw2Rt9Vy5"),
            ("+ pg_dump --no-password shop -p 5432 && mkdir -p npm_modules_cache", ""),
        ] {
            let expected = template.replace('@', MASK);
            assert_eq!(redact_log(&template.replace('@', secret)), expected);
            assert_eq!(redact_log(&expected), expected);
        }
    }
}
