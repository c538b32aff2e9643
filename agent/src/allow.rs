//! The `allow` command, which adds networks to `egress.allow` while preserving the rest of the
//! configuration file.

use crate::config::Egress;
use anyhow::{Context, ensure};
use hyperverge_protocol::settings::{AGENT_ENV_PREFIX, ENV_PREFIX, ONE_HOST_ENV_VAR};
use serde::Deserialize;
use std::path::Path;
use toml::Spanned;

#[derive(Deserialize)]
struct ConfigFile {
    egress: Option<EgressSection>,
}

#[derive(Deserialize)]
struct EgressSection {
    allow: Option<Spanned<Vec<String>>>,
}

/// Adds networks to the configuration file at `path`. Each argument may be a comma-separated list.
pub fn allow(path: &Path, arguments: &[String]) -> anyhow::Result<()> {
    let networks = arguments.iter().flat_map(|argument| argument.split(',')).map(str::trim);
    let new_networks: Vec<String> =
        networks.filter(|network| !network.is_empty()).map(str::to_owned).collect();
    ensure!(!new_networks.is_empty(), "specify an IP address or CIDR range, such as 10.0.0.0/8");
    Egress { allow: new_networks.clone(), ..Egress::default() }.policy()?;

    let prefix = std::env::var_os(ONE_HOST_ENV_VAR).map_or(ENV_PREFIX, |_| AGENT_ENV_PREFIX);
    let display_path = path.display();
    let error_context = || {
        format!(
            "cannot edit {display_path} (try running as root, or in a container, set \
             {prefix}EGRESS__ALLOW)"
        )
    };
    let text = hyperverge_platform::config_file::read(path).with_context(error_context)?;
    let updated_text =
        new_networks.iter().try_fold(text, |text, network| add_network(text, network));
    let updated_text = updated_text
        .with_context(|| format!("edit `[egress] allow` in {display_path} manually"))?;
    // Write in place to preserve the file's owner and permissions.
    std::fs::write(path, updated_text).with_context(error_context)
}

fn parse_allow_list(text: &str) -> anyhow::Result<Option<Spanned<Vec<String>>>> {
    // Use only the short error message, because the full error quotes the line, which may contain a
    // password.
    let file: ConfigFile =
        toml::from_str(text).map_err(|error| anyhow::anyhow!("{}", error.message()))?;
    Ok(file.egress.and_then(|section| section.allow))
}

fn add_network(mut text: String, network: &str) -> anyhow::Result<String> {
    let contains_network =
        |list: &Spanned<Vec<String>>| list.get_ref().iter().any(|entry| entry.trim() == network);
    let entry = format!("\"{network}\"");
    let line = format!("allow = [\"{network}\"]");
    match parse_allow_list(&text)? {
        Some(list) if contains_network(&list) => {}
        Some(list) if list.get_ref().is_empty() => text.insert_str(list.span().start + 1, &entry),
        Some(list) => text.insert_str(list.span().start + 1, &format!("{entry}, ")),
        None if text.contains("\n#allow = []") => text = text.replacen("#allow = []", &line, 1),
        None if text.contains("[egress]\n") => {
            text = text.replacen("[egress]\n", &format!("[egress]\n{line}\n"), 1);
        }
        None => text.push_str(&format!("\n[egress]\n{line}\n")),
    }

    ensure!(
        parse_allow_list(&text)?.as_ref().is_some_and(contains_network),
        "the file cannot be updated automatically"
    );
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run_allow(text: &str, arguments: &[&str]) -> (anyhow::Result<()>, String) {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        let arguments: Vec<String> = arguments.iter().map(ToString::to_string).collect();
        (allow(file.path(), &arguments), std::fs::read_to_string(&file).unwrap())
    }

    #[test]
    fn allow_command_preserves_other_config_lines() {
        let default_config = include_str!("../../packaging/config/agent.toml");
        let allow_line = r#"allow = ["fd00::/8", "10.0.0.0/8"]"#;
        for (original_text, expected) in [
            (default_config, default_config.replace("#allow = []", allow_line)),
            ("", format!("\n[egress]\n{allow_line}\n")),
            ("[egress]\ntrace = false\n", format!("[egress]\n{allow_line}\ntrace = false\n")),
            ("egress.allow = [] # none\n", format!("egress.{allow_line} # none\n")),
        ] {
            let (result, text) = run_allow(original_text, &["10.0.0.0/8, fd00::/8", "10.0.0.0/8"]);
            result.unwrap();
            assert_eq!(text, expected);
        }
    }

    #[test]
    fn allow_command_leaves_config_unchanged_on_invalid_input() {
        assert!(run_allow("", &[""]).0.is_err());
        for (original_text, network) in [("", "db.internal"), ("", "\"]"), ("not TOML", "10.0.0.1")]
        {
            let (result, text) = run_allow(original_text, &["10.0.0.2", network]);
            assert!(result.is_err(), "{network}");
            assert_eq!(text, original_text);
        }
    }
}
