//! A job of Prometheus: which module it asks about which targets.

use super::Modules;
use crate::import::draft::{Draft, Period};
use crate::import::imported::Imported;
use crate::import::loose;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

const ADDRESS: &str = "__address__";
const MODULE: &str = "__param_module";
const TARGET: &str = "__param_target";

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Job {
    pub(super) scrape_interval: Option<Period>,
    params: Params,
    static_configs: Vec<Targets>,
    relabel_configs: Vec<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Params {
    module: Vec<String>,
    target: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Targets {
    targets: Vec<String>,
    labels: BTreeMap<String, String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Relabelling {
    action: Option<String>,
    source_labels: Vec<String>,
    target_label: String,
    regex: Option<String>,
    replacement: Option<String>,
}

impl Job {
    /// Adds a monitor for each target.
    pub(super) fn add(&self, name: &str, modules: &mut Modules, imported: &mut Imported) {
        let read = |rule| loose::plain::<Relabelling>(rule).unwrap_or_default();
        let rules: Vec<_> = self.relabel_configs.iter().map(read).collect();
        let mut is_rewritten = false;
        for (at, rule) in rules.iter().enumerate().filter(|(_, rule)| !rule.is_usual()) {
            imported.leave_out(name, format!("the option `relabel_configs[{at}]`"));
            is_rewritten |= [MODULE, TARGET].contains(&rule.target_label.as_str());
        }
        for group in &self.static_configs {
            for address in &group.targets {
                let (wanted, target) = self.question(name, group, address, &rules);
                let short = target.trim_start_matches("https://").trim_start_matches("http://");
                let title = format!("{name} {short}");
                let Some(module) = modules.get(wanted, imported) else {
                    let why = match wanted {
                        "" => "`params.module` names no module".to_owned(),
                        _ => format!("the module `{wanted}` is missing or unreadable"),
                    };
                    imported.leave_out(&title, format!("the whole monitor: {why}"));
                    continue;
                };
                let draft = module.convert(target).map(|mut draft| {
                    draft.set_periods(self.scrape_interval.clone(), module.timeout.clone());
                    group.label(&mut draft);
                    if is_rewritten {
                        draft.pause("the target or module that `relabel_configs` gives it");
                    }
                    draft
                });
                imported.add(&title, draft);
            }
        }
    }

    /// The module and the target. A rule overrides a label, and a label overrides `params`.
    fn question<'a>(
        &'a self,
        job: &'a str,
        group: &'a Targets,
        address: &'a str,
        rules: &'a [Relabelling],
    ) -> (&'a str, &'a str) {
        let mut labels = BTreeMap::from([(ADDRESS, address), (TARGET, address), ("job", job)]);
        labels.extend(self.params.module.first().map(|module| (MODULE, module.as_str())));
        labels.extend(self.params.target.first().map(|target| (TARGET, target.as_str())));
        let own = group.labels.iter().filter(|(_, value)| !value.is_empty());
        labels.extend(own.map(|(name, value)| (name.as_str(), value.as_str())));
        for rule in rules {
            if let Some(value) = rule.copied().and_then(|source| labels.get(source).copied()) {
                labels.insert(&rule.target_label, value);
            }
        }
        let value = |name| labels.get(name).copied().unwrap_or_default().trim();
        (value(MODULE), value(TARGET))
    }
}

impl Targets {
    /// Labels that begin with `__` are options of Prometheus.
    fn label(&self, draft: &mut Draft) {
        for (name, value) in &self.labels {
            if !name.starts_with("__") {
                draft.spec.labels.insert(name.clone(), value.clone());
            } else if name != MODULE && name != TARGET {
                draft.leave_out(format!("the label `{name}`"));
            }
        }
    }
}

impl Relabelling {
    /// The label whose value it copies unchanged, if it does so.
    fn copied(&self) -> Option<&str> {
        let is_copy = self.action.as_ref().is_none_or(|it| it.eq_ignore_ascii_case("replace"))
            && self.regex.as_ref().is_none_or(|regex| regex == "(.*)")
            && self.replacement.as_ref().is_none_or(|text| text == "$1" || text == "${1}");
        match self.source_labels.as_slice() {
            [source] if is_copy => Some(source),
            _ => None,
        }
    }

    /// Whether it is one of the rules that send a target and a module to the exporter.
    fn is_usual(&self) -> bool {
        match self.target_label.as_str() {
            MODULE | TARGET => self.copied().is_some_and(|source| !source.starts_with("__meta_")),
            label => label == "instance" || label == ADDRESS,
        }
    }
}
