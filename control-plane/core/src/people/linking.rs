//! Decides whether an SSO identity is linked to an existing account with the same email address.
//!
//! Many providers let users choose their address, so linking normally requires a verified address.
//! However, format 2 didn't mark the accounts that were created through SSO. For a limited time,
//! such a legacy account is also linked if the provider doesn't report whether the address is
//! verified.

use super::{Claims, Decision, Groups, Membership, Policy, Proof, Refusal, Role, RoleSource};
use crate::time::Timestamp;

/// An unlinked account in the provider's organisation whose email address matches the claims.
#[derive(Debug, Clone, Copy)]
pub struct LocalAccount {
    pub role: Role,
    pub has_second_factor: bool,
    /// Whether a legacy account is known to have its own password.
    pub had_password: bool,
    /// Deadline for linking without a verified address. Only set for legacy accounts.
    pub link_until: Option<Timestamp>,
}

impl Policy {
    /// Decides whether to link `account` to the identity in `claims`. Both
    /// [`AccessDecision::Allow`] and [`AccessDecision::Revoke`] link the account.
    pub fn link_by_address(
        &self,
        claims: &Claims,
        account: LocalAccount,
        now: Timestamp,
    ) -> Decision {
        let proof = claims.address.as_ref().map(|address| address.proof);
        let is_verified = proof == Some(Proof::Verified);
        let is_in_transition = proof == Some(Proof::Unstated)
            && account.role != Role::Owner
            && account.link_until.is_some_and(|until| now < until);
        if account.has_second_factor || !(is_verified || is_in_transition) {
            return Decision::Refuse(Refusal::NotLinked);
        }

        let is_older = account.link_until.is_some();
        let uses_groups = !self.groups.is_empty();
        // Don't carry over a legacy account's role if groups are in use, because it may come from a
        // group that the user has since left.
        let keeps_role = is_verified && !(is_older && uses_groups) || account.role == Role::Owner;

        let as_newcomer = self.judge(claims, None);
        match as_newcomer {
            // Linking requires an allowed domain, even for an owner.
            Decision::Revoke(Refusal::Domain) | Decision::Refuse(Refusal::Domain) => {
                Decision::Refuse(Refusal::Domain)
            }
            Decision::Revoke(why)
                if uses_groups
                    && account.role != Role::Owner
                    && matches!(claims.groups, Groups::Listed(_))
                    && keeps_role =>
            {
                Decision::Refuse(why)
            }
            _ if keeps_role => self
                .judge(claims, Some(Membership { role: account.role, source: RoleSource::Admin })),
            // Deny rather than revoke, so that a user with a password can't lose access by trying
            // SSO.
            Decision::Revoke(why) if account.had_password || !uses_groups => Decision::Refuse(why),
            _ => as_newcomer,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::TimeDelta;
    use Decision::{Admit, Refuse, Revoke};
    use serde_json::{Value, json};

    const NOW: Timestamp = Timestamp::from_millis(100);
    const LOCAL: LocalAccount = LocalAccount {
        role: Role::Admin,
        has_second_factor: false,
        had_password: false,
        link_until: None,
    };
    const OLDER: LocalAccount =
        LocalAccount { link_until: Some(NOW.saturating_add(TimeDelta::MILLISECOND)), ..LOCAL };

    #[test]
    fn address_links_only_with_proof_or_during_the_transition() {
        let policy = Policy { groups: vec![("dev".to_owned(), Role::Editor)], ..Policy::default() };
        let editor = Admit(Membership { role: Role::Editor, source: RoleSource::Group });
        let kept = |role| Admit(Membership { role, source: RoleSource::Admin });
        let (not_linked, no_role) = (Refuse(Refusal::NotLinked), Refusal::NoRole);
        let (yes, no, dev, other) = (json!(true), json!(false), json!(["dev"]), json!(["x"]));
        let none = Value::Null;

        for (verified, groups, account, expected) in [
            (&yes, &dev, LOCAL, editor),
            (&yes, &none, LOCAL, kept(Role::Admin)),
            (&yes, &other, LOCAL, Refuse(no_role)),
            (&yes, &other, LocalAccount { role: Role::Owner, ..OLDER }, kept(Role::Owner)),
            (&yes, &dev, LocalAccount { has_second_factor: true, ..LOCAL }, not_linked),
            (&none, &dev, LOCAL, not_linked),
            (&none, &dev, OLDER, editor),
            (&no, &dev, OLDER, not_linked),
            (&none, &dev, LocalAccount { link_until: Some(NOW), ..LOCAL }, not_linked),
            (&none, &dev, LocalAccount { role: Role::Owner, ..OLDER }, not_linked),
            (&none, &dev, LocalAccount { has_second_factor: true, ..OLDER }, not_linked),
            (&yes, &none, OLDER, Revoke(no_role)),
            (&yes, &other, LocalAccount { had_password: true, ..OLDER }, Refuse(no_role)),
        ] {
            let said =
                json!({ "email": "a@example.com", "email_verified": verified, "groups": groups });
            let claims = Claims::read(std::slice::from_ref(&said), "groups", true);
            assert_eq!(
                policy.link_by_address(&claims, account, NOW),
                expected,
                "{said} {account:?}"
            );
        }
    }
}
