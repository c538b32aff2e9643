//! The modules of the exporter, by name.

use super::module::{self, Module};
use crate::draft::Draft;
use crate::imported::Imported;
use crate::loose;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Options that a monitor can do without. Any other one that is not converted pauses it.
const HARMLESS: [&str; 5] =
    ["body_size_limit", "labels", "no_proxy", "proxy_from_environment", "source_ip_address"];

/// Modules are read one by one, so that a bad one does not stop the others.
#[derive(Default)]
pub(super) struct Modules {
    pub(super) entries: BTreeMap<String, Value>,
    /// Whether the exporter's own file is there. Helm values only add to a default.
    pub(super) is_complete: bool,
    /// Each module that was asked for, and whether it lacks an option that it needs.
    read: BTreeMap<String, Option<(Module, bool)>>,
}

impl Modules {
    /// A module is read once, so its keys are reported once.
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
            let default = default(name).filter(|_| !self.is_complete)?;
            imported.leave_out(&whose, "its definition: the exporter's default is used");
            Some(default)
        })?;
        // The exporter ignores the sections of other probers.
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

/// The simple modules of the file that comes with the exporter.
fn default(name: &str) -> Option<Value> {
    match name {
        "http_2xx" => Some(json!({ "prober": "http" })),
        "http_post_2xx" => Some(json!({ "prober": "http", "http": { "method": "POST" } })),
        "tcp_connect" => Some(json!({ "prober": "tcp" })),
        "icmp" => Some(json!({ "prober": "icmp" })),
        _ => None,
    }
}
