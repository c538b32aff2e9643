//! Validates a resource offline, using those control plane rules that don't need the database.

use super::kind::{Kind, rename_field};
use super::read::Resource;
use crate::print;
use hyperverge_api_types::{
    NewChannel, NewMaintenanceWindow, NewNamedSecret, StatusPageComponent, StatusPageGroup,
};
use hyperverge_control_core::notification::escalation::validate_reminder_interval;
use hyperverge_control_core::notification::repeat::Recurrence;
use hyperverge_control_core::notification::route::Route;
use hyperverge_control_core::notification::suppression::{Matchers, Suppression, SuppressionKind};
use hyperverge_control_core::notification::{ChannelConfig, ChannelKind, validate_time_zone};
use hyperverge_control_core::secrets::named;
use hyperverge_control_core::status_page::{
    Appearance, Component, ComponentGroup, MaintenanceNotice, PageLink, PasswordChange,
    PublicRegion, StatusPage,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::{objective::ObjectiveSpec, report::ScheduleSpec};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::Cidr;
use hyperverge_protocol::json::{Document, MapStrings, merge_problems};
use hyperverge_protocol::monitor::{MonitorSpec, normalise};
use hyperverge_protocol::names::{NAME_RULE, is_slug, to_slug};
use hyperverge_protocol::problem::FieldProblem;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The validation errors for one resource.
#[derive(Default)]
pub(crate) struct ValidationErrors {
    /// Errors for fields that are unknown, missing or can't be parsed.
    pub(super) parse_errors: Vec<FieldProblem>,
    /// The parse errors, plus errors for values that fail validation.
    pub(crate) all_errors: Vec<FieldProblem>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewStatusPage {
    name: String,
    title: String,
    #[serde(default)]
    published: bool,
    host: Option<String>,
    #[serde(default)]
    networks: Vec<Cidr>,
    password: Option<String>,
    #[serde(default)]
    remove_password: bool,
    #[serde(default)]
    parts: Vec<StatusPageComponent>,
    #[serde(default)]
    groups: Vec<StatusPageGroup>,
    logo: Option<String>,
    colour: Option<String>,
    #[serde(default)]
    links: Vec<PageLink>,
    #[serde(default)]
    embed_in: Vec<String>,
    #[serde(default)]
    response_times: Vec<PublicRegion>,
    #[serde(default)]
    maintenance: MaintenanceNotice,
    outage_delay: Option<Span>,
    team: Option<String>,
}

/// Prints warnings for monitor settings that are valid but probably mistakes.
pub(super) fn print_warnings(Resource { location, fields }: &Resource) {
    let has_schema = || fields.to_string().contains("\"schema\"");
    if Kind::from_resource(fields) == Some(Kind::Monitor) && has_schema() {
        let draft = to_api_document(Kind::Monitor, fields)
            .ok()
            .and_then(|body| body.draft::<MonitorSpec>().ok());
        for warning in draft.iter().flat_map(|draft| draft.value.warnings()) {
            print::stderr_line(&format!("Warning: {location}: {warning}"));
        }
    }
}

/// Converts a resource from the file format to the API's request format.
pub(crate) fn to_api_document(kind: Kind, resource: &Value) -> Result<Document, FieldProblem> {
    let mut body = resource.clone();
    if let Some(fields) = body.as_object_mut() {
        fields
            .retain(|name, _| !kind.is_read_only(name) && name != "kind" && name != "renamed_from");
    }
    rename_field(&mut body, "type", "kind");
    Document::parse(body.to_string().as_bytes())
}

pub(crate) fn validate_resource(kind: Kind, resource: &Value) -> ValidationErrors {
    let mut document = match to_api_document(kind, resource) {
        Ok(document) => document,
        Err(problem) => {
            return ValidationErrors {
                parse_errors: vec![problem.clone()],
                all_errors: vec![problem],
            };
        }
    };
    match kind {
        Kind::Secret => parse_and_validate(document, validate_secret),
        Kind::Channel => parse_and_validate(document, validate_channel),
        Kind::Monitor => {
            normalise(&mut document);
            parse_and_validate(document, |mut spec: MonitorSpec| {
                spec.move_url_credentials();
                named::validate_monitor(&spec, None, Vec::new())
            })
        }
        Kind::Route => parse_and_validate(document, validate_route),
        Kind::MaintenanceWindow => parse_and_validate(document, validate_window),
        Kind::StatusPage => parse_and_validate(document, validate_page),
        Kind::Objective => parse_and_validate(document, |spec: ObjectiveSpec| spec.validate()),
        Kind::ReportSchedule => parse_and_validate(document, |spec: ScheduleSpec| spec.validate()),
    }
}

fn parse_and_validate<T: DeserializeOwned>(
    document: Document,
    validate: fn(T) -> Vec<FieldProblem>,
) -> ValidationErrors {
    let (mut parse_errors, mut violations) = match document.draft() {
        Ok(draft) => (draft.problems, validate(draft.value)),
        Err(problems) => (problems, Vec::new()),
    };
    for problem in
        parse_errors.iter_mut().chain(&mut violations).filter(|problem| problem.field == "kind")
    {
        "type".clone_into(&mut problem.field);
    }
    ValidationErrors { all_errors: merge_problems(parse_errors.clone(), violations), parse_errors }
}

fn validate_name(name: String) -> Vec<FieldProblem> {
    Vec::from_iter((!is_slug(&to_slug(name))).then(|| FieldProblem::new("name", NAME_RULE)))
}

fn validate_secret(secret: NewNamedSecret) -> Vec<FieldProblem> {
    let mut problems = named::normalise_hosts(&secret.hosts).err().unwrap_or_default();
    if !named::is_valid_name(secret.name.trim()) {
        problems.push(FieldProblem::new("name", named::INVALID_NAME_MESSAGE));
    }
    let value_error =
        secret.value.and_then(|value_error| named::normalise_value(&value_error).err());
    problems.extend(value_error.map(|error| FieldProblem::new("value", error.to_string())));
    problems
}

fn validate_channel(channel: NewChannel) -> Vec<FieldProblem> {
    let mut problems = validate_name(channel.name);
    problems.extend(match channel.kind.parse::<ChannelKind>() {
        Ok(kind) => ChannelConfig::parse(kind, channel.config).err().unwrap_or_default(),
        Err(error) => vec![FieldProblem::new("kind", error.to_string())],
    });
    let fallback = channel.fallback.flatten().filter(|settings| !settings.regions.is_empty());
    if let (Some(settings), Ok(kind)) = (fallback, channel.kind.parse()) {
        // Only the control plane knows which regions exist.
        problems.extend(settings.validate(kind, &settings.regions));
    }
    problems.extend(channel.templates.validate());
    problems.extend(channel.remind_every.and_then(validate_reminder_interval));
    problems.extend(channel.time_zone.as_deref().and_then(validate_time_zone));
    problems
}

fn validate_route(route: Route) -> Vec<FieldProblem> {
    Route { name: to_slug(route.name), channels: route.channels.each(to_slug), ..route }.validate()
}

/// Validates a maintenance window as of its start time, so that the file stays valid after the
/// window ends.
fn validate_window(window: NewMaintenanceWindow) -> Vec<FieldProblem> {
    let ends_at = Timestamp::from(window.ends_at);
    let starts_at = window.starts_at.map_or(ends_at - TimeDelta::MILLISECOND, Timestamp::from);
    let suppression = Suppression {
        id: Default::default(),
        kind: SuppressionKind::Maintenance,
        text: window.name.trim().to_owned(),
        matchers: Matchers {
            labels: window.matchers.labels,
            selector: window.matchers.selector,
            monitors: window.matchers.monitors,
        },
        incident_id: None,
        starts_at,
        ends_at,
    };

    let mut problems = suppression.validate(starts_at);
    if let Some(mut repeats) = window.repeats {
        repeats.until = None;
        problems.extend(Recurrence::from(repeats).validate(&(starts_at..ends_at)));
    }
    problems
}

/// Validates a status page, except for `host`, whose allowed values depend on the control plane's
/// settings.
fn validate_page(page: NewStatusPage) -> Vec<FieldProblem> {
    let NewStatusPage { logo, colour, links, embed_in, outage_delay, .. } = page;
    let status_page = StatusPage {
        title: page.title,
        networks: page.networks,
        ungrouped: page.parts.into_iter().map(Component::from).collect(),
        groups: page.groups.into_iter().map(ComponentGroup::from).collect(),
        appearance: Appearance { logo, colour, links, embed_in, outage_delay }.normalised(),
        response_times: page.response_times,
        ..StatusPage::default()
    };

    let mut problems = merge_problems(validate_name(page.name), status_page.validate());
    problems.extend(
        PasswordChange::from_request(page.password.as_deref(), page.remove_password, true).err(),
    );
    problems
}
