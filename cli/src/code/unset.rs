//! Implements `diff --allow-unset`, which compares files that use unset variables, as in a pull
//! request build.

use super::Files;
use super::export::stored;
use super::kind::{Kind, rename_field};
use super::plan::{Outcome, Plan};
use super::read::{self, Resource};
use crate::client::Client;
use crate::print;
use anyhow::Result;
use hyperverge_api_types::ApplyAction;
use hyperverge_import::variables::UnsetVariable;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Computes the diff, substituting the stored value for each field with an unset variable so that
/// it appears unchanged.
pub(super) async fn compare(client: &Client, files: &Files) -> Result<(Plan, Outcome)> {
    let found = read::with_unset(&files.paths.file)?;
    warn("compared", &found);

    let incomplete = found.iter().filter(|(_, unset)| !unset.is_empty());
    let kinds: BTreeSet<Kind> = incomplete.filter_map(|(one, _)| Kind::of(&one.fields)).collect();
    let mut known = BTreeMap::new();
    for kind in kinds {
        for mut resource in stored(client, kind).await? {
            rename_field(&mut resource, "kind", "type");
            let name = kind.stored_name(resource["name"].as_str().unwrap_or_default());
            known.insert((kind, name), resource);
        }
    }

    let (mut resources, mut stand_ins) = (Vec::new(), BTreeMap::new());
    for (mut resource, unset) in found {
        let present = |field: &str| {
            let kind = Kind::of(&resource.fields)?;
            known.get(&(kind, kind.stored_name(resource.fields[field].as_str()?)))
        };
        let present = present("name").or_else(|| present("renamed_from"));
        if let Some(present) = present.filter(|_| !unset.is_empty()) {
            stand_ins.insert(resources.len(), resource.fields.clone());
            keep_stored(&mut resource.fields, &unset, present);
        }
        resources.push(resource);
    }

    let mut plan = Plan::new(files, resources)?;
    let outcome = plan.compare(client).await?;

    // Retry rejected resources with placeholders. A stored secret can't be reused for a different
    // host, but the real pipeline will supply the variable.
    let refused = outcome.result.items.iter().filter(|item| item.action.is(ApplyAction::Refused));
    let again: Vec<_> = refused.filter_map(|item| stand_ins.remove_entry(&item.index?)).collect();
    if again.is_empty() {
        return Ok((plan, outcome));
    }

    for (index, fields) in again {
        plan.resources[index].fields = fields;
    }
    let outcome = plan.compare(client).await?;
    Ok((plan, outcome))
}

fn keep_stored(fields: &mut Value, unset: &[UnsetVariable], stored: &Value) {
    for UnsetVariable { pointer, .. } in unset {
        match (fields.pointer_mut(pointer), stored.pointer(pointer)) {
            (Some(value), Some(stored)) if !stored.is_null() => *value = stored.clone(),
            // The API never returns a secret's value, but omitting the field leaves the value
            // unchanged.
            _ if pointer == "/value" => _ = fields.as_object_mut().map(|it| it.remove("value")),
            _ => {}
        }
    }
}

/// Prints a warning that lists the unset variables to standard error.
pub(super) fn warn(skipped: &str, found: &[(Resource, Vec<UnsetVariable>)]) {
    let unset = found.iter().flat_map(|(_, unset)| unset);
    let names: BTreeSet<&str> = unset.map(|one| one.variable.as_str()).collect();
    if !names.is_empty() {
        let names = Vec::from_iter(names).join(", ");
        print::aside(&format!("Warning: fields with an unset variable are not {skipped}: {names}"));
    }
}
