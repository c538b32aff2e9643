//! The `--label` option, which selects monitors by label.

use super::parse::{normalise_selector, split_labels};
use crate::client::{Client, Paginator};
use crate::session::with_query;
use anyhow::{Result, ensure};
use serde_json::Value;
use std::fmt;

/// Matches monitors that have all of the given labels. A label without a value matches any value.
#[derive(Debug, Default)]
pub(crate) struct LabelFilter(Vec<(String, Option<String>)>);

impl LabelFilter {
    /// Parses labels written as `team=payments`, `team:payments` or `team`.
    pub(crate) fn parse(arguments: &[String]) -> Result<Self> {
        let mut labels = Vec::new();
        let selectors =
            arguments.iter().map(|text| normalise_selector(text)).collect::<Result<Vec<_>, _>>()?;
        for text in selectors.iter().flat_map(|text| split_labels(text)) {
            let (name, value) = match text.split_once(['=', ':']) {
                Some((name, value)) => (name.trim(), Some(value.trim().to_owned())),
                None => (text.trim(), None),
            };
            ensure!(!name.is_empty(), "invalid value '{text}' for --label: expected NAME=VALUE");
            labels.push((name.to_owned(), value));
        }
        Ok(Self(labels))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn matches(&self, monitor: &Value) -> bool {
        self.0.iter().all(|(name, expected)| {
            let value = monitor["labels"][name].as_str();
            value.is_some() && (expected.is_none() || expected.as_deref() == value)
        })
    }

    /// Fetches the matching monitors as unmodified JSON.
    pub(crate) async fn fetch_matching(&self, client: &Client) -> Result<Vec<Value>> {
        self.fetch_from(client, &with_query("monitors", [self.query_parameter()])).await
    }

    pub(crate) fn query_parameter(&self) -> (&'static str, Option<String>) {
        // The API separates labels with commas, so for a value that contains a comma, query by name
        // and filter locally.
        let query_labels = self.0.iter().map(|(name, value)| match value {
            Some(value) if !value.is_empty() && !value.contains(',') => format!("{name}:{value}"),
            _ => name.clone(),
        });
        ("label", (!self.is_empty()).then(|| query_labels.collect::<Vec<_>>().join(",")))
    }

    /// Fetches the list at `path`, and keeps the items that match.
    pub(super) async fn fetch_from(&self, client: &Client, path: &str) -> Result<Vec<Value>> {
        let mut monitors = Paginator::new(client, path).fetch_all_json().await?;
        monitors.retain(|monitor| self.matches(monitor));
        Ok(monitors)
    }
}

impl fmt::Display for LabelFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let labels = self.0.iter().map(|(name, value)| match value {
            Some(value) => format!("{name}={value}"),
            None => name.clone(),
        });
        f.write_str(&labels.collect::<Vec<_>>().join(" and "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn filter_requires_all_labels() {
        let monitor = json!({ "labels": { "team": "a,b", "tier": "1" } });
        let matches = |labels: [&str; 2]| {
            LabelFilter::parse(&labels.map(str::to_owned)).unwrap().matches(&monitor)
        };
        assert!(matches(["team=a,b", "tier:1"]) && matches(["team", "tier = 1"]));
        assert!(!matches(["team=a", "tier"]) && !matches(["team", "rack"]));
        assert!(!matches(["team=", "tier"]), "an empty variable of a shell matches nothing");
    }
}
