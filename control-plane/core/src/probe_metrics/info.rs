//! Info metrics that describe monitors and SLOs, for joining with other series in queries.

use super::escaped;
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
        let labels: Vec<_> =
            labels.iter().map(|(name, value)| format!("{name}=\"{}\"", escaped(value))).collect();
        self.text += &format!("{}{{{}}} {value}\n", self.name, labels.join(","));
    }

    /// Adds an info series with the value 1. User labels are prefixed and sanitised, so
    /// `cost-centre` becomes `label_cost_centre`.
    pub fn add_info(&mut self, own: &[(&str, &str)], labels: &BTreeMap<String, String>) {
        let mut converted = BTreeMap::new();
        for (name, value) in labels {
            let mut name =
                format!("label_{}", name.replace(|c: char| !c.is_ascii_alphanumeric(), "_"));
            // Make the name unique, because Prometheus rejects the whole scrape if a series has a
            // duplicate label.
            while converted.contains_key(&name) {
                name.push('_');
            }
            converted.insert(name, value.as_str());
        }

        let converted = converted.iter().map(|(name, value)| (name.as_str(), *value));
        self.add(&own.iter().copied().chain(converted).collect::<Vec<_>>(), 1.0);
    }
}
