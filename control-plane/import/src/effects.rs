//! Heuristics for detecting GET requests with side effects, which a monitor would repeat on every
//! check.

use crate::name::words;

const VERBS: &str = "accept activate add approve ban block cancel clear close confirm create \
    deactivate delete destroy disable disconnect drop enable erase execute flush invalidate invite \
    join kick kill leave logoff logout publish purge reboot refresh regenerate reject reload remove \
    rename resend reset restart revoke rotate send set share shutdown signout start stop subscribe \
    terminate trigger truncate unblock uninstall unlink unlock unsubscribe update wipe";
/// Verbs that often appear as nouns at the end of a path, as in `/latest-update`.
const ALSO_NOUNS: [&str; 9] =
    ["block", "close", "drop", "invite", "set", "share", "start", "trigger", "update"];

/// Returns the mutating verb at the end of a path, as in `/apps.uninstall`, `/user/logout` or
/// `/deleteOrder/{id}`.
pub(crate) fn in_path(path: &str) -> Option<&'static str> {
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    let is_fixed = |part: &&str| !part.is_empty() && !part.ends_with('}');
    let last = path.split('/').rfind(is_fixed).unwrap_or_default();
    let last = last.strip_suffix(".json").or_else(|| last.strip_suffix(".php")).unwrap_or(last);
    let name = words(last.rsplit(['.', ':']).next().unwrap_or(last));
    let name = name.replace("log-out", "logout").replace("sign-out", "signout");
    let action = query.split('&').find_map(|pair| pair.strip_prefix("action="));

    // In a path like `/block/{id}`, the word is a resource name rather than a verb.
    let is_noun = (path.ends_with('}') && ALSO_NOUNS.contains(&name.as_str()))
        || ["-count", "-history", "-list", "-status"].iter().any(|end| name.ends_with(end));
    let at_end = name.rsplit('-').next().and_then(verb).filter(|it| !ALSO_NOUNS.contains(it));
    let leading = if is_noun { None } else { first_word(&name) };
    leading.or(at_end).or_else(|| first_word(action?))
}

/// Returns `true` if the path appears to issue credentials, like `/user/login` or `/oauth.access`.
pub(crate) fn issues_credentials(path: &str) -> bool {
    let last = words(path.rsplit('/').find(|part| !part.is_empty()).unwrap_or_default());
    let is_issued = |word| ["credentials", "login", "signin", "token"].contains(&word);
    let is_listed = last == "credentials" || path.trim_end_matches('/').ends_with('}');
    last.starts_with("oauth-") && path.contains("oauth.")
        || !is_listed && last.rsplit('-').next().is_some_and(is_issued)
}

/// Returns the mutating verb at the start of an operation ID or summary, as in `deleteOrder` or
/// `Revokes a token`.
pub(crate) fn in_title(title: &str) -> Option<&'static str> {
    let name = words(title);
    let first = name.split('-').next()?;
    let conjugated = first.strip_suffix('s').and_then(verb).filter(|_| title.contains(' '));
    verb(first).or(conjugated).filter(|it| !ALSO_NOUNS.contains(it))
}

fn first_word(text: &str) -> Option<&'static str> {
    words(text).split('-').next().and_then(verb)
}

fn verb(word: &str) -> Option<&'static str> {
    VERBS.split(' ').find(|verb| *verb == word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verbs_count_and_nouns_do_not() {
        for path in [
            "/apps.uninstall",
            "/user/logOut",
            "/deleteOrder/{id}",
            "/jobs/{id}:cancel",
            "/cache-clear",
            "/a?action=delete",
            "/job/start",
        ] {
            assert!(in_path(path).is_some(), "{path}");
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
            assert_eq!(in_path(path), None, "{path}");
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
        assert_eq!(titles.map(in_title), [Some("revoke"), Some("delete"), None, None, None]);
    }
}
