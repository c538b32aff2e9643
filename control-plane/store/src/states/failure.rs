//! Encodes the `failure` column of `region_states`.
//!
//! The details are stored with the checksum of the row's message, and ignored if it doesn't match.
//! Stored rows have this format, and 0.6.0 replicas require it.

use crate::damage;
use hyperverge_control_core::correlation::StateRow;
use hyperverge_protocol::failure::FailureDetails;

pub(super) fn encode(row: &StateRow) -> Option<String> {
    let failure = row.failure.as_ref()?;
    serde_json::to_string(&(checksum(row.message.as_deref()), failure)).ok()
}

pub(crate) fn decode(column: Option<String>, message: Option<&str>) -> Option<Box<FailureDetails>> {
    let (stored_checksum, failure): (u32, _) = serde_json::from_str(&column?)
        .inspect_err(|error| damage::report("failure", None, error))
        .ok()?;
    (stored_checksum == checksum(message)).then_some(failure)
}

fn checksum(message: Option<&str>) -> u32 {
    crc32fast::hash(message.unwrap_or_default().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_details_are_ignored_after_message_changes() {
        let column = Some(format!(r#"[{},{{"node":"web-3"}}]"#, checksum(Some("first"))));
        assert!(decode(column.clone(), Some("first")).is_some());
        assert_eq!(decode(column, Some("second")), None);
    }
}
