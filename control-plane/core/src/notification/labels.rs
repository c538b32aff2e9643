//! Label selectors.
//!
//! Routes, silences and maintenance windows all select monitors in the same way: every label in the
//! selector must be present with exactly the given value. [`ANY`] matches any value.

use super::limits::MATCH_LABELS;
use hyperverge_protocol::limits::MAX_NAME_BYTES;
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;

/// A map from label names to values.
pub type Labels = BTreeMap<String, String>;

/// The wildcard that matches any label value or any monitor.
pub const ANY: &str = "*";

/// The reason why a label in a selector didn't match.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LabelMismatch {
    #[error("it has no label {name}")]
    Absent { name: String },
    #[error("its label {name} is `{is}` and not `{wanted}`")]
    Other { name: String, is: String, wanted: String },
}

/// Returns a mismatch for each label in `selector` that `labels` doesn't satisfy.
pub(super) fn mismatches<'a>(
    wanted: &'a Labels,
    present: &'a Labels,
) -> impl Iterator<Item = LabelMismatch> + 'a {
    wanted.iter().filter_map(|(name, expected)| match present.get(name) {
        None => Some(LabelMismatch::Absent { name: name.clone() }),
        Some(actual) if expected == ANY || expected == actual => None,
        Some(actual) => Some(LabelMismatch::Other {
            name: name.clone(),
            is: actual.clone(),
            wanted: expected.clone(),
        }),
    })
}

/// Validates the label selector in `field`, using the same rules as for a monitor's labels.
pub fn check(wanted: &Labels, field: &str) -> Vec<FieldProblem> {
    if wanted.len() > MATCH_LABELS {
        let rule = format!("must be at most {MATCH_LABELS} labels");
        return vec![FieldProblem::new(field, rule)];
    }

    let fits =
        |text: &str| (1..=MAX_NAME_BYTES).contains(&text.len()) && !text.chars().any(char::is_control);
    wanted
        .iter()
        .filter(|(name, value)| !fits(name) || !fits(value))
        .map(|(name, _)| {
            let rule = "must have a name and a value of 1 to 63 bytes without control characters";
            FieldProblem::new(format!("{field}.{name}"), rule)
        })
        .collect()
}

/// Returns `true` if `labels` satisfies every label in `selector`.
pub fn has_labels(labels: &Labels, wanted: &Labels) -> bool {
    mismatches(wanted, labels).next().is_none()
}
