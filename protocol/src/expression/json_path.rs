//! Explains how to write a JSONPath query in CEL.

/// Returns the end of the error message for an invalid expression, if it contains a JSONPath query.
/// Only the path is quoted, because the rest of the expression may contain a secret.
pub(super) fn hint(source: &str) -> Option<String> {
    let before_strings = source.split(['"', '\'']).next()?;
    let (_, rest) = before_strings.split_once('$')?;
    if !rest.starts_with(['.', '[']) {
        return None;
    }

    let path = rest.split(|c: char| c.is_whitespace() || "=!<>)".contains(c)).next()?;
    let is_simple = |c: char| c.is_ascii_alphanumeric() || "_.[]".contains(c);
    let advice = if path.chars().all(is_simple) && !path.contains("..") && !path.ends_with('[') {
        let equivalent = match path.strip_suffix(".length") {
            Some(list) => format!("size(response.json(){list})"),
            None => format!("response.json(){path}"),
        };
        // An assertion must be true or false, so a path alone isn't enough.
        let comparison =
            if source.trim() == format!("${path}") { ", and compare it with == or >" } else { "" };
        format!("write {equivalent} instead of ${path}{comparison}")
    } else {
        "write response.json() instead of $, as in response.json()[\"db-pool\"].size > 0 or \
         response.json().items.all(item, item.ok)"
            .to_owned()
    };
    Some(format!(", not JSONPath: {advice}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hint_translates_the_path_and_omits_values() {
        let expected = ", not JSONPath: write response.json().db[0].state instead of $.db[0].state";
        for source in ["$.db[0].state==\"hunter2\"", "size($.db[0].state) > 1"] {
            assert_eq!(hint(source).as_deref(), Some(expected), "{source}");
        }
        for source in ["$.items[*].ok", "$['db-pool']", "$..ok", "$.db-pool"] {
            assert!(hint(source).unwrap().contains("instead of $, as in"), "{source}");
        }
        let advice = hint("$.items.length").unwrap();
        assert!(advice.contains("size(response.json().items)") && advice.contains("compare it"));
        assert_eq!(hint("response.body.contains('$.secret'"), None);
    }
}
