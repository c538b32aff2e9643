//! Parses an identity provider's claims from the ID token and the UserInfo response.
//!
//! Claims are handled as untyped JSON, because the name of the groups claim is configurable and
//! providers use different types for the same claim.

use serde_json::Value;

/// An identity provider's claims about a user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claims {
    pub address: Option<Address>,
    /// Google's `hd` claim: the domain of the company that manages the account.
    pub hosted_domain: Option<String>,
    pub groups: Groups,
}

/// A lowercased email address whose syntax has not been validated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    pub text: String,
    pub proof: Proof,
}

/// Whether the provider has verified that the email address belongs to the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    Verified,
    /// The provider didn't report whether the address is verified.
    Unstated,
    Unverified,
    /// The value is a username that looks like an email address.
    UserName,
}

/// The user's group memberships, as reported by the provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Groups {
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
    pub fn read(sources: &[Value], groups_claim: &str, is_complete: bool) -> Self {
        let is_overage = |source: &Value| {
            source["_claim_names"].get(groups_claim).is_some()
                || groups_claim == "groups" && flag(&source["hasgroups"]) == Some(true)
        };
        let groups = match sources.iter().find_map(|source| groups(source, groups_claim)) {
            Some(groups) => Groups::Listed(groups),
            None if sources.iter().any(is_overage) => Groups::TooMany,
            None if is_complete => Groups::Absent,
            None => Groups::Unavailable,
        };
        let hosted_domain = sources.iter().find_map(|source| text(source, "hd"));
        Self { address: address(sources), hosted_domain, groups }
    }
}

fn address(sources: &[Value]) -> Option<Address> {
    let Some(email) = sources.iter().find_map(|source| text(source, "email")) else {
        let claims = ["preferred_username", "upn"].into_iter();
        let mut names =
            claims.flat_map(|claim| sources.iter().filter_map(move |one| text(one, claim)));
        let text = names.find(|name| name.contains('@'))?;
        return Some(Address { text, proof: Proof::UserName });
    };

    // Only use the verification flag from a source that contains the same address.
    let mut naming = sources.iter().filter(|source| text(source, "email").as_ref() == Some(&email));
    let stated = |source: &Value| flag(&source["email_verified"]).or(flag(&source["xms_edov"]));
    let proof = match naming.find_map(stated) {
        Some(true) => Proof::Verified,
        Some(false) => Proof::Unverified,
        None => Proof::Unstated,
    };
    Some(Address { text: email, proof })
}

/// Parses the groups in `claim`, which is a claim name or a path such as `realm_access.roles`. The
/// literal name is tried first, because Auth0's claim names contain dots.
fn groups(source: &Value, claim: &str) -> Option<Vec<String>> {
    let nested = || claim.split('.').try_fold(source, |value, name| value.get(name));
    match source.get(claim).or_else(nested)? {
        Value::Array(list) => Some(list.iter().filter_map(Value::as_str).map(Into::into).collect()),
        Value::String(group) => Some(vec![group.clone()]),
        // Zitadel sends an object with one key per role.
        Value::Object(roles) => Some(roles.keys().cloned().collect()),
        Value::Null | Value::Bool(_) | Value::Number(_) => None,
    }
}

/// Returns a string claim, trimmed and lowercased. Only ASCII is lowercased, so that the Kelvin
/// sign can't become a `k`.
fn text(source: &Value, claim: &str) -> Option<String> {
    let text = source[claim].as_str()?.trim();
    (!text.is_empty()).then(|| text.to_ascii_lowercase())
}

fn flag(value: &Value) -> Option<bool> {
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

    fn proof(sources: &[Value]) -> Option<Proof> {
        Claims::read(sources, "groups", true).address.map(|address| address.proof)
    }

    #[test]
    fn proof_belongs_to_the_address_of_its_source() {
        let thin = json!({ "email": "Ann@example.com" });
        let info = |email| json!({ "email": email, "email_verified": "True" });
        assert_eq!(proof(&[thin.clone(), info("ann@example.com")]), Some(Proof::Verified));
        assert_eq!(proof(&[thin, info("eve@example.com")]), Some(Proof::Unstated));
        let unverified = json!({ "email": "a@example.com", "email_verified": "false" });
        assert_eq!(proof(&[unverified]), Some(Proof::Unverified));
        let named = json!({ "preferred_username": "a@example.com", "email_verified": true });
        assert_eq!(proof(&[named]), Some(Proof::UserName));
        assert_eq!(proof(&[json!({ "preferred_username": "ann" })]), None);
    }

    #[test]
    fn groups_are_read_in_each_form() {
        let ops = Groups::Listed(vec!["ops".to_owned()]);
        for (claim, source, expected) in [
            ("groups", json!({ "groups": "ops" }), ops.clone()),
            ("realm_access.roles", json!({ "realm_access": { "roles": ["ops"] } }), ops.clone()),
            ("https://a.example/roles", json!({ "https://a.example/roles": ["ops"] }), ops.clone()),
            ("roles", json!({ "roles": { "ops": { "1": "acme" } } }), ops),
            ("groups", json!({ "_claim_names": { "groups": "src1" } }), Groups::TooMany),
            ("roles", json!({ "_claim_names": { "groups": "src1" } }), Groups::Absent),
        ] {
            assert_eq!(Claims::read(&[source], claim, true).groups, expected, "{claim}");
        }
        assert_eq!(Claims::read(&[], "groups", false).groups, Groups::Unavailable);
    }
}
