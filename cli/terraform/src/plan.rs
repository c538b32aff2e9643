//! Plans a change. This sends no dry run, which would reject a reference to a channel that the same
//! plan creates.

use crate::backend::Backend;
use crate::convert::{Packed, is_known, to_request, unpacked_json};
use crate::exceptions::{CHANNEL, ID, PING_URL, REVISION, WINDOW};
use crate::messages::{AttributePath, ChangeRequest, Diagnostic, Encoded, PlanResponse};
use crate::remote::to_apply_format;
use crate::resource::Instance;
use crate::schema::{ResourceType, Role};
use crate::update;
use anyhow::Result;
use hyperverge_protocol::problem::FieldProblem;
use serde_json::Value;

const REPLACEMENT_ADVICE: &str = "Changing `kind` replaces the channel, which fails while it is in \
    use. In that case, also give it a new name and set `create_before_destroy`.";
const HOSTS_ADVICE: &str = "This secret is in use, so removing a host fails while a monitor or \
    channel uses that host. To move them, list both hosts in one apply, and remove the old host in \
    the next.";

/// The planned state is the configuration, with outputs and without write-only values.
pub(crate) fn plan<B: Backend>(
    resource_type: &ResourceType,
    request: ChangeRequest,
) -> Result<PlanResponse> {
    let ResourceType { kind, attributes } = resource_type;
    let prior = request.prior.unpack()?;
    let config = request.config.unpack()?;
    let mut private = request.private;
    if config.is_nil() {
        return Ok(PlanResponse { planned: request.planned, private, ..Default::default() });
    }

    let is_changed = |name: &str| prior[name] != config[name];
    let has_changes = attributes.iter().any(|(name, attribute)| {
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
    let planned = Encoded::from_packed(&Packed::Map(planned))?;

    let mut instance = Instance::decode(&request.prior, &private)?;
    let mut diagnostics = Vec::new();
    if has_changes && is_known(&config) {
        diagnostics = check::<B>(resource_type, &instance, &unpacked_json(&config));
    }
    let mut requires_replace = Vec::new();
    if !prior.is_nil() {
        if kind.name == CHANNEL && !is_same_word(&prior["kind"], &config["kind"]) {
            requires_replace.push(AttributePath::top_level("kind"));
            diagnostics.push(Diagnostic::warning(REPLACEMENT_ADVICE.into()));
        }
        instance.private.keeps_value = config["value"].is_nil();
        private = serde_json::to_vec(&instance.private)?;
    }
    Ok(PlanResponse { planned, requires_replace, private, diagnostics })
}

/// Validates the result of a change, which includes the stored secrets that `config` omits.
fn check<B: Backend>(
    resource_type: &ResourceType,
    instance: &Instance,
    config: &Value,
) -> Vec<Diagnostic> {
    let prior = &instance.state;
    let actual = instance.complete_state::<B>(resource_type);
    let mut problems = validate::<B>(resource_type, &update::merge(prior, config, &actual));
    if let Err(problem) = update::check_lists(prior, config, &actual, "") {
        problems = vec![problem];
    }

    let mut diagnostics = Vec::new();
    if instance.private.snapshot.as_ref().is_some_and(|snapshot| snapshot.is_in_use) {
        let name = |state: &Value| state["name"].as_str().map(str::to_ascii_lowercase);
        if name(prior) != name(config) {
            let rule = "cannot be changed while the secret is in use; add another secret and refer \
                        to it in one apply, and remove this one in the next";
            problems.push(FieldProblem::new("name", rule));
        }
        let hosts = |state: &Value| state["hosts"].as_array().cloned().unwrap_or_default();
        if hosts(prior).iter().any(|host| !hosts(config).contains(host)) {
            diagnostics.push(Diagnostic::warning(HOSTS_ADVICE.into()));
        }
    }
    for problem in &problems {
        diagnostics.push(Diagnostic::invalid_value(&resource_type.attributes, problem));
    }
    diagnostics
}

/// Applies the rules that don't need the control plane.
pub(crate) fn validate<B: Backend>(
    ResourceType { kind, attributes }: &ResourceType,
    config: &Value,
) -> Vec<FieldProblem> {
    match to_request(attributes, config) {
        Ok(body) => B::validate(*kind, &to_apply_format(*kind, body)),
        Err(problem) => vec![problem],
    }
}

/// Ignores spelling, as the API does, so that `Email` doesn't replace an imported `email` channel.
fn is_same_word(a: &Packed, b: &Packed) -> bool {
    let normalise = |word: &str| word.trim().replace(['-', ' '], "_").to_ascii_lowercase();
    a.as_str().map(normalise) == b.as_str().map(normalise)
}
