//! Compares labels.
//!
//! Routes, silences and maintenance windows all select monitors by label, with the same rules.
//! Every wanted label must exist with exactly that value. [`ANY`] matches any value.

use super::limits::MATCH_LABELS;
use hyperverge_protocol::limits::NAME_BYTES;
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;

/// Labels by name.
pub type Labels = BTreeMap<String, String>;

/// Matches any value, or any monitor.
pub const ANY: &str = "*";

/// Why a wanted label does not match.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LabelMismatch {
    #[error("it has no label {name}")]
    Absent { name: String },
    #[error("its label {name} is `{is}` and not `{wanted}`")]
    Other { name: String, is: String, wanted: String },
}

/// The labels of `wanted` that do not match `present`.
pub(super) fn mismatches<'a>(
    wanted: &'a Labels,
    present: &'a Labels,
) -> impl Iterator<Item = LabelMismatch> + 'a {
    wanted.iter().filter_map(|(name, wanted)| match present.get(name) {
        None => Some(LabelMismatch::Absent { name: name.clone() }),
        Some(is) if wanted == ANY || wanted == is => None,
        Some(is) => Some(LabelMismatch::Other {
            name: name.clone(),
            is: is.clone(),
            wanted: wanted.clone(),
        }),
    })
}

/// Checks `wanted`, the value of `field`, by the rules for a monitor's labels.
pub fn check(wanted: &Labels, field: &str) -> Vec<FieldProblem> {
    if wanted.len() > MATCH_LABELS {
        let rule = format!("must be at most {MATCH_LABELS} labels");
        return vec![FieldProblem::new(field, rule)];
    }
    let fits =
        |text: &str| (1..=NAME_BYTES).contains(&text.len()) && !text.chars().any(char::is_control);
    wanted
        .iter()
        .filter(|(name, value)| !fits(name) || !fits(value))
        .map(|(name, _)| {
            let rule = "must have a name and a value of 1 to 63 bytes without control characters";
            FieldProblem::new(format!("{field}.{name}"), rule)
        })
        .collect()
}

/// Whether `labels` have all that are `wanted`.
pub fn has_labels(labels: &Labels, wanted: &Labels) -> bool {
    mismatches(wanted, labels).next().is_none()
}
