//! Tests for the packaged `control-plane.toml`, which lists every setting, commented out, with its
//! default value.

use hyperverge_control_base::settings::Settings;
use hyperverge_protocol::settings::layered;
use serde_json::Value;

const PACKAGED_CONFIG: &str = include_str!("../../../packaging/config/control-plane.toml");
/// The configuration files shipped with earlier releases (format versions 1 to 5), which
/// installations still use with local changes.
const RELEASED_CONFIGS: [&str; 5] = [
    include_str!("../../../testing/scenarios/released/control-plane.toml"),
    include_str!("../../../testing/scenarios/released/format-2/control-plane.toml"),
    include_str!("../../../testing/scenarios/released/format-3/control-plane.toml"),
    include_str!("../../../testing/scenarios/released/format-4/control-plane.toml"),
    include_str!("../../../testing/scenarios/released/format-5/control-plane.toml"),
];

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
fn released_configs_match_current_defaults() {
    let mut released_settings = RELEASED_CONFIGS
        .map(|file| layered::<Settings>(Some(&uncomment_all_settings(file)), &[]).unwrap());
    // The oldest release had a shorter default retention, because its results took 60 times more
    // space.
    assert_eq!(released_settings[0].retention.results_days, 30);
    released_settings[0].retention = Settings::default().retention;
    for settings in released_settings {
        assert_eq!(settings, Settings::default());
    }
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
