//! Adds hints to validation errors from deployment tests, where the user can't simply resubmit the
//! monitor.

use hyperverge_control_core::secrets::MUST_BE_REENTERED;
use hyperverge_protocol::problem::FieldProblem;

const INLINE_SECRET_HINT: &str =
    "put the value or a `${VARIABLE}` in the monitor's file and run `hyperverge test -f`";

/// Pairs of an error message substring and the hint to append when it matches.
const HINTS: [(&str, &str); 5] = [
    (MUST_BE_REENTERED, INLINE_SECRET_HINT),
    ("must be the actual secret", INLINE_SECRET_HINT),
    (
        "a secret that does not exist",
        "define it in the files under test as `kind: Secret`, with a `value`",
    ),
    (
        "outside its allowed hosts",
        "ask an admin to add the host to the secret's `hosts`, or define the secret with a \
         `value` in the files under test",
    ),
    (
        "by an admin, because",
        "use an admin's API token, or replace the secret with a `${VARIABLE}`",
    ),
];

pub(super) fn append_hint(FieldProblem { field, rule }: FieldProblem) -> FieldProblem {
    match HINTS.iter().find(|(pattern, _)| rule.contains(pattern)) {
        Some((_, hint)) => FieldProblem { field, rule: format!("{rule}; {hint}") },
        None => FieldProblem { field, rule },
    }
}
