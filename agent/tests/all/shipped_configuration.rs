//! Tests the packaged `agent.toml`, which lists every key, commented out, with its default value.

use hyperverge_agent::config::Config;
use hyperverge_protocol::settings::layered;
use serde_json::Value;

const PACKAGED_CONFIG: &str = include_str!("../../../packaging/config/agent.toml");
/// The file shipped with the latest release. Existing installations use edited copies of it.
const RELEASED_CONFIG: &str = include_str!("../../../testing/scenarios/released/names/agent.toml");

/// Uncomments every `#key = value` line. Prose comments are left alone, because they have a space
/// after the `#`.
fn uncomment_all_keys(file: &str) -> String {
    file.lines().map(|line| uncomment_key(line).unwrap_or(line)).collect::<Vec<_>>().join("\n")
}

fn uncomment_key(line: &str) -> Option<&str> {
    line.strip_prefix('#').filter(|rest| rest.starts_with(|c: char| c.is_ascii_lowercase()))
}

#[test]
fn packaged_config_equals_defaults() {
    assert_eq!(layered::<Config>(Some(PACKAGED_CONFIG), &[]), Ok(Config::default()));
}

#[test]
fn commented_out_config_keys_are_valid_and_match_defaults() {
    assert_eq!(
        layered::<Config>(Some(&uncomment_all_keys(PACKAGED_CONFIG)), &[]),
        Ok(Config::default())
    );
}

#[test]
fn released_config_keys_keep_their_defaults() {
    assert_eq!(
        layered::<Config>(Some(&uncomment_all_keys(RELEASED_CONFIG)), &[]),
        Ok(Config::default())
    );
}

#[test]
fn packaged_config_lists_every_key() {
    let Ok(Value::Object(sections)) = serde_json::to_value(Config::default()) else {
        panic!("configuration is a table of sections");
    };
    let text = uncomment_all_keys(PACKAGED_CONFIG);
    for (name, value) in &sections {
        let Some(keys) = value.as_object() else {
            assert!(text.contains(&format!("\n{name} = ")), "no `{name}`");
            continue;
        };
        let section_start =
            text.find(&format!("\n[{name}]\n")).unwrap_or_else(|| panic!("no [{name}]"));
        let section = text[section_start + 2..].split("\n[").next().unwrap_or_default();
        for key in keys.keys() {
            assert!(section.contains(&format!("\n{key} = ")), "no `{key}` in [{name}]");
        }
    }
}
