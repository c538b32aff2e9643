//! Looks up and parses `blackbox_exporter` modules by name.

use super::module::{self, Module};
use crate::draft::Draft;
use crate::imported::Imported;
use crate::loose;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Unsupported options that are safe to drop. Any other unsupported option causes the monitor to be
/// imported as paused.
const HARMLESS: [&str; 5] =
    ["body_size_limit", "labels", "no_proxy", "proxy_from_environment", "source_ip_address"];

/// The exporter's module definitions. Modules are parsed individually, so that an invalid module
/// doesn't affect the others.
#[derive(Default)]
pub(super) struct Modules {
    pub(super) entries: BTreeMap<String, Value>,
    /// Whether the exporter's full configuration file was provided. Helm values only extend the
    /// default configuration.
    pub(super) is_complete: bool,
    /// Cache of parsed modules, each with a flag that is set if an essential option could not be
    /// converted.
    read: BTreeMap<String, Option<(Module, bool)>>,
}

impl Modules {
    /// Creates a monitor for `target` using the module `name`. Modules are cached, so that
    /// unsupported options are only reported once.
    pub(super) fn convert(
        &mut self,
        name: &str,
        target: &str,
        imported: &mut Imported,
    ) -> Result<Draft, String> {
        if !self.read.contains_key(name) {
            let module = self.read_module(name, imported);
            self.read.insert(name.to_owned(), module);
        }

        let missing = || format!("the whole monitor: the module `{name}` is missing or unreadable");
        let (module, is_partial) =
            self.read.get(name).and_then(Option::as_ref).ok_or_else(missing)?;
        let mut draft = module.convert(target)?;
        draft.set_periods(None, module.timeout.clone());
        if *is_partial {
            draft.pause(&format!("an option of the module `{name}`"));
        }
        Ok(draft)
    }

    fn read_module(&self, name: &str, imported: &mut Imported) -> Option<(Module, bool)> {
        let whose = format!("module {name}");
        let entry = self.entries.get(name).cloned().or_else(|| {
            if self.is_complete {
                return None;
            }
            let definition = default(name)?;
            imported.leave_out(&whose, "its definition: the exporter's default is used");
            Some(definition)
        })?;

        // Keep only the selected prober's section, because the exporter ignores the others.
        let prober = loose::plain::<String>(&entry["prober"]).unwrap_or_default().to_lowercase();
        let mut own = json!({ "prober": prober, "timeout": entry["timeout"] });
        own[&prober] = entry[&prober].clone();

        let known = imported.left_out.len();
        let module = imported.read(&whose, &own, module::is_neutral)?;
        let is_harmless =
            |what: &str| HARMLESS.iter().any(|key| what.ends_with(&format!(".{key}`")));
        Some((module, imported.left_out[known..].iter().any(|(_, what)| !is_harmless(what))))
    }
}

/// Returns one of the basic modules from the exporter's default configuration file.
fn default(name: &str) -> Option<Value> {
    match name {
        "http_2xx" => Some(json!({ "prober": "http" })),
        "http_post_2xx" => Some(json!({ "prober": "http", "http": { "method": "POST" } })),
        "tcp_connect" => Some(json!({ "prober": "tcp" })),
        "icmp" => Some(json!({ "prober": "icmp" })),
        _ => None,
    }
}
