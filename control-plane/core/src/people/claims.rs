//! Parses an identity provider's claims from the ID token and the UserInfo response.
//!
//! Claims are handled as untyped JSON, because the name of the groups claim is configurable and
//! providers use different types for the same claim.

use serde_json::Value;

/// An identity provider's claims about a user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claims {
    pub email: Option<EmailClaim>,
    /// Google's `hd` claim: the domain of the company that manages the account.
    pub hosted_domain: Option<String>,
    pub groups: GroupsClaim,
}

/// A lowercased email address whose syntax has not been validated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EmailClaim {
    pub address: String,
    pub verification: EmailVerification,
}

/// Whether the provider has verified that the email address belongs to the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EmailVerification {
    Verified,
    /// The provider didn't report whether the address is verified.
    Unspecified,
    Unverified,
    /// The value is a username that looks like an email address.
    UserName,
}

/// The user's group memberships, as reported by the provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GroupsClaim {
    Listed(Vec<String>),
    /// The claim is missing. Many providers omit an empty list.
    Absent,
    /// The list was omitted because of its size, as Entra ID does above 200 groups.
    TooMany,
    /// The response that might contain the groups couldn't be fetched.
    Unavailable,
}

impl Claims {
    /// Parses `sources`, taking each claim from the first source that contains it. `is_complete`
    /// indicates whether all of the provider's sources were fetched.
    pub fn parse(sources: &[Value], groups_claim: &str, is_complete: bool) -> Self {
        let has_too_many_groups = |source: &Value| {
            source["_claim_names"].get(groups_claim).is_some()
                || groups_claim == "groups" && parse_bool(&source["hasgroups"]) == Some(true)
        };
        let groups = match sources.iter().find_map(|source| parse_groups(source, groups_claim)) {
            Some(groups) => GroupsClaim::Listed(groups),
            None if sources.iter().any(has_too_many_groups) => GroupsClaim::TooMany,
            None if is_complete => GroupsClaim::Absent,
            None => GroupsClaim::Unavailable,
        };
        let hosted_domain = sources.iter().find_map(|source| lowercase_claim(source, "hd"));
        Self { email: parse_email(sources), hosted_domain, groups }
    }
}

fn parse_email(sources: &[Value]) -> Option<EmailClaim> {
    let Some(email) = sources.iter().find_map(|source| lowercase_claim(source, "email")) else {
        let claims = ["preferred_username", "upn"].into_iter();
        let mut names = claims.flat_map(|claim| {
            sources.iter().filter_map(move |source| lowercase_claim(source, claim))
        });
        let username = names.find(|name| name.contains('@'))?;
        return Some(EmailClaim { address: username, verification: EmailVerification::UserName });
    };

    // Only use the verification flag from a source that contains the same address.
    let mut matching_sources =
        sources.iter().filter(|source| lowercase_claim(source, "email").as_ref() == Some(&email));
    let verified_flag =
        |source: &Value| parse_bool(&source["email_verified"]).or(parse_bool(&source["xms_edov"]));
    let verification = match matching_sources.find_map(verified_flag) {
        Some(true) => EmailVerification::Verified,
        Some(false) => EmailVerification::Unverified,
        None => EmailVerification::Unspecified,
    };
    Some(EmailClaim { address: email, verification })
}

/// Parses the groups in `claim`, which is a claim name or a path such as `realm_access.roles`. The
/// literal name is tried first, because Auth0's claim names contain dots.
fn parse_groups(source: &Value, claim: &str) -> Option<Vec<String>> {
    let find_nested_claim = || claim.split('.').try_fold(source, |value, name| value.get(name));
    match source.get(claim).or_else(find_nested_claim)? {
        Value::Array(list) => Some(list.iter().filter_map(Value::as_str).map(Into::into).collect()),
        Value::String(group) => Some(vec![group.clone()]),
        // Zitadel sends an object with one key per role.
        Value::Object(roles) => Some(roles.keys().cloned().collect()),
        Value::Null | Value::Bool(_) | Value::Number(_) => None,
    }
}

/// Returns a string claim, trimmed and lowercased. Only ASCII is lowercased, so that the Kelvin
/// sign can't become a `k`.
fn lowercase_claim(source: &Value, claim: &str) -> Option<String> {
    let text = source[claim].as_str()?.trim();
    (!text.is_empty()).then(|| text.to_ascii_lowercase())
}

fn parse_bool(value: &Value) -> Option<bool> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.eq_ignore_ascii_case("true") || text == "1"),
        other => Some(*other == true),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn email_verification(sources: &[Value]) -> Option<EmailVerification> {
        Claims::parse(sources, "groups", true).email.map(|address| address.verification)
    }

    #[test]
    fn email_verified_claim_applies_only_to_same_address() {
        let id_token = json!({ "email": "Ann@example.com" });
        let user_info = |email| json!({ "email": email, "email_verified": "True" });
        assert_eq!(
            email_verification(&[id_token.clone(), user_info("ann@example.com")]),
            Some(EmailVerification::Verified)
        );
        assert_eq!(
            email_verification(&[id_token, user_info("eve@example.com")]),
            Some(EmailVerification::Unspecified)
        );
        let unverified_claims = json!({ "email": "a@example.com", "email_verified": "false" });
        assert_eq!(email_verification(&[unverified_claims]), Some(EmailVerification::Unverified));
        let username_only =
            json!({ "preferred_username": "a@example.com", "email_verified": true });
        assert_eq!(email_verification(&[username_only]), Some(EmailVerification::UserName));
        assert_eq!(email_verification(&[json!({ "preferred_username": "ann" })]), None);
    }

    #[test]
    fn parses_all_group_claim_formats() {
        let ops = GroupsClaim::Listed(vec!["ops".to_owned()]);
        for (claim, source, expected) in [
            ("groups", json!({ "groups": "ops" }), ops.clone()),
            ("realm_access.roles", json!({ "realm_access": { "roles": ["ops"] } }), ops.clone()),
            ("https://a.example/roles", json!({ "https://a.example/roles": ["ops"] }), ops.clone()),
            ("roles", json!({ "roles": { "ops": { "1": "acme" } } }), ops),
            ("groups", json!({ "_claim_names": { "groups": "src1" } }), GroupsClaim::TooMany),
            ("roles", json!({ "_claim_names": { "groups": "src1" } }), GroupsClaim::Absent),
        ] {
            assert_eq!(Claims::parse(&[source], claim, true).groups, expected, "{claim}");
        }
        assert_eq!(Claims::parse(&[], "groups", false).groups, GroupsClaim::Unavailable);
    }
}
