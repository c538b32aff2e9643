//! Adds hints to validation errors from deployment tests, where the user can't simply resubmit the
//! monitor.

use hyperverge_protocol::problem::FieldProblem;

const INLINE_SECRET_HINT: &str =
    "test its file with `hyperverge test -f`, with the value or `${VARIABLE}` there";

/// Pairs of an error message substring and the hint to append when it matches.
const HINTS: [(&str, &str); 5] = [
    ("must be given again", INLINE_SECRET_HINT),
    ("must be the secret itself", INLINE_SECRET_HINT),
    (
        "a secret that does not exist",
        "add it to the tested files as `kind: Secret`, with its `value`",
    ),
    (
        "to another host than its own",
        "add the tested host to its `hosts`: an admin does that for a stored secret, or put the secret with its `value` into the tested files",
    ),
    ("needs an admin", "use the token of an admin, or put `${VARIABLE}` in place of the secret"),
];

pub(super) fn append_hint(FieldProblem { field, rule }: FieldProblem) -> FieldProblem {
    match HINTS.iter().find(|(pattern, _)| rule.contains(pattern)) {
        Some((_, hint)) => FieldProblem { field, rule: format!("{rule}; {hint}") },
        None => FieldProblem { field, rule },
    }
}
