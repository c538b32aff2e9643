//! Implements `diff --allow-unset`, which compares files that use unset variables, as in a pull
//! request build.

use super::PlanArgs;
use super::export::fetch_resources;
use super::kind::{Kind, rename_field};
use super::plan::{ApplyOutcome, Plan};
use super::read::{self, Resource};
use super::validate::refers_to_field;
use crate::client::Client;
use crate::print;
use anyhow::{Result, bail};
use hyperverge_api_types::{AppliedChange, ApplyAction};
use hyperverge_import::variables::{UNSET_PLACEHOLDER, UnsetVariable};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Computes the diff, substituting the stored value for each field with an unset variable so that
/// it appears unchanged.
pub(super) async fn compare(client: &Client, files: &PlanArgs) -> Result<(Plan, ApplyOutcome)> {
    let loaded_resources = read::load_allowing_unset(&files.paths.file)?;
    for (resource, unset_variables) in &loaded_resources {
        if let Some(unset) = unset_variables.iter().find(|unset| is_identifying(&unset.pointer)) {
            bail!(
                "{}: {} uses the unset variable {}, so the resource can't be compared; set the variable",
                resource.location,
                unset.field,
                unset.variable
            );
        }
    }
    warn_about_unset("compared", &loaded_resources);

    let incomplete_resources = loaded_resources.iter().filter(|(_, unset)| !unset.is_empty());
    let kinds: BTreeSet<Kind> = incomplete_resources
        .filter_map(|(resource, _)| Kind::from_resource(&resource.fields))
        .collect();
    let mut existing_by_name = BTreeMap::new();
    for kind in kinds {
        for mut resource in fetch_resources(client, kind).await? {
            rename_field(&mut resource, "kind", "type");
            let name = kind.normalise_name(resource["name"].as_str().unwrap_or_default());
            existing_by_name.insert((kind, name), resource);
        }
    }

    let mut resources = Vec::new();
    let mut placeholder_fields = BTreeMap::new();
    let mut unset_by_index = Vec::new();
    for (mut resource, unset_variables) in loaded_resources {
        let find_existing = |name: &str| {
            let kind = Kind::from_resource(&resource.fields)?;
            existing_by_name.get(&(kind, kind.normalise_name(name)))
        };
        let name = resource.fields["name"].as_str();
        let existing = name
            .into_iter()
            .chain(super::parse::previous_names(&resource.fields))
            .find_map(find_existing);
        if let Some(existing) = existing.filter(|_| !unset_variables.is_empty()) {
            placeholder_fields.insert(resources.len(), resource.fields.clone());
            substitute_stored_values(&mut resource.fields, &unset_variables, existing);
        }
        resources.push(resource);
        unset_by_index.push(unset_variables);
    }

    let mut plan = Plan::new(files, resources).await?;
    let mut outcome = plan.dry_run(client).await?;

    // Retry rejected resources with placeholders. A stored secret can't be reused for a different
    // host, but the real pipeline will supply the variable.
    let rejected_items =
        outcome.result.items.iter().filter(|item| item.action.is(ApplyAction::Refused));
    let resources_to_retry: Vec<_> =
        rejected_items.filter_map(|item| placeholder_fields.remove_entry(&item.index?)).collect();
    if !resources_to_retry.is_empty() {
        for (index, fields) in resources_to_retry {
            plan.resources[index].fields = fields;
        }
        outcome = plan.dry_run(client).await?;
    }

    for item in &mut outcome.result.items {
        let Some(unset_variables) = item.index.and_then(|index| unset_by_index.get(index)) else {
            continue;
        };
        unset_variables.iter().for_each(|unset| name_variable(item, unset));
    }
    Ok((plan, outcome))
}

/// Replaces what `item` says about a placeholder with the name of its variable.
fn name_variable(item: &mut AppliedChange, UnsetVariable { variable, field, .. }: &UnsetVariable) {
    for error in item.errors.iter_mut().filter(|error| refers_to_field(error, field)) {
        error.rule = format!("uses the unset variable {variable}; set it, or give it a default");
    }
    if let Some(Value::String(text)) = item.changes.get_mut(field).and_then(|pair| pair.get_mut(1))
    {
        *text = text.replacen(UNSET_PLACEHOLDER, &format!("${{{variable}}}"), 1);
    }
}

/// Returns `true` if the field decides which stored resource a file refers to.
fn is_identifying(pointer: &str) -> bool {
    matches!(pointer.split('/').nth(1), Some("name" | "kind" | "renamed_from"))
}

fn substitute_stored_values(
    fields: &mut Value,
    unset_variables: &[UnsetVariable],
    stored_resource: &Value,
) {
    for UnsetVariable { pointer, .. } in unset_variables {
        match (fields.pointer_mut(pointer), stored_resource.pointer(pointer)) {
            (Some(value), Some(stored_value)) if !stored_value.is_null() => {
                *value = stored_value.clone()
            }
            // The API never returns a secret's value, but omitting the field leaves the value
            // unchanged.
            _ if pointer == "/value" => {
                _ = fields.as_object_mut().map(|object| object.remove("value"))
            }
            _ => {}
        }
    }
}

/// Prints a warning that lists the unset variables to standard error.
pub(super) fn warn_about_unset(skipped_action: &str, resources: &[(Resource, Vec<UnsetVariable>)]) {
    let unset = resources.iter().flat_map(|(_, unset)| unset);
    let names: BTreeSet<&str> = unset.map(|reference| reference.variable.as_str()).collect();
    if !names.is_empty() {
        let names = Vec::from_iter(names).join(", ");
        print::stderr_line(&format!(
            "Warning: fields with an unset variable are not {skipped_action}: {names}"
        ));
    }
}
