//! The possible values of each metric label.
//!
//! A counter must be exported as 0 before its first event, because `increase()` ignores the step
//! from a missing series to 1. The catalogue therefore creates every series at startup, using the
//! enums defined here and in the instrumented code. New variants get a series automatically.

use hyperverge_control_core::correlation::Scope;
use hyperverge_control_core::correlation::confirmation::SkipReason;
use hyperverge_control_core::notification::ChannelKind;
use hyperverge_control_core::paging::{CauseKind, SuppressionReason};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::wire::{MissedReason, Outcome, RefusalCode};
use strum::{AsRefStr, IntoStaticStr, VariantArray};

use hyperverge_control_store::agents::AgentState;
use hyperverge_control_store::retention;

/// The range of discriminants searched when listing a Protobuf enum's variants.
const PROTO_ENUM_RANGE: std::ops::RangeInclusive<i32> = 1..=255;

/// The HTTP status codes listed in `docs/openapi.json` and `api/src/problem.rs`.
const HTTP_STATUSES: [&str; 21] = [
    "200", "201", "202", "204", "303", "304", "400", "401", "403", "404", "405", "408", "409",
    "410", "412", "413", "415", "422", "429", "500", "503",
];

/// The rate limit that rejected a request.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum RequestLimit {
    Token,
    Address,
    Memory,
}

/// The outcome of an agent's connection handshake.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Handshake {
    Ok,
    Failed,
    /// The handshake timed out.
    Slow,
    /// The client was asked to validate its address.
    Retry,
    /// The connection was refused because too many handshakes were in progress.
    Full,
}

/// The outcome of an enrolment request.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Enrolment {
    Enrolled,
    /// The agent was already enrolled.
    Again,
    Refused,
    Malformed,
    Throttled,
}

/// The outcome of ingesting a row or an accepted batch.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum IngestOutcome {
    Stored,
    Duplicate,
    Refused,
}

pub use hyperverge_control_core::paging::Settlement as Settled;

/// The outcome of a delivery attempt.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Delivery {
    Accepted,
    Failed,
    Rejected,
    Gone,
    Unknown,
}

/// The component that retried a transaction.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum RetrySource {
    Ingest,
    Correlator,
}

/// Returns the label value for a check's outcome.
pub fn outcome(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Unspecified => "unspecified",
        Outcome::Ok => "ok",
        Outcome::Degraded => "degraded",
        Outcome::Fail => "fail",
        Outcome::Policy => "policy",
        Outcome::Unsupported => "unsupported",
    }
}

/// Returns the label value for the reason a scheduled check was missed.
pub fn missed_reason(reason: MissedReason) -> &'static str {
    match reason {
        MissedReason::Unspecified => "unspecified",
        MissedReason::Overload => "overload",
        MissedReason::Suspend => "suspend",
        MissedReason::Stopped => "stopped",
        MissedReason::SpoolFull => "spool_full",
    }
}

/// Returns the label value for a rejection sent to an agent.
pub fn rejection_code(code: RefusalCode) -> String {
    code.as_str_name().trim_start_matches("REFUSAL_CODE_").to_ascii_lowercase()
}

/// Returns all agent states, plus `lost` for enrolled agents that are offline.
pub fn agent_states() -> Vec<String> {
    variant_labels(AgentState::VARIANTS, AgentState::as_str).chain(["lost".to_owned()]).collect()
}

pub fn scopes() -> Vec<String> {
    variant_labels(Scope::VARIANTS, Scope::as_str).collect()
}

pub(super) fn statuses() -> Vec<String> {
    HTTP_STATUSES.map(str::to_owned).into()
}

pub(super) fn outcomes() -> Vec<String> {
    proto_enum_values(outcome)
}

pub(super) fn missed_reasons() -> Vec<String> {
    proto_enum_values(missed_reason)
}

pub(super) fn rejection_codes() -> Vec<String> {
    proto_enum_values(rejection_code)
}

/// Returns the possible outcomes for a batch: stored, duplicate or one of the rejection codes.
pub(super) fn batch_outcomes() -> Vec<String> {
    let accepted_labels = [IngestOutcome::Stored, IngestOutcome::Duplicate]
        .map(|variant| <&str>::from(variant).to_owned());
    accepted_labels
        .into_iter()
        .chain(proto_enum_values(|code: RefusalCode| code.as_str_name()))
        .collect()
}

pub(super) fn confirmation_skip_reasons() -> Vec<String> {
    variant_labels(SkipReason::VARIANTS, SkipReason::as_str).collect()
}

pub(super) fn suppression_reasons() -> Vec<String> {
    variant_labels(SuppressionReason::VARIANTS, SuppressionReason::as_str).collect()
}

pub(super) fn causes() -> Vec<String> {
    variant_labels(CauseKind::VARIANTS, CauseKind::as_str).collect()
}

/// Returns the label values for what can be flagged as unreliable: agents and regions, but not
/// monitors.
pub(super) fn fault_source_kinds() -> Vec<String> {
    [SubjectKind::Agent, SubjectKind::Region].map(|kind| kind.as_str().to_owned()).into()
}

pub(super) fn channel_kinds() -> Vec<String> {
    variant_labels(ChannelKind::VARIANTS, ChannelKind::as_str).collect()
}

pub(super) fn tables() -> Vec<String> {
    let other_tables = retention::RULES.iter().map(|table| table.name);
    std::iter::once("results").chain(other_tables).map(str::to_owned).collect()
}

/// Returns the label value for each variant of `E`.
pub(super) fn enum_values<E: VariantArray + Copy + Into<&'static str>>() -> Vec<String> {
    variant_labels(E::VARIANTS, Into::into).collect()
}

fn variant_labels<E: Copy>(
    variants: &'static [E],
    to_label: impl Fn(E) -> &'static str,
) -> impl Iterator<Item = String> {
    variants.iter().map(move |variant| to_label(*variant).to_owned())
}

/// Returns the label value for each variant of a Protobuf enum, except for 0 (unspecified).
fn proto_enum_values<E: TryFrom<i32>, W: Into<String>>(to_label: impl Fn(E) -> W) -> Vec<String> {
    PROTO_ENUM_RANGE
        .filter_map(|number| E::try_from(number).ok())
        .map(|variant| to_label(variant).into())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_documented_http_status_has_metric_label() {
        let document: serde_json::Value =
            serde_json::from_str(include_str!("../../../../docs/openapi.json")).expect("JSON");
        let paths = document["paths"].as_object().expect("paths").values();
        let operations = paths.flat_map(|path| path.as_object().expect("operations").values());
        let documented_statuses = operations
            .flat_map(|operation| operation["responses"].as_object().expect("some").keys());
        let documented_statuses =
            documented_statuses.filter(|status| *status != "default").map(String::as_str);

        // Parse the table in the module docs of `problem.rs`, whose rows look like `//! | 400 | …`.
        let problems = include_str!("../../../api/src/problem.rs").lines().filter_map(|line| {
            line.strip_prefix("//! | ")?
                .split(' ')
                .next()
                .filter(|status| status.parse::<u16>().is_ok())
        });

        let all_statuses: Vec<&str> = documented_statuses.chain(problems).collect();
        assert!(all_statuses.contains(&"201") && all_statuses.contains(&"503"), "{all_statuses:?}");
        for status in all_statuses {
            assert!(HTTP_STATUSES.contains(&status), "{status} has no series at the start");
        }
    }
}
