//! Tests for the packaged `control-plane.toml`, which lists every setting, commented out, with its
//! default value.

use hyperverge_control_base::settings::Settings;
use hyperverge_protocol::settings::layered;
use serde_json::Value;

const SHIPPED: &str = include_str!("../../../packaging/config/control-plane.toml");
/// The configuration files released for formats 1 to 4, which installations still use with local
/// changes.
const RELEASED: [&str; 4] = [
    include_str!("../../../testing/scenarios/released/control-plane.toml"),
    include_str!("../../../testing/scenarios/released/format-2/control-plane.toml"),
    include_str!("../../../testing/scenarios/released/format-3/control-plane.toml"),
    include_str!("../../../testing/scenarios/released/format-4/control-plane.toml"),
];

/// Uncomments every `#key = value` line. Prose comments are unaffected, because they have a space
/// after the `#`.
fn with_every_key_set(file: &str) -> String {
    file.lines().map(|line| uncommented(line).unwrap_or(line)).collect::<Vec<_>>().join("\n")
}

fn uncommented(line: &str) -> Option<&str> {
    line.strip_prefix('#').filter(|rest| rest.starts_with(|c: char| c.is_ascii_lowercase()))
}

#[test]
fn as_shipped_it_changes_nothing() {
    assert_eq!(layered::<Settings>(Some(SHIPPED), &[]), Ok(Settings::default()));
}

#[test]
fn each_commented_key_is_known_and_shows_its_default() {
    assert_eq!(
        layered::<Settings>(Some(&with_every_key_set(SHIPPED)), &[]),
        Ok(Settings::default())
    );
}

#[test]
fn each_released_key_is_known_and_has_the_same_default() {
    let mut released =
        RELEASED.map(|file| layered::<Settings>(Some(&with_every_key_set(file)), &[]).unwrap());
    // The default retention is longer than in format 1, where results took 60 times more space.
    assert_eq!(released[0].retention.results_days, 30);
    released[0].retention = Settings::default().retention;
    for settings in released {
        assert_eq!(settings, Settings::default());
    }
}

#[test]
fn no_key_is_missing() {
    let Ok(Value::Object(sections)) = serde_json::to_value(Settings::default()) else {
        panic!("settings are a table of sections");
    };
    let text = with_every_key_set(SHIPPED);
    for (section, keys) in &sections {
        let from =
            text.find(&format!("\n[{section}]\n")).unwrap_or_else(|| panic!("no [{section}]"));
        let part = text[from + 2..].split("\n[").next().unwrap_or_default();
        for key in keys.as_object().into_iter().flat_map(|keys| keys.keys()) {
            assert!(part.contains(&format!("\n{key} = ")), "no `{key}` in [{section}]");
        }
    }
}
