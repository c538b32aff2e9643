//! "Did you mean" suggestions for unknown fields.

/// Maps field names used by other products to ours. A suggestion is only offered if its first
/// segment is a known field.
const SYNONYMS: [(&str, &str); 19] = [
    ("type", "kind"),
    ("host", "target"),
    ("hostname", "target"),
    ("address", "target"),
    ("frequency", "interval"),
    ("period", "interval"),
    ("tags", "labels"),
    ("channels", "notify"),
    ("alerts", "notify"),
    ("paused", "enabled"),
    ("active", "enabled"),
    ("retries", "policy.fail_after"),
    ("method", "http.method"),
    ("headers", "http.headers"),
    ("body", "http.body"),
    ("followredirects", "redirects"),
    ("statuscode", "status"),
    ("code", "status"),
    ("q", "text"),
];
/// Maximum number of known fields to list when there is no close match.
const LISTED: usize = 40;

/// Returns the error message for the unknown field `name`, suggesting an alternative from `known`
/// if possible.
pub(super) fn rule(name: &str, known: &[&str]) -> String {
    const UNKNOWN: &str = "is not a known field";
    let sent = plain(name);
    let is_here = |hint: &str| known.contains(&hint.split('.').next().unwrap_or(hint));
    let synonym = SYNONYMS.iter().find(|(other, hint)| *other == sent && is_here(hint));

    match synonym.map(|(_, hint)| *hint).or_else(|| nearest(name, known)) {
        Some(hint) => format!("{UNKNOWN}; did you mean `{hint}`?"),
        None if (1..=LISTED).contains(&known.len()) => {
            format!("{UNKNOWN}; the known ones are `{}`", known.join("`, `"))
        }
        None => UNKNOWN.to_owned(),
    }
}

/// Returns the entry in `known` that `name` is most likely a misspelling of.
pub(crate) fn nearest<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let sent = plain(name);
    let distances = known.iter().map(|it| (strsim::damerau_levenshtein(&plain(it), &sent), *it));
    let (distance, word) = distances.min()?;
    // Scale the tolerance with length, because two edits can turn a short word into an unrelated
    // one.
    (distance <= (word.len() / 4).clamp(1, 3)).then_some(word)
}

fn plain(name: &str) -> String {
    name.replace(['_', '-', ' '], "").to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_field_or_its_synonym_is_named() {
        let monitor =
            ["name", "kind", "target", "interval", "labels", "http", "assert", "depends_on"];
        for (sent, hint) in [
            ("nmae", "name"),
            ("dependsOn", "depends_on"),
            ("Intervall", "interval"),
            ("tags", "labels"),
            ("headers", "http.headers"),
        ] {
            assert_eq!(
                rule(sent, &monitor),
                format!("is not a known field; did you mean `{hint}`?")
            );
        }
        assert_eq!(
            rule("alert", &["assert", "name"]),
            "is not a known field; the known ones are `assert`, `name`"
        );
        assert_eq!(
            rule("statusCode", &["rcode", "status"]),
            "is not a known field; did you mean `status`?"
        );
    }
}
