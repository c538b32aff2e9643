//! Validates flow monitors.

use super::{FlowStep, STEPS, TAKEN, origin};
use crate::egress::parse_url;
use crate::limits::{
    ASSERTIONS, HEADERS, NAME_BYTES, REPEAT_MIN, REQUEST_BODY_BYTES, SEND_BYTES, TARGET_BYTES,
};
use crate::monitor::check::{assert, auth, http, target};
use crate::monitor::{Kind, MonitorSpec, Problems};
use crate::placeholders::{UUID, filled, is_built_in};
use crate::schema::Schema;
use std::collections::BTreeSet;

pub(super) fn check(spec: &MonitorSpec, found: &mut Problems) {
    let steps = &spec.flow.steps;
    found.unless((1..=STEPS).contains(&steps.len()), "flow.steps", "must be 1 to 20 steps");

    let mut taken = BTreeSet::from([UUID]);
    for (index, step) in steps.iter().enumerate().take(STEPS) {
        let at = format!("flow.steps[{index}]");
        let fits =
            (1..=NAME_BYTES).contains(&step.name.len()) && !step.name.chars().any(char::is_control);
        found.unless(fits, &format!("{at}.name"), "must be 1 to 63 bytes on one line");
        let is_new = steps[..index].iter().all(|other| other.name != step.name);
        found.unless(is_new, &format!("{at}.name"), "must not be the name of an earlier step");

        check_address(spec, step, &at, found);
        for name in step.placeholders() {
            let rule = format!("uses {{{{{name}}}}}, which no earlier step takes");
            found.unless(taken.contains(name) || is_built_in(name), &at, rule);
        }

        check_request(step, &at, found);
        check_repetition(spec, step, &at, found);
        check_expressions(step, &at, &taken, found);
        if let Some(Err(rule)) = step.warn.schema.as_ref().map(Schema::compile) {
            found.unless(false, &format!("{at}.warn.schema"), rule.to_string());
        }
        taken.extend(step.take.keys().map(String::as_str));
    }
}

fn check_address(spec: &MonitorSpec, step: &FlowStep, at: &str, found: &mut Problems) {
    let address = filled(&step.address(&spec.target), |_| "x".to_owned());
    let Some(url) = &step.url else {
        let fits = step.path.starts_with('/') && step.path.len() <= TARGET_BYTES;
        let rule = "must be a path at the target, such as /login; use `url` for another host";
        return found.unless(fits && parse_url(&address).is_ok(), &format!("{at}.path"), rule);
    };

    found.unless(step.path.is_empty(), &format!("{at}.path"), "must be absent beside `url`");
    // Forbid placeholders in the host, so that a response cannot control where the step's
    // credentials are sent.
    let rule = "must name its host itself, or be one taken value such as {{next}}";
    found.unless(step.link().is_some() || !origin(url).contains("{{"), &format!("{at}.url"), rule);
    target::judge_url(&address, &format!("{at}.url"), found);
}

fn check_request(step: &FlowStep, at: &str, found: &mut Problems) {
    let body = step.body.as_ref().map_or(0, String::len);
    found.unless(body <= REQUEST_BODY_BYTES, &format!("{at}.body"), "must be at most 64 KB");

    found.unless(step.headers.len() <= HEADERS, &format!("{at}.headers"), "must be at most 64");
    for (name, value) in step.headers.iter().take(HEADERS) {
        let fits = http::is_header_name(name)
            && value.len() <= SEND_BYTES
            && !value.chars().any(char::is_control);
        let rule = "must be a header's name and its value on one line";
        found.unless(fits, &format!("{at}.headers.{name}"), rule);
    }

    if let Some(given) = &step.auth {
        let given = given.filled(|_| "x".to_owned());
        auth::check(&given, &format!("{at}.auth"), ("its headers", &step.headers), found);
    }
}

fn check_repetition(spec: &MonitorSpec, step: &FlowStep, at: &str, found: &mut Problems) {
    let field = format!("{at}.every");
    found.unless(
        step.until.is_some() || step.every.is_none(),
        &field,
        "must be absent without `until`",
    );

    let fits = step.until.is_none() || (REPEAT_MIN..spec.timeout().0).contains(&step.pause());
    let rule = format!("must be at least 100ms, and less than the timeout ({})", spec.timeout());
    found.unless(fits, &field, rule);
}

fn check_expressions(step: &FlowStep, at: &str, taken: &BTreeSet<&str>, found: &mut Problems) {
    let scope = assert::Scope { kind: Kind::Http, values: taken };
    found.unless(step.assert.len() <= ASSERTIONS, &format!("{at}.assert"), "must be at most 16");
    for (index, source) in step.assert.iter().enumerate().take(ASSERTIONS) {
        scope.test(source, &format!("{at}.assert[{index}]"), found);
    }
    if let Some(source) = &step.until {
        scope.test(source, &format!("{at}.until"), found);
    }

    found.unless(step.take.len() <= TAKEN, &format!("{at}.take"), "must be at most 16 values");
    for (name, source) in step.take.iter().take(TAKEN) {
        let field = format!("{at}.take.{name}");
        let is_name = (1..=NAME_BYTES).contains(&name.len())
            && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_' || b == b'-');
        found.unless(is_name, &field, "must have a name of letters, digits, _ and -");
        scope.value(source, &field, found);
    }
}
