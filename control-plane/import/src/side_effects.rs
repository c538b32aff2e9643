//! Heuristics for detecting GET requests with side effects, which a monitor would repeat on every
//! check.

use crate::name::to_kebab_case;

const MUTATING_VERBS: &str = "accept activate add approve ban block cancel clear close confirm create \
    deactivate delete destroy disable disconnect drop enable erase execute flush invalidate invite \
    join kick kill leave logoff logout publish purge reboot refresh regenerate reject reload remove \
    rename resend reset restart revoke rotate send set share shutdown signout start stop subscribe \
    terminate trigger truncate unblock uninstall unlink unlock unsubscribe update wipe";
/// Verbs that often appear as nouns at the end of a path, as in `/latest-update`.
const AMBIGUOUS_VERBS: [&str; 9] =
    ["block", "close", "drop", "invite", "set", "share", "start", "trigger", "update"];

/// Returns the mutating verb at the end of a path, as in `/apps.uninstall`, `/user/logout` or
/// `/deleteOrder/{id}`.
pub(crate) fn mutating_verb_in_path(path: &str) -> Option<&'static str> {
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    let is_literal = |segment: &&str| !segment.is_empty() && !segment.ends_with('}');
    let last_segment = path.split('/').rfind(is_literal).unwrap_or_default();
    let last_segment = last_segment
        .strip_suffix(".json")
        .or_else(|| last_segment.strip_suffix(".php"))
        .unwrap_or(last_segment);
    let name = to_kebab_case(last_segment.rsplit(['.', ':']).next().unwrap_or(last_segment));
    let name = name.replace("log-out", "logout").replace("sign-out", "signout");
    let action = query.split('&').find_map(|pair| pair.strip_prefix("action="));

    // In a path like `/block/{id}`, the word is a resource name rather than a verb.
    let is_noun = (path.ends_with('}') && AMBIGUOUS_VERBS.contains(&name.as_str()))
        || ["-count", "-history", "-list", "-status"].iter().any(|suffix| name.ends_with(suffix));
    let trailing_verb = name
        .rsplit('-')
        .next()
        .and_then(lookup_verb)
        .filter(|word| !AMBIGUOUS_VERBS.contains(word));
    let first_verb = if is_noun { None } else { leading_verb(&name) };
    first_verb.or(trailing_verb).or_else(|| leading_verb(action?))
}

/// Returns `true` if the path appears to issue credentials, like `/user/login` or `/oauth.access`.
pub(crate) fn issues_credentials(path: &str) -> bool {
    let last_segment =
        to_kebab_case(path.rsplit('/').find(|segment| !segment.is_empty()).unwrap_or_default());
    let is_credential_word = |word| ["credentials", "login", "signin", "token"].contains(&word);
    let is_lookup = last_segment == "credentials" || path.trim_end_matches('/').ends_with('}');
    last_segment.starts_with("oauth-") && path.contains("oauth.")
        || !is_lookup && last_segment.rsplit('-').next().is_some_and(is_credential_word)
}

/// Returns the mutating verb at the start of an operation ID or summary, as in `deleteOrder` or
/// `Revokes a token`.
pub(crate) fn mutating_verb_in_title(title: &str) -> Option<&'static str> {
    let name = to_kebab_case(title);
    let first_word = name.split('-').next()?;
    let conjugated_verb =
        first_word.strip_suffix('s').and_then(lookup_verb).filter(|_| title.contains(' '));
    lookup_verb(first_word).or(conjugated_verb).filter(|word| !AMBIGUOUS_VERBS.contains(word))
}

fn leading_verb(text: &str) -> Option<&'static str> {
    to_kebab_case(text).split('-').next().and_then(lookup_verb)
}

fn lookup_verb(word: &str) -> Option<&'static str> {
    MUTATING_VERBS.split(' ').find(|verb| *verb == word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_mutating_verbs_and_ignores_nouns() {
        for path in [
            "/apps.uninstall",
            "/user/logOut",
            "/deleteOrder/{id}",
            "/jobs/{id}:cancel",
            "/cache-clear",
            "/a?action=delete",
            "/job/start",
        ] {
            assert!(mutating_verb_in_path(path).is_some(), "{path}");
        }

        for path in [
            "/",
            "/updates",
            "/latest-update",
            "/delete/requests",
            "/block/{id}",
            "/restart_count",
            "/settings",
        ] {
            assert_eq!(mutating_verb_in_path(path), None, "{path}");
        }

        let paths = [
            "/user/login",
            "/oauth.access",
            "/runners/registration-token",
            "/tokens",
            "/users/{token}",
            "/credentials",
        ];
        assert_eq!(paths.map(issues_credentials), [true, true, true, false, false, false]);

        let titles =
            ["Revokes a token", "deleteOrder", "Updates of a shop", "invites_list", "List"];
        assert_eq!(
            titles.map(mutating_verb_in_title),
            [Some("revoke"), Some("delete"), None, None, None]
        );
    }
}
