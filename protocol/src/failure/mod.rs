//! Structured details of a check that did not succeed.
//!
//! A result's message is only for display. Anything that code needs to know about a failure goes in
//! [`FailureDetails`], so that rewording a message can't change alerts or redaction. Results without
//! details are handled by [`crate::legacy`].

mod message;
mod observed;

pub use message::{FailureMessage, MessageMetadata};
pub(crate) use message::{QuotedValue, UntrustedParts};
pub use observed::{Context, Observed, SlowPhase};

use crate::limits::FAILURE_DETAILS_BYTES;
use crate::wire;
use prost::Message;
use serde::{Deserialize, Serialize};

/// Machine-readable details of a failed check. Sent and stored as JSON, so field names must not
/// change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailureDetails {
    /// The value that violated one of the monitor's rules.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed: Option<Observed>,
    /// Where in the check the failure happened, outermost first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub context: Vec<Context>,
    /// The server that responded, according to the monitor's `http.node_header`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The private IP address or host name that the agent's egress policy blocked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blocked_destination: Option<String>,
}

impl From<Observed> for FailureDetails {
    fn from(observed: Observed) -> Self {
        Self { observed: Some(observed), ..Self::default() }
    }
}

impl FailureDetails {
    /// Encodes the details for `wire::Details::failure_json`. Oversized details become empty.
    pub fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(self)
            .ok()
            .filter(|json| json.len() <= FAILURE_DETAILS_BYTES)
            .unwrap_or_else(|| b"{}".to_vec())
    }

    /// Returns the failure details of a result, or `None` if the agent sent none.
    ///
    /// Details that are invalid, or that use a variant from a newer version, are treated as empty,
    /// because the check must still be recorded as failed.
    pub fn from_wire(details: &wire::Details) -> Option<Self> {
        let json = &details.failure_json;
        (!json.is_empty()).then(|| Self::from_json(json).unwrap_or_default())
    }

    /// Like [`Self::from_wire`], for the encoded `wire::Details` of a stored result.
    pub fn from_stored(details: &[u8]) -> Option<Self> {
        Self::from_wire(&wire::Details::decode(details).ok()?)
    }

    fn from_json(json: &[u8]) -> Option<Self> {
        if json.len() > FAILURE_DETAILS_BYTES {
            return None;
        }
        let mut details: Self = serde_json::from_slice(json).ok()?;

        // PostgreSQL can't store NUL in text.
        let has_nul = details.strings_mut().any(|text| text.contains('\0'));
        (!has_nul).then_some(details)
    }

    /// Returns every string that needs redacting.
    pub(crate) fn strings_mut(&mut self) -> impl Iterator<Item = &mut String> {
        // Destructure every field, so that a new field can't be left unredacted by accident.
        let Self { observed, context, node, blocked_destination } = self;
        observed
            .iter_mut()
            .flat_map(Observed::strings_mut)
            .chain(context.iter_mut().filter_map(Context::string_mut))
            .chain(node)
            .chain(blocked_destination)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_failure_details_decode_as_empty() {
        assert_eq!(FailureDetails::from_wire(&wire::Details::default()), None);

        let oversized_json = format!(r#"{{"node":"{}"}}"#, "n".repeat(FAILURE_DETAILS_BYTES));
        for json in ["[", r#"{"node":"\u0000"}"#, r#"{"observed":"newer"}"#, &oversized_json] {
            let details =
                wire::Details { failure_json: json.to_owned().into(), ..Default::default() };
            assert_eq!(FailureDetails::from_wire(&details), Some(FailureDetails::default()));
        }
    }
}
