//! The values of labels.
//!
//! A counter must show 0 before its first event, because `increase()` does not count the step from
//! "no series" to 1. So the catalogue creates every series at the start, from the enums below and
//! those of the code that counts. A new variant gets its series automatically.

use hyperverge_control_core::correlation::Scope;
use hyperverge_control_core::correlation::confirmation::SkipReason;
use hyperverge_control_core::notification::ChannelKind;
use hyperverge_control_core::paging::{CauseKind, SuppressionReason};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::wire::{MissedReason, Outcome, RefusalCode};
use strum::{AsRefStr, IntoStaticStr, VariantArray};

use hyperverge_control_store::agents::AgentState;
use hyperverge_control_store::retention;

/// The possible numbers of an enum on the wire.
const WIRE_NUMBERS: std::ops::RangeInclusive<i32> = 1..=255;

/// The statuses in `docs/openapi.json` and `api/src/problem.rs`.
const HTTP_STATUSES: [&str; 21] = [
    "200", "201", "202", "204", "303", "304", "400", "401", "403", "404", "405", "408", "409",
    "410", "412", "413", "415", "422", "429", "500", "503",
];

/// The limit that refused a request.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum RequestLimit {
    Token,
    Address,
    Memory,
}

/// How the connection of an agent began.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Handshake {
    Ok,
    Failed,
    /// It took too long.
    Slow,
    /// The client must first prove its address.
    Retry,
    /// Too many handshakes are under way.
    Full,
}

/// The result of a request to enrol.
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

/// The result of a row, or of a batch that was not refused.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Stored {
    Stored,
    Duplicate,
    Refused,
}

pub use hyperverge_control_core::paging::Settlement as Settled;

/// How a delivery attempt ended.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Delivery {
    Accepted,
    Failed,
    Rejected,
    Gone,
    Unknown,
}

/// The task that repeats a transaction.
#[derive(Debug, Clone, Copy, VariantArray, AsRefStr, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Retrying {
    Ingest,
    Correlator,
}

/// The label of a check's outcome.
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

/// The label of the reason for a missed slot.
pub fn missed(reason: MissedReason) -> &'static str {
    match reason {
        MissedReason::Unspecified => "unspecified",
        MissedReason::Overload => "overload",
        MissedReason::Suspend => "suspend",
        MissedReason::Stopped => "stopped",
        MissedReason::SpoolFull => "spool_full",
    }
}

/// The label of a refusal that an agent gets.
pub fn refusal(code: RefusalCode) -> String {
    code.as_str_name().trim_start_matches("REFUSAL_CODE_").to_ascii_lowercase()
}

/// The states of agents, with `lost` for enrolled agents that are offline.
pub fn agent_states() -> Vec<String> {
    of(AgentState::VARIANTS, AgentState::as_str).chain(["lost".to_owned()]).collect()
}

pub fn scopes() -> Vec<String> {
    of(Scope::VARIANTS, Scope::as_str).collect()
}

pub(super) fn statuses() -> Vec<String> {
    HTTP_STATUSES.map(str::to_owned).into()
}

pub(super) fn outcomes() -> Vec<String> {
    wire(outcome)
}

pub(super) fn missed_reasons() -> Vec<String> {
    wire(missed)
}

pub(super) fn refusals() -> Vec<String> {
    wire(refusal)
}

/// A batch is stored, a duplicate, or refused with a code.
pub(super) fn batches() -> Vec<String> {
    let taken = [Stored::Stored, Stored::Duplicate].map(|word| <&str>::from(word).to_owned());
    taken.into_iter().chain(wire(|code: RefusalCode| code.as_str_name())).collect()
}

pub(super) fn confirmation_skip_reasons() -> Vec<String> {
    of(SkipReason::VARIANTS, SkipReason::as_str).collect()
}

pub(super) fn suppression_reasons() -> Vec<String> {
    of(SuppressionReason::VARIANTS, SuppressionReason::as_str).collect()
}

pub(super) fn causes() -> Vec<String> {
    of(CauseKind::VARIANTS, CauseKind::as_str).collect()
}

/// Agents and regions. Monitors cannot be distrusted.
pub(super) fn voters() -> Vec<String> {
    [SubjectKind::Agent, SubjectKind::Region].map(|kind| kind.as_str().to_owned()).into()
}

pub(super) fn channel_kinds() -> Vec<String> {
    of(ChannelKind::VARIANTS, ChannelKind::as_str).collect()
}

pub(super) fn tables() -> Vec<String> {
    let others = retention::TABLES.iter().map(|table| table.name);
    std::iter::once("results").chain(others).map(str::to_owned).collect()
}

/// Every value of an enum in this file.
pub(super) fn words<E: VariantArray + Copy + Into<&'static str>>() -> Vec<String> {
    of(E::VARIANTS, Into::into).collect()
}

fn of<E: Copy>(
    variants: &'static [E],
    word: impl Fn(E) -> &'static str,
) -> impl Iterator<Item = String> {
    variants.iter().map(move |variant| word(*variant).to_owned())
}

/// The values of an enum on the wire, without 0, which means unspecified.
fn wire<E: TryFrom<i32>, W: Into<String>>(word: impl Fn(E) -> W) -> Vec<String> {
    WIRE_NUMBERS.filter_map(|number| E::try_from(number).ok()).map(|one| word(one).into()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_status_of_the_api_is_known() {
        let document: serde_json::Value =
            serde_json::from_str(include_str!("../../../../docs/openapi.json")).expect("JSON");
        let paths = document["paths"].as_object().expect("paths").values();
        let operations = paths.flat_map(|path| path.as_object().expect("operations").values());
        let documented =
            operations.flat_map(|one| one["responses"].as_object().expect("some").keys());
        let documented = documented.filter(|status| *status != "default").map(String::as_str);
        // The table at the head of that file: `//! | 400 | …`.
        let problems = include_str!("../../../api/src/problem.rs").lines().filter_map(|line| {
            line.strip_prefix("//! | ")?
                .split(' ')
                .next()
                .filter(|status| status.parse::<u16>().is_ok())
        });
        let all: Vec<&str> = documented.chain(problems).collect();
        assert!(all.contains(&"201") && all.contains(&"503"), "{all:?}");
        for status in all {
            assert!(HTTP_STATUSES.contains(&status), "{status} has no series at the start");
        }
    }
}
