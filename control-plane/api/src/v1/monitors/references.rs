//! Validates a monitor's references to regions, channels and other monitors.

use crate::Problem;
use crate::v1::channels::lock_referenced_channels;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::{Tx, monitors, references, regions};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::limits;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::names::is_slug;
use hyperverge_protocol::problem::FieldProblem;

/// Returns the draft's specification, or an error if the draft is invalid or references an unknown
/// region, channel or monitor. Referenced channels stay locked until the transaction ends.
///
/// Circular dependencies are allowed, because the first monitor to go down still sends a
/// notification.
pub(super) async fn validate(
    tx: &mut Tx,
    organisation: OrganisationId,
    draft: Draft<MonitorSpec>,
    stored_spec: Option<&MonitorSpec>,
) -> Result<MonitorSpec, Problem> {
    let spec = &draft.value;
    let mut problems = Vec::new();
    if !spec.runs_in_all_regions() {
        for (index, name) in valid_names(&spec.regions, limits::MAX_REGIONS) {
            let field = format!("regions[{index}]");
            problems.push(match regions::find_by_name(tx, organisation, name).await? {
                Some(region) if region.retired_at.is_none() => continue,
                Some(_) => FieldProblem::new(field, "refers to a retired region"),
                None => {
                    crate::v1::regions::KIND
                        .unknown_reference(tx, organisation, &field, name)
                        .await?
                }
            });
        }
    }

    problems.extend(lock_referenced_channels(tx, organisation, "notify", &spec.notify).await?);

    let dependencies = || valid_names(&spec.depends_on, limits::MAX_DEPENDENCIES);
    let is_new =
        |name: &&String| stored_spec.is_none_or(|old_spec| !old_spec.depends_on.contains(name));
    let added_dependencies = dependencies().map(|(_, name)| name).filter(is_new).cloned().collect();
    references::lock_referenced_monitors(tx, organisation, added_dependencies).await?;
    for (index, name) in dependencies() {
        // A monitor that is being renamed can't depend on its old name, which will no longer exist.
        let is_old_name =
            stored_spec.is_some_and(|old_spec| old_spec.name == *name && spec.name != *name);
        if is_old_name || monitors::find_by_name(tx, organisation, name).await?.is_none() {
            let field = format!("depends_on[{index}]");
            problems.push(super::KIND.unknown_reference(tx, organisation, &field, name).await?);
        }
    }

    draft.into_result(problems).map_err(Problem::invalid)
}

/// Iterates over the well-formed names and their indices. Malformed names have already been
/// reported in the draft's errors.
fn valid_names(list: &[String], limit: usize) -> impl Iterator<Item = (usize, &String)> {
    list.iter().take(limit).enumerate().filter(|(_, name)| is_slug(name))
}
