//! Secrets that only exist for one request, such as those defined in a deployment test's files.

use super::fetch;
use crate::{Api, Problem, limits};
use hyperverge_api_types::NewNamedSecret;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::secrets::MARKER;
use hyperverge_control_core::secrets::named::{
    NamedSecret, NamedSecrets, normalise_hosts, normalise_value,
};
use hyperverge_protocol::problem::FieldProblem;

/// Resolves the secrets supplied with a request.
///
/// Definitions that don't provide a value are skipped, so that they can't be used to send a stored
/// value to new hosts.
pub(in crate::v1) async fn unstored(
    api: &Api,
    caller: Caller,
    given: Vec<NewNamedSecret>,
) -> Result<NamedSecrets, Problem> {
    if i64::try_from(given.len()).is_ok_and(|count| count > limits::MAX_SECRETS) {
        return Err(Problem::field("secrets", format!("must be at most {}", limits::MAX_SECRETS)));
    }

    let read = fetch(api, caller, given.iter().filter_map(|it| it.source.clone()).collect()).await;
    let mut secrets = NamedSecrets::new();
    for (index, NewNamedSecret { name, hosts, value, source }) in given.into_iter().enumerate() {
        let refused = |field: &str, rule: String| {
            Problem::field(format!("secrets[{index}].{field}"), format!("of {name:.63} {rule}"))
        };
        let fetched = source.and_then(|it| read.get(&it.parse().ok()?).cloned()).transpose();
        let fetched = fetched.map_err(|why| refused("source", format!("cannot be read: {why}")))?;
        let Some(value) = value.filter(|value| value != MARKER).or(fetched) else { continue };
        let value = normalise_value(&value).map_err(|rule| refused("value", rule.to_string()))?;
        let first =
            |problems: Vec<FieldProblem>| problems.into_iter().take(1).map(|it| it.rule).collect();
        let hosts = normalise_hosts(&hosts).map_err(|problems| refused("hosts", first(problems)))?;
        let name = name.trim().to_owned();
        secrets.insert(name.to_ascii_lowercase(), NamedSecret { name, hosts, value });
    }
    Ok(secrets)
}
