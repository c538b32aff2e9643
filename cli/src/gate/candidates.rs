//! Finds the monitors to test, either on the control plane or in resource files.

use crate::client::{Client, Monitor};
use crate::code::kind::{Kind, rename_field};
use crate::code::read::Resource;
use crate::monitors::LabelFilter;
use crate::session::{not_found, typed};
use anyhow::{Result, anyhow, bail};
use hyperverge_api_types::NewNamedSecret;
use hyperverge_protocol::json::{Document, Draft};
use serde_json::Value;
use std::collections::BTreeSet;

/// A monitor that can be selected for a test run.
#[derive(Debug)]
pub(super) struct Candidate {
    pub(super) name: String,
    /// Where the monitor is defined, as `file:line`. Empty for a stored monitor.
    pub(super) place: String,
    /// The monitor's fields, in the API's format.
    pub(super) spec: Value,
}

pub(super) async fn stored(client: &Client, labels: &LabelFilter) -> Result<Vec<Candidate>> {
    let candidate = |spec: Value| {
        Ok(Candidate { name: typed::<Monitor>(&spec)?.spec.name, place: String::new(), spec })
    };
    labels.monitors(client).await?.into_iter().map(candidate).collect()
}

/// Extracts the monitors and secrets from `resources`.
pub(super) fn among(resources: Vec<Resource>) -> Result<(Vec<Candidate>, Vec<NewNamedSecret>)> {
    let (secrets, others): (Vec<_>, Vec<_>) =
        resources.into_iter().partition(|it| Kind::of(&it.fields) == Some(Kind::Secret));
    let secret = |Resource { place, mut fields }: Resource| {
        if let Some(fields) = fields.as_object_mut() {
            fields.retain(|name, _| ["name", "hosts", "value", "source"].contains(&name.as_str()));
        }
        let problems = || {
            anyhow!("{place}: a secret needs `name`, a list of `hosts`, and a `value` in quotes")
        };
        let draft =
            Document::parse(fields.to_string().as_bytes()).ok().and_then(|it| it.draft().ok());
        draft.and_then(|it: Draft<NewNamedSecret>| it.into_result(Vec::new()).ok()).ok_or_else(problems)
    };

    let monitors = others.into_iter().filter_map(|resource| monitor(resource).transpose());
    Ok((monitors.collect::<Result<_>>()?, secrets.into_iter().map(secret).collect::<Result<_>>()?))
}

/// Selects the monitors that match one of `names` or all of `labels`. If both are empty, all
/// monitors are selected.
pub(super) fn choose(
    mut all: Vec<Candidate>,
    names: &[String],
    labels: &LabelFilter,
) -> Result<Vec<Candidate>> {
    let keys = |one: &Candidate| {
        let id = one.spec["id"].as_str().map(str::to_owned);
        id.into_iter().chain([Kind::Monitor.stored_name(&one.name)])
    };

    let known: BTreeSet<_> = all.iter().flat_map(keys).collect();
    let wanted: BTreeSet<_> = names.iter().map(|name| Kind::Monitor.stored_name(name)).collect();
    if let Some(name) = wanted.difference(&known).next() {
        return Err(not_found(&format!("there is no monitor called {name}")).into());
    }
    if !labels.is_empty() && !all.iter().any(|one| labels.matches(&one.spec)) {
        return Err(not_found(&format!("no monitor has the labels {labels}")).into());
    }
    if all.is_empty() {
        return Err(not_found("the files have no monitor").into());
    }

    let uses_labels = names.is_empty() || !labels.is_empty();
    all.retain(|one| {
        (uses_labels && labels.matches(&one.spec)) || keys(one).any(|key| wanted.contains(&key))
    });
    Ok(all)
}

fn monitor(Resource { place, fields: mut spec, .. }: Resource) -> Result<Option<Candidate>> {
    match Kind::of(&spec) {
        Some(Kind::Monitor) => {}
        Some(_) => return Ok(None),
        // An unknown kind may be a misspelt `Monitor`, and the gate must not pass by skipping it.
        None => bail!("{place}: kind {}", Kind::rule()),
    }

    if let Some(fields) = spec.as_object_mut() {
        fields.retain(|field, _| field != "kind" && field != "renamed_from");
    }
    rename_field(&mut spec, "type", "kind");
    let labels = spec.get_mut("labels").and_then(Value::as_object_mut).into_iter().flatten();
    for (_, value) in labels.filter(|(_, value)| value.is_number() || value.is_boolean()) {
        *value = Value::String(value.to_string());
    }

    let name = spec.get("name").and_then(Value::as_str).unwrap_or_default().to_owned();
    Ok(Some(Candidate { name, place, spec }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const FILE: &str = "
- { kind: Channel, name: hook }
- { kind: monitor, name: db, type: tcp, renamed_from: old, labels: { tier: 1 } }
- { kind: Monitor, name: shop }
";

    fn chosen(text: &str, names: &[&str], labels: &[&str]) -> Result<Vec<Value>> {
        let owned = |texts: &[&str]| texts.iter().map(ToString::to_string).collect::<Vec<_>>();
        let folder = tempfile::tempdir()?;
        std::fs::write(folder.path().join("all.yaml"), text)?;
        let (all, _) = among(crate::code::read::all(&[folder.path().to_owned()])?)?;
        let found = choose(all, &owned(names), &LabelFilter::parse(&owned(labels))?)?;
        Ok(found.into_iter().map(|one| one.spec).collect())
    }

    #[test]
    fn names_and_labels_choose_among_the_files() {
        let db = json!({ "name": "db", "kind": "tcp", "labels": { "tier": "1" } });
        let both = [db, json!({ "name": "shop" })];
        assert_eq!(chosen(FILE, &[], &[]).unwrap(), both);
        assert_eq!(chosen(FILE, &["shop"], &["tier=1"]).unwrap(), both);
        assert_eq!(chosen(FILE, &[], &["tier=1"]).unwrap(), both[..1]);
        assert_eq!(chosen(FILE, &["shop"], &[]).unwrap(), both[1..]);
    }

    #[test]
    fn missing_or_mistyped_monitor_is_an_error() {
        assert!(chosen(FILE, &["shop", "hook"], &[]).is_err());
        assert!(chosen(FILE, &["shop"], &["tier=2"]).is_err());
        assert!(chosen("kind: Channel", &[], &[]).is_err());
        assert!(chosen(&format!("{FILE}- {{ kind: Monitr, name: api }}"), &[], &[]).is_err());
    }
}
