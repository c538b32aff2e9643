//! Adds hints to validation errors from deployment tests, where the user can't simply resubmit the
//! monitor.

use hyperverge_protocol::problem::FieldProblem;

const OWN_SECRET: &str =
    "test its file with `hyperverge test -f`, with the value or `${VARIABLE}` there";

/// Pairs of an error message substring and the hint to append when it matches.
const ADVICE: [(&str, &str); 5] = [
    ("must be given again", OWN_SECRET),
    ("must be the secret itself", OWN_SECRET),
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

pub(super) fn added(FieldProblem { field, rule }: FieldProblem) -> FieldProblem {
    match ADVICE.iter().find(|(part, _)| rule.contains(part)) {
        Some((_, advice)) => FieldProblem { field, rule: format!("{rule}; {advice}") },
        None => FieldProblem { field, rule },
    }
}
