//! Determines an SSO user's role, at sign-in and during the daily check.
//!
//! | User | Result |
//! |---|---|
//! | Is an owner | Remains an owner |
//! | Is outside the allowed domains | No access |
//! | Belongs to groups that map to roles | The highest of those roles |
//! | Has a role assigned by an admin | Keeps that role |
//! | Any other user | The default role, or no access |

use super::{Claims, Groups, Proof, Refusal, Role};
use crate::words::words;

/// The `[oidc]` settings that control access.
#[derive(Debug, Clone, Default)]
pub struct Policy {
    pub groups: Vec<(String, Role)>,
    pub default_role: Option<Role>,
    /// Allowed email domains, in lower case. An empty list allows every domain.
    pub domains: Vec<String>,
    /// Whether the `hd` claim is required. Anyone can create a personal Google account with a
    /// company address, and only `hd` proves that the company manages the account.
    pub needs_hosted_domain: bool,
}

/// How a user's role was assigned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RoleSource {
    Group,
    Default,
    Admin,
}
words!(RoleSource, "source of a role", Group = "group", Default = "default", Admin = "admin");

/// A user's role and how it was assigned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Membership {
    pub role: Role,
    pub source: RoleSource,
}

/// The result of evaluating a provider's claims against the access policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    Admit(Membership),
    /// Revokes the user's existing access.
    Revoke(Refusal),
    /// Rejects this sign-in without changing the account.
    Refuse(Refusal),
}

impl Policy {
    /// Evaluates a user's claims. `current` is the user's membership, or `None` if they have no
    /// account.
    pub fn judge(&self, claims: &Claims, present: Option<Membership>) -> Decision {
        if let Some(owner) = present.filter(|present| present.role == Role::Owner) {
            return Decision::Admit(owner);
        }

        match self.allows_domain(claims) {
            Some(false) => return Decision::Revoke(Refusal::Domain),
            None if present.is_none() => return Decision::Refuse(Refusal::Domain),
            // An existing member has already proved their domain, so inconclusive claims are
            // accepted.
            Some(true) | None => {}
        }

        if let Some(role) = self.role_of_groups(&claims.groups) {
            return Decision::Admit(Membership { role, source: RoleSource::Group });
        }

        let unknown = match claims.groups {
            _ if self.groups.is_empty() => None,
            Groups::TooMany => Some(Refusal::TooManyGroups),
            Groups::Unavailable => Some(Refusal::GroupsUnavailable),
            Groups::Listed(_) | Groups::Absent => None,
        };
        let source = present.map(|present| present.source);
        match (present, unknown, self.default_role) {
            (Some(present), ..) if source == Some(RoleSource::Admin) => Decision::Admit(present),
            (_, Some(why), _) if source == Some(RoleSource::Group) => Decision::Refuse(why),
            (.., Some(role)) => Decision::Admit(Membership { role, source: RoleSource::Default }),
            (_, Some(why), None) => Decision::Refuse(why),
            (_, None, None) => Decision::Revoke(Refusal::NoRole),
        }
    }

    fn role_of_groups(&self, groups: &Groups) -> Option<Role> {
        let Groups::Listed(theirs) = groups else { return None };
        self.groups.iter().filter(|(group, _)| theirs.contains(group)).map(|(_, role)| *role).max()
    }

    /// Returns whether the user's domain is allowed, or `None` if the claims neither prove an
    /// allowed domain nor contain a different one.
    fn allows_domain(&self, claims: &Claims) -> Option<bool> {
        if self.domains.is_empty() {
            return Some(true);
        }
        if let Some(domain) = &claims.hosted_domain {
            return Some(self.domains.contains(domain));
        }

        let address = claims.address.as_ref()?;
        let (_, domain) = address.text.rsplit_once('@')?;
        let is_allowed = !self.needs_hosted_domain && self.domains.iter().any(|one| one == domain);
        (!is_allowed || address.proof != Proof::Unverified).then_some(is_allowed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Decision::{Admit, Refuse, Revoke};
    use Role::{Admin, Editor, Owner, Viewer};
    use serde_json::{Value, json};

    fn claims(source: Value) -> Claims {
        Claims::read(&[source], "groups", true)
    }

    #[test]
    fn role_follows_groups_unless_an_admin_gave_it() {
        let of = |source| move |role| Membership { role, source };
        let [group, default, hand] =
            [RoleSource::Group, RoleSource::Default, RoleSource::Admin].map(of);
        let groups = vec![("dev".to_owned(), Editor), ("ops".to_owned(), Admin)];
        let overage = json!({ "hasgroups": true });

        for (default_role, said, present, expected) in [
            (None, json!({ "groups": ["dev", "ops"] }), None, Admit(group(Admin))),
            (None, json!({ "groups": ["dev"] }), Some(hand(Admin)), Admit(group(Editor))),
            (None, json!({ "groups": ["x"] }), Some(group(Admin)), Revoke(Refusal::NoRole)),
            (None, json!({}), Some(group(Admin)), Revoke(Refusal::NoRole)),
            (None, json!({}), Some(default(Viewer)), Revoke(Refusal::NoRole)),
            (None, json!({}), Some(group(Owner)), Admit(group(Owner))),
            (Some(Viewer), json!({}), Some(group(Admin)), Admit(default(Viewer))),
            (Some(Viewer), json!({}), Some(hand(Editor)), Admit(hand(Editor))),
            (Some(Viewer), overage.clone(), Some(group(Admin)), Refuse(Refusal::TooManyGroups)),
            (None, overage, None, Refuse(Refusal::TooManyGroups)),
        ] {
            let policy = Policy { groups: groups.clone(), default_role, ..Policy::default() };
            assert_eq!(
                policy.judge(&claims(said.clone()), present),
                expected,
                "{said} {present:?}"
            );
        }
    }

    #[test]
    fn unverified_address_keeps_no_lost_access() {
        let (domains, groups) = (vec!["example.com".to_owned()], vec![("ops".to_owned(), Admin)]);
        let policy = Policy { domains, groups, ..Policy::default() };
        let admin = Membership { role: Admin, source: RoleSource::Group };
        for (email, groups, expected) in [
            ("ann@example.com", ["ops"], Admit(admin)),
            ("ann@example.com", ["x"], Revoke(Refusal::NoRole)),
            ("ann@example.org", ["ops"], Revoke(Refusal::Domain)),
        ] {
            let said = json!({ "email": email, "email_verified": false, "groups": groups });
            assert_eq!(policy.judge(&claims(said), Some(admin)), expected, "{email}");
        }
    }

    #[test]
    fn google_account_needs_the_hosted_domain() {
        let domains = vec!["example.com".to_owned()];
        let mut policy = Policy { domains, default_role: Some(Viewer), ..Policy::default() };
        let admits = |policy: &Policy, said| matches!(policy.judge(&claims(said), None), Admit(_));
        let private = json!({ "email": "ann@example.com", "email_verified": true });
        assert!(admits(&policy, private.clone()));
        assert!(!admits(&policy, json!({ "email": "ann@not-example.com" })));
        assert!(!admits(&policy, json!({ "email": "ann@example.com", "email_verified": false })));
        assert!(!admits(&policy, json!({ "email": "ann@example.com", "hd": "example.org" })));

        policy.needs_hosted_domain = true;
        assert!(!admits(&policy, private));
        assert!(admits(&policy, json!({ "email": "ann@alias.example", "hd": "Example.com" })));
    }
}
