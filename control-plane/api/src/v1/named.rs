//! Parses the filter parameters of list endpoints. Unknown names produce an error rather than an
//! empty list.

use crate::Problem;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_store::regions::{self, Region};
use hyperverge_control_store::{Tx, monitors};
use hyperverge_protocol::names::to_slug;

/// Parses an optional parameter by matching it case-insensitively against `choices`.
pub(super) fn word<T: Copy>(
    field: &str,
    given: Option<&str>,
    words: &[(&str, T)],
) -> Result<Option<T>, Problem> {
    let Some(given) = given else { return Ok(None) };
    let known = words.iter().find(|(word, _)| word.eq_ignore_ascii_case(given.trim()));
    known.map(|(_, meaning)| Some(*meaning)).ok_or_else(|| {
        let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
        let (last, others) = words.split_last().unwrap_or((&"", &[]));
        Problem::field(field, format!("must be {} or {last}", others.join(", ")))
    })
}

/// Looks up a region by name, including retired regions.
pub(super) async fn region(
    tx: &mut Tx,
    organisation: OrganisationId,
    name: Option<&str>,
) -> Result<Option<Region>, Problem> {
    let Some(name) = name else { return Ok(None) };
    let region = regions::find_by_name(tx, organisation, &to_slug(name.to_owned())).await?;
    region.map(Some).ok_or_else(|| {
        Problem::field("region", "must name an existing region (see GET /api/v1/regions)")
    })
}

/// Resolves a monitor name or ID to an ID. IDs of deleted monitors are accepted.
pub(super) async fn monitor(
    tx: &mut Tx,
    organisation: OrganisationId,
    given: Option<&str>,
) -> Result<Option<MonitorId>, Problem> {
    let Some(given) = given else { return Ok(None) };
    let id = match given.parse() {
        Ok(id) => monitors::ever_existed(tx, organisation, id).await?.then_some(id),
        Err(_) => {
            let name = to_slug(given.to_owned());
            monitors::find_by_name(tx, organisation, &name).await?.map(|monitor| monitor.id)
        }
    };
    id.map(Some).ok_or_else(|| {
        Problem::field("monitor", "must name an existing monitor (see GET /api/v1/monitors)")
    })
}
