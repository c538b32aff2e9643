//! Parses the team names in requests.

use crate::Problem;
use hyperverge_control_core::people::teams::{parse_names, parse_owner};

/// Parses the `teams` of a user, invitation or API token.
pub(crate) fn parse_membership(teams: &[String]) -> Result<Vec<String>, Problem> {
    parse_names("teams", teams).map_err(|problem| Problem::invalid(vec![problem]))
}

/// Parses a list's comma-separated `team` parameter. An empty result means no filter.
pub(crate) fn parse_filter(text: Option<&str>) -> Result<Vec<String>, Problem> {
    let names = Vec::from_iter(text.into_iter().flat_map(|text| text.split(',')));
    parse_names("team", &names).map_err(|problem| Problem::invalid_field("team", problem.rule))
}

/// Returns the value to store in a resource's `team` field.
///
/// A complete request that omits the field keeps the stored team, so that a file without teams
/// doesn't remove ownership. A patched resource only lacks it if the patch removed it.
pub(crate) fn resolve_owner(
    requested: Option<&str>,
    stored: Option<&String>,
    is_patch: bool,
) -> Result<Option<String>, Problem> {
    match requested {
        Some(text) => parse_owner(text).map_err(|problem| Problem::invalid(vec![problem])),
        None if is_patch => Ok(None),
        None => Ok(stored.cloned()),
    }
}
