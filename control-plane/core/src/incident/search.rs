//! Interprets search text that was copied from an alert.

/// Returns the name of the monitor, host or region that an alert's headline is about, or `None` if
/// `text` doesn't look like a headline. The rest of a headline can differ from the incident's summary.
pub fn headline_subject(text: &str) -> Option<&str> {
    let untagged =
        text.split_once("] ").filter(|_| text.contains('[')).map_or(text, |(_, rest)| rest);
    let subject = untagged.split_once(": ").map_or(untagged, |(subject, _)| subject);
    let subject = match subject.split_once(" monitors ") {
        Some((count, cause)) if count.parse::<u32>().is_ok() => cause.rsplit(' ').next()?,
        _ if subject.contains(" dependent monitor") => subject.rsplit_once(" and ")?.0,
        _ => subject,
    };
    Some(subject.trim()).filter(|subject| !subject.is_empty() && *subject != text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subject_is_found_in_each_kind_of_headline() {
        for (headline, expected) in [
            ("[DOWN] shop: HTTP 500 in all 3 regions", Some("shop")),
            ("Re: [RESOLVED] Shop (EU): recovered after 6m", Some("Shop (EU)")),
            ("shop: HTTP 503 in local", Some("shop")),
            ("[DOWN] 4 monitors on the host a.example: web-3, web-2 (reset)", Some("a.example")),
            ("4 monitors checked from eu-west", Some("eu-west")),
            ("[DOWN] gateway and 3 dependent monitors (connection refused)", Some("gateway")),
            ("[OFFLINE] region eu-west", Some("region eu-west")),
            ("HTTP 503", None),
        ] {
            assert_eq!(headline_subject(headline), expected, "{headline}");
        }
    }
}
