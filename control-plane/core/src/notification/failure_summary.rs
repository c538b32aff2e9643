//! Summarises a check's failure details for alert subjects and incident summaries.

use hyperverge_protocol::failure::{FailureDetails, Observed};
use hyperverge_protocol::redaction::excerpt;

/// Returns what a check observed, such as `answers 500`. Values over `max_chars` are omitted.
pub(super) fn summarise(failure: &FailureDetails, max_chars: usize) -> Option<String> {
    let observed = failure.observed.as_ref()?;
    let context: String = failure.context.iter().map(ToString::to_string).collect();
    let summary = if context.is_empty() {
        describe_in_present_tense(observed)
    } else {
        format!("{context}{observed}")
    };

    match observed {
        Observed::FailedAddresses { .. } => Some(observed.to_string()),
        Observed::SchemaViolation { .. } => Some(excerpt(&summary, 3 * max_chars)),
        _ if summary.chars().count() > max_chars => None,
        Observed::ResponseTime { slow_phase: Some(phase), .. } => {
            Some(format!("{summary}, mostly {phase}"))
        }
        _ => Some(summary),
    }
}

/// Describes an observed value as a phrase that can follow the monitor's name, such as
/// `answers 500`.
fn describe_in_present_tense(observed: &Observed) -> String {
    match observed {
        Observed::HttpStatus(status) => format!("answers {status}"),
        Observed::DnsRcode(rcode) => format!("answers {rcode}"),
        Observed::DnsAuthoritative(true) => "answers with authority (AA)".to_owned(),
        Observed::DnsAuthoritative(false) => "answers without authority (AA)".to_owned(),
        Observed::ResponseTime { ms, .. } => format!("takes {ms} ms"),
        Observed::SchemaViolation { problem } => problem.clone(),
        _ => observed.to_string(),
    }
}
