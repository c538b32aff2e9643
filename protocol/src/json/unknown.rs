//! Suggests a known field for an unknown one.

/// Names in other products, each with its field here. A suggestion must begin with a known field.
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
/// How many known fields the error lists if none is similar.
const LISTED: usize = 40;

/// The rule for the field `name`, which is not one of the fields `known`.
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

/// The word of `known` that `name` is probably meant to be.
pub(crate) fn nearest<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let sent = plain(name);
    let distances = known.iter().map(|it| (strsim::damerau_levenshtein(&plain(it), &sent), *it));
    let (distance, word) = distances.min()?;
    // Two changes turn a short word into another word.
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
