//! Selects the monitors to test, and splits them into requests.

use super::candidates::{self, Candidate};
use crate::client::Client;
use crate::code::read;
use crate::monitors::LabelFilter;
use anyhow::Result;
use hyperverge_api_types::{NewNamedSecret, NewTest, MAX_TESTED_MONITORS, TestedMonitor};
use hyperverge_control_core::secrets::named;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// Maximum total size of the monitors in one request, leaving headroom below the control plane's 1
/// MB limit.
const REQUEST_BYTES: usize = 900_000;

#[derive(Debug, clap::Args)]
#[group(id = "selection", required = true, multiple = true)]
pub(super) struct Options {
    /// Names of the monitors to test.
    #[arg(value_name = "MONITOR")]
    names: Vec<String>,
    /// Also test monitors with this label, such as service=shop. If repeated, all labels must
    /// match.
    #[arg(long, value_name = "NAME=VALUE")]
    label: Vec<String>,
    /// Read the monitors from this file or directory instead of the control plane. Use `-` for
    /// standard input.
    #[arg(short, long, value_name = "PATH")]
    file: Vec<PathBuf>,
}

/// The monitors to test, which are the same in every round.
#[derive(Debug, Default)]
pub(super) struct Selection {
    pub(super) requests: Vec<NewTest>,
    pub(super) count: usize,
    /// Maps each monitor's name to its `file:line`.
    places: BTreeMap<String, String>,
}

impl Selection {
    pub(super) async fn of(
        client: &Client,
        options: &Options,
        base_url: Option<&str>,
    ) -> Result<Self> {
        let labels = LabelFilter::parse(&options.label)?;
        let Options { names, file, .. } = options;
        let mut selection = if file.is_empty() {
            let filter = if names.is_empty() { &labels } else { &LabelFilter::default() };
            let chosen =
                candidates::choose(candidates::stored(client, filter).await?, names, &labels)?;
            Self::stored(chosen.into_iter().map(|one| one.name).collect())
        } else {
            let (monitors, secrets) = candidates::among(read::all(file)?)?;
            Self::written(candidates::choose(monitors, names, &labels)?, &secrets)
        };

        for request in &mut selection.requests {
            request.base_url = base_url.map(str::to_owned);
        }
        Ok(selection)
    }

    fn stored(names: Vec<String>) -> Self {
        let request = |names: &[String]| NewTest { monitors: names.to_vec(), ..NewTest::default() };
        let requests = names.chunks(MAX_TESTED_MONITORS).map(request).collect();
        Self { requests, count: names.len(), places: BTreeMap::new() }
    }

    /// Splits monitor specs into requests, each of which includes only the `secrets` that its
    /// monitors reference.
    pub(super) fn written(monitors: Vec<Candidate>, secrets: &[NewNamedSecret]) -> Self {
        let mut selection = Self { count: monitors.len(), ..Self::default() };
        let mut bytes = 0;
        for Candidate { name, place, spec } in monitors {
            selection.places.insert(name, place);
            let size = spec.to_string().len();
            bytes += size;
            match selection.requests.last_mut() {
                Some(last) if last.specs.len() < MAX_TESTED_MONITORS && bytes <= REQUEST_BYTES => {
                    last.specs.push(spec);
                }
                _ => {
                    bytes = size;
                    selection.requests.push(NewTest { specs: vec![spec], ..NewTest::default() });
                }
            }
        }

        for request in &mut selection.requests {
            let texts: Vec<String> = request.specs.iter().map(ToString::to_string).collect();
            let used: BTreeSet<String> = texts.iter().flat_map(|text| named::referenced_names(text)).collect();
            let is_used =
                |secret: &&NewNamedSecret| used.contains(&secret.name.trim().to_ascii_lowercase());
            request.secrets = secrets.iter().filter(is_used).cloned().collect();
        }
        selection
    }

    /// Prefixes a monitor's errors with its file and line.
    pub(super) fn locate(&self, item: &mut TestedMonitor) {
        let Some(place) = self.places.get(&item.name) else { return };
        for error in &mut item.errors {
            let field = if error.field == "kind" { "type" } else { &error.field };
            error.field = format!("{place}: {field}").trim_end().to_owned();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn large_selection_is_split_by_count_and_size() {
        let sizes = |selection: Selection| -> Vec<_> {
            selection.requests.iter().map(|one| one.monitors.len() + one.specs.len()).collect()
        };
        let written = |count, bytes| {
            let spec = json!({ "http": { "body": "x".repeat(bytes) } });
            let monitor =
                |_| Candidate { name: String::new(), place: String::new(), spec: spec.clone() };
            Selection::written((0..count).map(monitor).collect(), &[])
        };
        assert_eq!(sizes(Selection::stored(vec![String::new(); 2_001])), [1_000, 1_000, 1]);
        assert_eq!(sizes(written(1_001, 1)), [1_000, 1]);
        assert_eq!(sizes(written(5, 400_000)), [2, 2, 1]);
    }
}
