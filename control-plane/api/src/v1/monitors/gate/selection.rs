//! Selects the monitors to include in a deployment test.

use crate::input::JsonBody;
use crate::problem::shortened;
use crate::{Api, Problem, returned};
use hyperverge_api_types::{NewTest, TESTED_MONITORS};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::notification::ANY;
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_control_store::monitors_found::{self, Filter};
use hyperverge_control_store::{Tx, names};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;

/// A monitor selected for testing.
pub(super) struct Selected {
    pub(super) name: String,
    /// The parsed specification, which may contain placeholders instead of secrets.
    pub(super) draft: Result<Draft<MonitorSpec>, Vec<FieldProblem>>,
    /// The ID and decrypted specification of the stored monitor with the same name, if any.
    pub(super) stored: Option<(MonitorId, MonitorSpec)>,
}

/// Resolves the request's names, labels and inline specifications to a list of monitors.
///
/// Returns an error if a name is unknown, or if the selection is empty or too large.
pub(super) async fn select(
    tx: &mut Tx,
    api: &Api,
    organisation: OrganisationId,
    wanted: NewTest,
) -> Result<Vec<Selected>, Problem> {
    let too_many =
        |field| Problem::field(field, format!("must give at most {TESTED_MONITORS} monitors"));
    if wanted.monitors.len() + wanted.specs.len() > TESTED_MONITORS {
        return Err(too_many("monitors"));
    }

    let mut found = BTreeMap::new();
    for (index, name) in wanted.monitors.iter().enumerate() {
        let unknown =
            || Problem::field(format!("monitors[{index}]"), "names a monitor that does not exist");
        let monitor = find(tx, organisation, name).await?.ok_or_else(unknown)?;
        found.insert(monitor.spec.name.clone(), monitor);
    }

    if !wanted.labels.is_empty() {
        let labels = wanted
            .labels
            .into_iter()
            .map(|(name, value)| (name, Some(value).filter(|it| it != ANY)));
        let filter = Filter { labels: labels.collect(), ..Filter::default() };
        let limit = i64::try_from(TESTED_MONITORS + 1).unwrap_or(i64::MAX);
        let page = monitors_found::list_page(tx, organisation, &filter, "", limit).await?;
        found.extend(page.into_iter().map(|monitor| (monitor.spec.name.clone(), monitor)));
    }

    let whole = |monitor: &Monitor| {
        Some((monitor.id, monitor.decrypt_spec(&api.shared.keys, organisation).ok()?))
    };
    let mut selected = Vec::new();
    for (name, monitor) in found {
        let (stored, draft) =
            (whole(&monitor), Draft { value: monitor.spec, problems: Vec::new() });
        selected.push(Selected { name, draft: Ok(draft), stored });
    }

    for (index, spec) in wanted.specs.into_iter().enumerate() {
        if !spec.is_object() {
            return Err(Problem::field(format!("specs[{index}]"), "must be an object"));
        }
        let name = shortened(spec["name"].as_str().unwrap_or_default());
        let stored = find(tx, organisation, &name).await?.as_ref().and_then(whole);
        let draft = match JsonBody(spec.to_string().into()).copied(&returned::MONITOR) {
            Ok(draft) => Ok(draft),
            Err(problem) => Err(problem.into_errors()?),
        };
        selected.push(Selected { name, draft, stored });
    }

    match selected.len() {
        0 => Err(Problem::field("labels", "must match a monitor, or give `monitors` or `specs`")),
        count if count > TESTED_MONITORS => Err(too_many("labels")),
        _ => Ok(selected),
    }
}

async fn find(
    tx: &mut Tx,
    organisation: OrganisationId,
    named: &str,
) -> Result<Option<Monitor>, Problem> {
    let id = names::MONITORS.find_id(tx, organisation, named).await?.or(named.parse().ok());
    let Some(id) = id else { return Ok(None) };
    Ok(monitors::get(tx, organisation, id).await?)
}
