//! Tests for the packaged `control-plane.toml`, which lists every setting, commented out, with its
//! default value.

use hyperverge_control_base::settings::Settings;
use hyperverge_protocol::settings::layered;
use serde_json::Value;

const PACKAGED_CONFIG: &str = include_str!("../../../packaging/config/control-plane.toml");
/// The file shipped with the latest release. Existing installations use edited copies of it.
const RELEASED_CONFIG: &str =
    include_str!("../../../testing/scenarios/released/names/control-plane.toml");

/// Uncomments every `#key = value` line. Prose comments are unaffected, because they have a space
/// after the `#`.
fn uncomment_all_settings(file: &str) -> String {
    file.lines().map(|line| uncomment_setting(line).unwrap_or(line)).collect::<Vec<_>>().join("\n")
}

fn uncomment_setting(line: &str) -> Option<&str> {
    line.strip_prefix('#').filter(|rest| rest.starts_with(|c: char| c.is_ascii_lowercase()))
}

#[test]
fn packaged_config_equals_defaults() {
    assert_eq!(layered::<Settings>(Some(PACKAGED_CONFIG), &[]), Ok(Settings::default()));
}

#[test]
fn commented_settings_match_defaults() {
    assert_eq!(
        layered::<Settings>(Some(&uncomment_all_settings(PACKAGED_CONFIG)), &[]),
        Ok(Settings::default())
    );
}

#[test]
fn released_settings_keep_their_defaults() {
    assert_eq!(
        layered::<Settings>(Some(&uncomment_all_settings(RELEASED_CONFIG)), &[]),
        Ok(Settings::default())
    );
}

#[test]
fn packaged_config_lists_every_setting() {
    let Ok(Value::Object(sections)) = serde_json::to_value(Settings::default()) else {
        panic!("settings are a table of sections");
    };
    let text = uncomment_all_settings(PACKAGED_CONFIG);
    for (section, keys) in &sections {
        let section_start =
            text.find(&format!("\n[{section}]\n")).unwrap_or_else(|| panic!("no [{section}]"));
        let section_text = text[section_start + 2..].split("\n[").next().unwrap_or_default();
        for key in keys.as_object().into_iter().flat_map(|keys| keys.keys()) {
            assert!(section_text.contains(&format!("\n{key} = ")), "no `{key}` in [{section}]");
        }
    }
}
