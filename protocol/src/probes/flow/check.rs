//! Validates flow monitors.

use super::{FlowStep, MAX_CAPTURES_PER_STEP, MAX_FLOW_STEPS, origin};
use crate::duration::Span;
use crate::egress::parse_url;
use crate::limits::{
    MAX_ASSERTIONS, MAX_HEADERS, MAX_NAME_BYTES, MAX_REQUEST_BODY_BYTES, MAX_SEND_BYTES,
    MAX_TARGET_BYTES, MIN_REPEAT_DELAY,
};
use crate::monitor::check::{assert, auth, http, target};
use crate::monitor::{Kind, MonitorSpec, Problems};
use crate::placeholders::{UUID, expand_template, is_built_in};
use crate::schema::Schema;
use std::collections::BTreeSet;

pub(super) fn check(spec: &MonitorSpec, problems: &mut Problems) {
    let steps = &spec.flow.steps;
    problems.require(
        (1..=MAX_FLOW_STEPS).contains(&steps.len()),
        "flow.steps",
        "must contain 1 to 20 steps",
    );

    let mut captured_names = BTreeSet::from([UUID]);
    for (index, step) in steps.iter().enumerate().take(MAX_FLOW_STEPS) {
        let step_field = format!("flow.steps[{index}]");
        let is_valid_name = (1..=MAX_NAME_BYTES).contains(&step.name.len())
            && !step.name.chars().any(char::is_control);
        problems.require(
            is_valid_name,
            &format!("{step_field}.name"),
            "must be a single line of 1 to 63 bytes",
        );
        let is_unique = steps[..index].iter().all(|other| other.name != step.name);
        problems.require(
            is_unique,
            &format!("{step_field}.name"),
            "is already used by an earlier step",
        );

        check_step_url(spec, step, &step_field, problems);
        for name in step.placeholders() {
            let message = format!("uses {{{{{name}}}}}, which is not extracted by an earlier step");
            problems.require(
                captured_names.contains(name) || is_built_in(name),
                &step_field,
                message,
            );
        }

        check_request(step, &step_field, problems);
        check_polling(spec, step, &step_field, problems);
        check_expressions(step, &step_field, &captured_names, problems);
        if let Some(Err(error)) = step.warn.schema.as_ref().map(Schema::compile) {
            problems.require(false, &format!("{step_field}.warn.schema"), error.to_string());
        }
        captured_names.extend(step.take.keys().map(String::as_str));
    }
}

fn check_step_url(spec: &MonitorSpec, step: &FlowStep, step_field: &str, problems: &mut Problems) {
    let sample_url = expand_template(&step.address(&spec.target), |_| "x".to_owned());
    let Some(url) = &step.url else {
        let is_valid_path = step.path.starts_with('/') && step.path.len() <= MAX_TARGET_BYTES;
        let message = "must be a path on the target, such as /login; use `url` for another host";
        return problems.require(
            is_valid_path && parse_url(&sample_url).is_ok(),
            &format!("{step_field}.path"),
            message,
        );
    };

    problems.require(
        step.path.is_empty(),
        &format!("{step_field}.path"),
        "cannot be combined with `url`",
    );
    // Forbid placeholders in the host, so that a response cannot control where the step's
    // credentials are sent.
    let message = "must have a fixed host name, or be a single extracted value such as {{next}}";
    problems.require(
        step.link().is_some() || !origin(url).contains("{{"),
        &format!("{step_field}.url"),
        message,
    );
    target::check_url(&sample_url, &format!("{step_field}.url"), problems);
}

fn check_request(step: &FlowStep, step_field: &str, problems: &mut Problems) {
    let body_len = step.body.as_ref().map_or(0, String::len);
    problems.require(
        body_len <= MAX_REQUEST_BODY_BYTES,
        &format!("{step_field}.body"),
        "must be at most 64 KB",
    );

    problems.require(
        step.headers.len() <= MAX_HEADERS,
        &format!("{step_field}.headers"),
        "must contain at most 64 headers",
    );
    for (name, value) in step.headers.iter().take(MAX_HEADERS) {
        let is_valid = http::is_header_name(name)
            && value.len() <= MAX_SEND_BYTES
            && !value.chars().any(char::is_control);
        let message = "must be a valid header name with a single-line value";
        problems.require(is_valid, &format!("{step_field}.headers.{name}"), message);
    }

    if let Some(credentials) = &step.auth {
        let expanded_credentials = credentials.expand_placeholders(|_| "x".to_owned());
        auth::check(
            &expanded_credentials,
            &format!("{step_field}.auth"),
            ("the step's headers", &step.headers),
            problems,
        );
    }
}

fn check_polling(spec: &MonitorSpec, step: &FlowStep, step_field: &str, problems: &mut Problems) {
    let field = format!("{step_field}.every");
    problems.require(
        step.until.is_some() || step.every.is_none(),
        &field,
        "requires `until` to be set",
    );

    let is_valid_delay =
        step.until.is_none() || (MIN_REPEAT_DELAY..spec.timeout().0).contains(&step.pause());
    let message = format!(
        "must be at least 100ms, and less than the timeout ({}), not {}",
        spec.timeout(),
        Span(step.pause())
    );
    problems.require(is_valid_delay, &field, message);
}

fn check_expressions(
    step: &FlowStep,
    step_field: &str,
    captured_names: &BTreeSet<&str>,
    problems: &mut Problems,
) {
    let scope = assert::Scope { kind: Kind::Http, values: captured_names };
    problems.require(
        step.assert.len() <= MAX_ASSERTIONS,
        &format!("{step_field}.assert"),
        "must contain at most 16 expressions",
    );
    for (index, source) in step.assert.iter().enumerate().take(MAX_ASSERTIONS) {
        scope.check_assertion(source, &format!("{step_field}.assert[{index}]"), problems);
    }
    if let Some(source) = &step.until {
        scope.check_assertion(source, &format!("{step_field}.until"), problems);
    }

    problems.require(
        step.take.len() <= MAX_CAPTURES_PER_STEP,
        &format!("{step_field}.take"),
        "must contain at most 16 values",
    );
    for (name, source) in step.take.iter().take(MAX_CAPTURES_PER_STEP) {
        let field = format!("{step_field}.take.{name}");
        let is_valid_name = (1..=MAX_NAME_BYTES).contains(&name.len())
            && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_' || b == b'-');
        problems.require(is_valid_name, &field, "must have a name of letters, digits, _ and -");
        scope.check_value(source, &field, problems);
    }
}
