//! Converts a single Postman request and its scripts.

use super::collection::{Entry, enabled, text};
use super::script::{self, Effects};
use super::variables::{Variable, Variables, taken_name};
use super::{address, auth, body};
use crate::draft::Draft;
use hyperverge_protocol::limits::MAX_ASSERTIONS;
use hyperverge_protocol::monitor::{Kind, Method};
use hyperverge_protocol::probes::flow::FlowStep;
use serde_json::json;
use std::collections::BTreeSet;

/// Headers that are skipped because the agent sets them automatically.
const OWN_HEADERS: [&str; 3] = ["connection", "content-length", "transfer-encoding"];

pub(super) struct Request {
    /// The name to use for the request's monitor.
    pub(super) name: String,
    pub(super) title: String,
    /// The request as a flow step. Its `url` is always set.
    pub(super) step: FlowStep,
    /// The request's variables and omissions, and the monitor-level settings that a step can't
    /// hold.
    pub(super) draft: Draft,
    /// The values that this request needs from earlier requests, as
    /// `(request index, variable name)` pairs.
    pub(super) uses: BTreeSet<(usize, String)>,
}

/// Converts a request. Unsupported script statements are appended to `script_omissions` as
/// `(script owner, description)` pairs.
pub(super) fn convert(
    entry: &Entry<'_>,
    (position, name): (usize, String),
    variables: &mut Variables<'_>,
    lost: &mut Vec<(String, String)>,
) -> Result<Request, String> {
    variables.used.clear();
    let mut draft = Draft::new(Kind::Http, "");
    for script in entry.scripts.iter().filter(|script| !script.is_test) {
        script::read(script, variables, &mut Effects::default(), lost);
    }

    let step = step(entry, variables, &mut draft);
    let mut effects = Effects::default();
    for script in entry.scripts.iter().filter(|script| script.is_test) {
        script::read(script, variables, &mut effects, lost);
    }
    for name in effects.taken.keys() {
        variables
            .set(name, if step.is_ok() { Variable::Taken(position) } else { Variable::Unknown });
    }

    let mut step = step?;
    step.take =
        effects.taken.iter().map(|(name, source)| (taken_name(name), source.clone())).collect();
    step.status = effects.status().unwrap_or(step.status);
    let per_assertion = effects.assertions.len().div_ceil(MAX_ASSERTIONS).max(1);
    step.assert = effects.assertions.chunks(per_assertion).map(|some| some.join(" && ")).collect();
    draft.spec.expect.schema = effects.schema;
    draft.spec.http.verify = entry.verifies;
    if !entry.follows_redirects {
        draft.spec.http.redirects = 0;
    }

    Ok(Request {
        name,
        title: entry.title.clone(),
        step,
        draft,
        uses: std::mem::take(&mut variables.used),
    })
}

fn step(
    entry: &Entry<'_>,
    variables: &mut Variables<'_>,
    draft: &mut Draft,
) -> Result<FlowStep, String> {
    let request = entry.request;
    let method = request["method"].as_str().unwrap_or("GET").to_uppercase();
    let step = serde_json::from_value(json!({ "name": entry.name, "method": method }));
    let mut step: FlowStep = step.map_err(|_| format!("a check cannot use the method {method}"))?;
    step.url = Some(address::of(
        if request.is_string() { request } else { &request["url"] },
        variables,
        draft,
    )?);

    for header in enabled(&request["header"]) {
        let name = variables.fill(text(&header["key"]).trim(), draft)?;
        if name.is_empty() || OWN_HEADERS.contains(&name.to_lowercase().as_str()) {
            continue;
        }
        let value = variables.fill_as(
            text(&header["value"]).trim(),
            name.eq_ignore_ascii_case("authorization"),
            draft,
        )?;
        match step.headers.iter_mut().find(|(other, _)| other.eq_ignore_ascii_case(&name)) {
            Some((_, earlier)) => earlier.push_str(&format!(", {value}")),
            None => drop(step.headers.insert(name, value)),
        }
    }
    auth::add(entry.auth, &mut step, variables, draft)?;

    if matches!(step.method, Method::Get | Method::Head) {
        if !text(&request["body"]["raw"]).is_empty() {
            draft.leave_out(format!("its body, because a {method} request has none"));
        }
    } else if let Some(body) = body::of(&request["body"], variables, draft)? {
        let is_type = |name: &String| name.eq_ignore_ascii_case("content-type");
        // For multipart bodies, replace any existing `Content-Type`, because it must include our
        // boundary.
        step.headers
            .retain(|name, _| !is_type(name) || !body.content_type.starts_with("multipart/"));
        if !step.headers.keys().any(is_type) {
            step.headers.insert("Content-Type".to_owned(), body.content_type);
        }
        step.body = Some(body.text);
        draft.spec.http.graphql = if step.method == Method::Post { body.graphql } else { None };
    }
    Ok(step)
}
