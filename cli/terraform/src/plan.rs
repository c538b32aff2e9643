//! Plans a change. This sends no dry run, which would reject a reference to a channel that the same
//! plan creates.

use crate::convert::Packed;
use crate::exceptions::{CHANNEL, ID, PING_URL, REVISION, WINDOW};
use crate::messages::{AttributePath, ChangeRequest, Diagnostic, Encoded, PlanResponse};
use crate::resource::Private;
use crate::schema::{ResourceType, Role};
use anyhow::Result;

/// The planned state is the configuration, with outputs and without write-only values.
pub(crate) fn plan(resource_type: &ResourceType, request: ChangeRequest) -> Result<PlanResponse> {
    let ResourceType { kind, attributes } = resource_type;
    let prior = request.prior.unpack()?;
    let config = request.config.unpack()?;
    let private = request.private;
    if config.is_nil() {
        return Ok(PlanResponse { planned: request.planned, private, ..Default::default() });
    }

    let is_changed = |name: &str| prior[name] != config[name];
    let has_hidden_drift = !prior.is_nil() && Private::decode(&private)?.has_hidden_drift;
    let has_changes = has_hidden_drift
        || attributes.iter().any(|(name, attribute)| {
            attribute.role != Role::Output && !attribute.is_write_only && is_changed(name)
        });
    let is_output_unknown = |name: &str| match name {
        _ if prior.is_nil() => true,
        // A new schedule replaces a window with another one.
        ID => kind.name == WINDOW && has_changes,
        REVISION => has_changes,
        PING_URL => is_changed("kind"),
        _ => false,
    };

    let mut planned = Vec::new();
    for (name, attribute) in attributes {
        let name = name.as_str();
        let value = match attribute.role {
            Role::Output if is_output_unknown(name) => Packed::Ext(0, vec![0]),
            Role::Output => prior[name].clone(),
            _ if attribute.is_write_only => Packed::Nil,
            _ => config[name].clone(),
        };
        planned.push((Packed::from(name), value));
    }

    let mut requires_replace = Vec::new();
    if kind.name == CHANNEL && !prior.is_nil() && !is_same_word(&prior["kind"], &config["kind"]) {
        requires_replace.push(AttributePath::top_level("kind"));
    }
    let planned = Encoded::from_packed(&Packed::Map(planned))?;
    let warning = "A secret or another value that the plan doesn't show was changed outside \
                   Terraform. The next apply restores the configured value.";
    let diagnostics = Vec::from_iter(has_hidden_drift.then(|| Diagnostic::warning(warning.into())));
    Ok(PlanResponse { planned, requires_replace, private, diagnostics })
}

/// Ignores spelling, as the API does, so that `Email` doesn't replace an imported `email` channel.
fn is_same_word(a: &Packed, b: &Packed) -> bool {
    let normalise = |word: &str| word.trim().replace(['-', ' '], "_").to_ascii_lowercase();
    a.as_str().map(normalise) == b.as_str().map(normalise)
}
