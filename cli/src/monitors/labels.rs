//! The `--label` option, which selects monitors by label.

use crate::client::{Client, Pages};
use crate::session::in_query;
use anyhow::{Result, ensure};
use serde_json::Value;
use std::fmt;

/// Matches monitors that have all of the given labels. A label without a value matches any value.
#[derive(Debug, Default)]
pub(crate) struct LabelFilter(Vec<(String, Option<String>)>);

impl LabelFilter {
    /// Parses labels written as `team=payments`, `team:payments` or `team`.
    pub(crate) fn parse(texts: &[String]) -> Result<Self> {
        let mut labels = Vec::new();
        for text in texts {
            let (name, value) = match text.split_once(['=', ':']) {
                Some((name, value)) => (name.trim(), Some(value.trim().to_owned())),
                None => (text.trim(), None),
            };
            ensure!(!name.is_empty(), "--label {text}: write NAME=VALUE");
            labels.push((name.to_owned(), value));
        }
        Ok(Self(labels))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn matches(&self, monitor: &Value) -> bool {
        self.0.iter().all(|(name, wanted)| {
            let value = monitor["labels"][name].as_str();
            value.is_some() && (wanted.is_none() || wanted.as_deref() == value)
        })
    }

    /// Fetches the matching monitors as unmodified JSON.
    pub(crate) async fn monitors(&self, client: &Client) -> Result<Vec<Value>> {
        // The API separates labels with commas, so for a value that contains a comma, query by name
        // and filter locally.
        let searched = self.0.iter().map(|(name, value)| match value {
            Some(value) if !value.is_empty() && !value.contains(',') => format!("{name}:{value}"),
            _ => name.clone(),
        });
        let path = match self.is_empty() {
            true => "monitors".to_owned(),
            false => {
                format!("monitors?label={}", in_query(&searched.collect::<Vec<_>>().join(",")))
            }
        };

        let mut monitors = Pages::of(client, &path).raw().await?;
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
    fn monitor_must_have_every_label() {
        let monitor = json!({ "labels": { "team": "a,b", "tier": "1" } });
        let matches = |texts: [&str; 2]| {
            LabelFilter::parse(&texts.map(str::to_owned)).unwrap().matches(&monitor)
        };
        assert!(matches(["team=a,b", "tier:1"]) && matches(["team", "tier = 1"]));
        assert!(!matches(["team=a", "tier"]) && !matches(["team", "rack"]));
        assert!(!matches(["team=", "tier"]), "an empty variable of a shell matches nothing");
    }
}
