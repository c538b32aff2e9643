//! Tests the packaged `agent.toml`, which lists every key, commented out, with its default value.

use hyperverge_agent::config::Config;
use hyperverge_protocol::settings::layered;
use serde_json::Value;

const SHIPPED: &str = include_str!("../../../packaging/config/agent.toml");
/// The configuration files released with formats 1 to 4. Existing installations use edited copies
/// of these.
const RELEASED: [&str; 4] = [
    include_str!("../../../testing/scenarios/released/agent.toml"),
    include_str!("../../../testing/scenarios/released/format-2/agent.toml"),
    include_str!("../../../testing/scenarios/released/format-3/agent.toml"),
    include_str!("../../../testing/scenarios/released/format-4/agent.toml"),
];

/// Uncomments every `#key = value` line. Prose comments are left alone, because they have a space
/// after the `#`.
fn with_every_key_set(file: &str) -> String {
    file.lines().map(|line| uncommented(line).unwrap_or(line)).collect::<Vec<_>>().join("\n")
}

fn uncommented(line: &str) -> Option<&str> {
    line.strip_prefix('#').filter(|rest| rest.starts_with(|c: char| c.is_ascii_lowercase()))
}

#[test]
fn as_shipped_it_changes_nothing() {
    assert_eq!(layered::<Config>(Some(SHIPPED), &[]), Ok(Config::default()));
}

#[test]
fn each_commented_key_is_known_and_shows_its_default() {
    assert_eq!(layered::<Config>(Some(&with_every_key_set(SHIPPED)), &[]), Ok(Config::default()));
}

#[test]
fn each_released_key_is_known_and_has_the_same_default() {
    for file in RELEASED {
        assert_eq!(layered::<Config>(Some(&with_every_key_set(file)), &[]), Ok(Config::default()));
    }
}

#[test]
fn no_key_is_missing() {
    let Ok(Value::Object(sections)) = serde_json::to_value(Config::default()) else {
        panic!("configuration is a table of sections");
    };
    let text = with_every_key_set(SHIPPED);
    for (name, value) in &sections {
        let Some(keys) = value.as_object() else {
            assert!(text.contains(&format!("\n{name} = ")), "no `{name}`");
            continue;
        };
        let from = text.find(&format!("\n[{name}]\n")).unwrap_or_else(|| panic!("no [{name}]"));
        let part = text[from + 2..].split("\n[").next().unwrap_or_default();
        for key in keys.keys() {
            assert!(part.contains(&format!("\n{key} = ")), "no `{key}` in [{name}]");
        }
    }
}
