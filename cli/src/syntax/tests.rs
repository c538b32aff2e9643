//! Tests alternative spellings of commands, and the examples in the help text.

use super::*;
use crate::command::Arguments;

/// Splits a command line like a shell, stopping at a redirection, pipe or comment.
fn split(line: &str) -> Vec<OsString> {
    let mut words = vec![String::new()];
    let mut quote = None;
    for c in line.chars() {
        match (quote, c) {
            (None, '<' | '>' | '|' | '#') => break,
            (None, ' ') => words.push(String::new()),
            (None, '\'' | '"') => quote = Some(c),
            (Some(open), _) if open == c => quote = None,
            _ => words.last_mut().unwrap().push(c),
        }
    }
    words.into_iter().filter(|word| !word.is_empty()).map(OsString::from).collect()
}

fn parse_line(line: &str) -> Result<ArgMatches, clap::Error> {
    parse(Arguments::definition(), split(&format!("hyperverge {line}"))).map(|(matches, _)| matches)
}

#[test]
fn alternative_spellings_match_the_canonical_command() {
    for (typed, canonical) in [
        ("get monitors -l team=x", "monitors list -l team=x"),
        ("get monitor -o json shop", "monitors show -o json shop"),
        ("describe monitor/shop", "monitors show shop"),
        ("--ca-file ca.pem get slo", "--ca-file ca.pem slos list"),
        ("get deliveries", "deliveries list"),
        ("monitor ls", "monitors list"),
        ("monitors --status down", "monitors list --state down"),
        ("delete channel ops", "channels delete ops"),
        ("rename monitor a b", "monitors edit a --name b"),
        ("pause shop", "monitors pause shop"),
        ("monitors logs shop --tail 5", "monitors results shop --limit 5"),
        ("--context a --ca-file=b get slo", "--context a --ca-file=b slos list"),
        ("certs --days 7", "monitors expiring --type certificate --within 7"),
        ("monitors list --expiring", "monitors expiring --within"),
        ("rollout undo shop --to-revision 2", "monitors revert shop --to 2"),
        ("config use-context a", "context use a"),
        ("secret set key", "secrets rotate key"),
        ("secret set key --host a", "secrets edit key --host a"),
        ("report alerts --since 7d", "monitors top --since 7d"),
        ("import missing.json", "import urls missing.json"),
        ("ack shop", "incidents ack shop"),
        ("invite ann@example.com", "users create ann@example.com"),
        ("people remove ann@example.com", "users delete ann@example.com"),
        ("objectives list", "slos list"),
        ("auth status", "whoami"),
        ("agent enroll eu", "regions enrol eu"),
        ("regions enroll eu", "regions enrol eu"),
        ("silence shop --for 1h", "silences create shop --for 1h"),
        ("silence list", "silences list"),
        ("heartbeats create backup", "monitors create --type heartbeat backup"),
    ] {
        assert_eq!(parse_line(typed).unwrap(), parse_line(canonical).unwrap(), "{typed}");
    }
}

#[test]
fn released_commands_are_not_reinterpreted() {
    for line in [
        "test monitors",
        "status-pages update a b --state over",
        "monitors show",
        "channels --ca-file a test b",
    ] {
        let words = split(&format!("hyperverge {line}"));
        assert_eq!(rewrite::to_canonical(&Arguments::definition(), words.clone()), words);
    }
}

#[test]
fn mistyped_noun_does_not_delete_a_monitor() {
    assert!(parse_line("delete chanel shop").is_err());
    assert!(parse_line("rm shop").is_err());
}

#[test]
fn usage_errors_show_examples() {
    for (line, example) in [
        ("channel add --bogus", "hyperverge channels create ops --type slack"),
        ("monitors frobnicate", "hyperverge monitors pause shop"),
        ("frobnicate", "hyperverge monitors list"),
    ] {
        let error = parse_line(line).unwrap_err().to_string();
        assert!(error.contains(example), "{error}");
    }
}

#[test]
fn every_command_has_examples_that_parse() {
    let root = Arguments::definition();
    let mut pending = vec![&root];
    while let Some(command) = pending.pop() {
        let lines = examples::list(command);
        assert!(!lines.is_empty(), "{} has no examples", command.get_name());
        for line in lines {
            parse(root.clone(), split(&line)).unwrap_or_else(|error| panic!("{line}: {error}"));
        }
        pending.extend(command.get_subcommands().filter(|command| !command.is_hide_set()));
    }
}

#[test]
fn similar_flags_are_only_suggested_for_typos() {
    let error = |line| parse_line(line).unwrap_err().to_string();
    assert!(error("monitors edit a --intreval 5s").contains("exists: '--interval'"));
    for line in ["monitors show a --tail", "monitors create a --add-channel b", "pause a --zzz"] {
        let error = error(line);
        assert!(error.contains("available flags: --"), "{error}");
        assert!(error.contains("Usage: hyperverge monitors "), "{error}");
        assert!(!error.contains("similar") && !error.contains("as a value"), "{error}");
    }
}

#[test]
fn byte_order_mark_is_not_part_of_an_argument() {
    let command = "monitors create shop https://shop.example --keyword-absent";
    let parse_keyword = |keyword| parse_line(&format!("{command} {keyword}")).unwrap();
    assert_eq!(parse_keyword("\u{feff}error"), parse_keyword("error"));
}
