//! Secrets that only exist for one request, such as those defined in a deployment test's files.

use super::fetch_external_values;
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
pub(in crate::v1) async fn resolve_ephemeral_secrets(
    api: &Api,
    caller: Caller,
    definitions: Vec<NewNamedSecret>,
) -> Result<NamedSecrets, Problem> {
    if i64::try_from(definitions.len()).is_ok_and(|count| count > limits::MAX_SECRETS) {
        return Err(Problem::invalid_field(
            "secrets",
            format!("must contain at most {} secrets", limits::MAX_SECRETS),
        ));
    }

    let external_values = fetch_external_values(
        api,
        caller,
        definitions.iter().filter_map(|secret| secret.source.clone()).collect(),
    )
    .await?;
    let mut secrets = NamedSecrets::new();
    for (index, NewNamedSecret { name, hosts, value, source, .. }) in
        definitions.into_iter().enumerate()
    {
        let field_error = |field: &str, message: String| {
            Problem::invalid_field(
                format!("secrets[{index}].{field}"),
                format!("{message} (secret {name:.63})"),
            )
        };
        let fetch_result = source
            .and_then(|source| external_values.get(&source.parse().ok()?).cloned())
            .transpose();
        let external_value = fetch_result
            .map_err(|error| field_error("source", format!("cannot be read: {error}")))?;
        let Some(value) = value.filter(|value| value != MARKER).or(external_value) else {
            continue;
        };
        let value =
            normalise_value(&value).map_err(|error| field_error("value", error.to_string()))?;
        let first_message = |problems: Vec<FieldProblem>| {
            problems.into_iter().take(1).map(|problem| problem.rule).collect()
        };
        let hosts = normalise_hosts(&hosts)
            .map_err(|problems| field_error("hosts", first_message(problems)))?;
        let name = name.trim().to_owned();
        secrets.insert(name.to_ascii_lowercase(), NamedSecret { name, hosts, value });
    }
    Ok(secrets)
}
