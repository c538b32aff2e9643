//! Info metrics that describe monitors and SLOs, for joining with other series in queries.

use super::escape_label_value;
use std::collections::BTreeMap;

/// A gauge in Prometheus' text format.
#[derive(Debug)]
pub struct Gauge {
    name: &'static str,
    pub text: String,
}

impl Gauge {
    pub fn new(name: &'static str, help: &str) -> Self {
        Self { name, text: format!("# HELP {name} {help}\n# TYPE {name} gauge\n") }
    }

    pub fn add(&mut self, labels: &[(&str, &str)], value: f64) {
        let labels: Vec<_> = labels
            .iter()
            .map(|(name, value)| format!("{name}=\"{}\"", escape_label_value(value)))
            .collect();
        self.text += &format!("{}{{{}}} {value}\n", self.name, labels.join(","));
    }

    /// Adds an info series with the value 1. User labels are prefixed and sanitised, so
    /// `cost-centre` becomes `label_cost_centre`.
    pub fn add_info(
        &mut self,
        fixed_labels: &[(&str, &str)],
        user_labels: &BTreeMap<String, String>,
    ) {
        let mut sanitised_labels = BTreeMap::new();
        for (name, value) in user_labels {
            let mut name =
                format!("label_{}", name.replace(|c: char| !c.is_ascii_alphanumeric(), "_"));
            // Make the name unique, because Prometheus rejects the whole scrape if a series has a
            // duplicate label.
            while sanitised_labels.contains_key(&name) {
                name.push('_');
            }
            sanitised_labels.insert(name, value.as_str());
        }

        let sanitised_labels = sanitised_labels.iter().map(|(name, value)| (name.as_str(), *value));
        self.add(&fixed_labels.iter().copied().chain(sanitised_labels).collect::<Vec<_>>(), 1.0);
    }
}
