//! Validates and substitutes the secret references in a monitor.

use super::slots::{first_receiver, visit};
use super::{
    FilledSize, NamedSecrets, STAND_IN, hosts, is_reference, misplaced, names, referring, unfit,
};
use crate::secrets::destination;
use crate::secrets::places::PATH_KEY_BYTES;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::problem::FieldProblem;
use serde_json::json;
use std::collections::BTreeSet;

/// Returns a field path and lowercase secret name for each reference in `spec`.
pub fn monitor_names(spec: &MonitorSpec) -> BTreeSet<(String, String)> {
    let mut found = BTreeSet::new();
    visit(&mut spec.clone(), |slot| {
        found.extend(names(slot.text).map(|name| (slot.field.clone(), name)));
    });
    found
}

/// Like [`MonitorSpec::check_with`], but for a specification that may contain secret references.
///
/// A reference in an unsupported field is tolerated if `stored` already has a reference in that
/// field.
pub fn check_monitor(
    spec: &MonitorSpec,
    stored: Option<&MonitorSpec>,
    problems: Vec<FieldProblem>,
) -> Vec<FieldProblem> {
    let checked = with_stand_ins(spec);
    let mut problems = checked.check_with(problems);
    if spec.tls.key.as_deref().is_some_and(is_reference) {
        problems.retain(|problem| problem.field != "tls.key");
    }

    let left =
        |spec: MonitorSpec| referring(&json!(MonitorSpec { labels: Default::default(), ..spec }));
    let mut fields = left(checked);
    if let Some(known) = stored.filter(|_| !fields.is_empty()).map(with_stand_ins).map(left) {
        fields.retain(|field| !known.contains(field));
    }

    problems.retain(|problem| !fields.contains(&problem.field));
    problems.extend(fields.iter().map(|field| misplaced(field)));
    problems
}

fn with_stand_ins(spec: &MonitorSpec) -> MonitorSpec {
    let mut spec = spec.clone();
    visit(&mut spec, |mut slot| slot.fill(|_| Some(STAND_IN.to_owned())));
    spec
}

/// Returns `spec` with the values of `secrets` substituted. Unknown references are left unchanged.
///
/// # Errors
///
/// Returns an error for each field that would send a secret to a disallowed host, or that is
/// invalid after substitution.
pub fn fill_monitor(
    spec: &MonitorSpec,
    secrets: &NamedSecrets,
) -> Result<MonitorSpec, Vec<FieldProblem>> {
    let (mut whole, mut problems) = (spec.clone(), Vec::new());
    let mut size = FilledSize::default();
    visit(&mut whole, |slot| size.add(&slot.field, slot.text, secrets));
    size.check()?;

    visit(&mut whole, |mut slot| {
        let used: BTreeSet<String> = names(slot.text).collect();
        let used = used.iter().filter_map(|name| secrets.get(name));
        problems.extend(used.filter_map(|secret| secret.refusal(&slot.field, &slot.receiver)));

        let is_short =
            |name: String| secrets.get(&name).is_some_and(|it| it.value.len() < PATH_KEY_BYTES);
        if names(slot.path()).any(is_short) {
            let rule = format!(
                "needs a secret of at least {PATH_KEY_BYTES} bytes in its path, because results show shorter ones"
            );
            problems.push(FieldProblem::new(&slot.field, rule));
        }
        slot.fill(|name| secrets.get(name).map(|secret| secret.value.clone()));
    });

    if problems.is_empty() {
        problems.extend(whole.check().iter().map(unfit));
    }
    if problems.is_empty() { Ok(whole) } else { Err(problems) }
}

/// Returns an error if saving `spec` requires an admin, because a secret or a token obtained with
/// it could reach a host outside the secret's allowlist.
///
/// An editor may modify a monitor that an admin saved, provided that the way its secrets are sent
/// doesn't change.
pub fn needs_admin(
    spec: &MonitorSpec,
    stored: Option<&MonitorSpec>,
    secrets: &NamedSecrets,
) -> Option<FieldProblem> {
    let used =
        |spec| monitor_names(spec).into_iter().map(|(_, name)| name).collect::<BTreeSet<_>>();
    let is_approved = stored.is_some_and(|stored| {
        destination::changed(spec, stored).is_none()
            && host_headers(spec) == host_headers(stored)
            && used(spec).is_subset(&used(stored))
    });

    let (name, field) = secrets.values().find_map(|secret| {
        let is_foreign = |receiver: String| !hosts::allow(&secret.hosts, &receiver);
        let steps = spec.flow.steps.iter().map(|step| step.address(&spec.target));
        let ways = [
            ("http.proxy", spec.http.proxy.is_some()),
            ("network.addresses", !spec.network.addresses.is_empty()),
            ("http.verify", !spec.http.verify),
            ("tls.verify", !spec.tls.verify),
            ("tls.ca", spec.tls.ca.is_some()),
            ("tls.server_name", spec.tls.server_name.is_some()),
            ("http.headers.Host", !host_headers(spec).is_empty()),
            ("target", is_foreign(first_receiver(spec))),
            ("flow.steps", steps.into_iter().any(is_foreign)),
        ];
        ways.into_iter().find_map(|(field, is_open)| is_open.then_some((&secret.name, field)))
    })?;

    let rule = format!(
        "needs an admin beside the secret {name}, because another host than its own could get the secret or a token"
    );
    (!is_approved).then(|| FieldProblem::new(field, rule))
}

/// Returns the monitor's `Host` header values, which select the recipient when one address serves
/// many tenants.
fn host_headers(spec: &MonitorSpec) -> Vec<&String> {
    let steps = spec.flow.steps.iter().flat_map(|step| &step.headers);
    let headers = spec.http.headers.iter().chain(&spec.websocket.headers).chain(steps);
    headers.filter(|(name, _)| name.eq_ignore_ascii_case("host")).map(|(_, value)| value).collect()
}
