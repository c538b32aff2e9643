//! Decides whether an SSO identity is linked to an existing account with the same email address.
//!
//! Many providers let users choose their address, so linking normally requires a verified address.
//! However, format 2 didn't mark the accounts that were created through SSO. For a limited time,
//! such a legacy account is also linked if the provider doesn't report whether the address is
//! verified.

use super::{
    AccessDecision, AccessPolicy, Claims, DenialReason, EmailVerification, GroupsClaim, Membership,
    Role, RoleSource,
};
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

impl AccessPolicy {
    /// Decides whether to link `account` to the identity in `claims`. Both
    /// [`AccessDecision::Allow`] and [`AccessDecision::Revoke`] link the account.
    pub fn link_by_email(
        &self,
        claims: &Claims,
        account: LocalAccount,
        now: Timestamp,
    ) -> AccessDecision {
        let verification = claims.email.as_ref().map(|address| address.verification);
        let is_verified = verification == Some(EmailVerification::Verified);
        let is_in_transition = verification == Some(EmailVerification::Unspecified)
            && account.role != Role::Owner
            && account.link_until.is_some_and(|until| now < until);
        if account.has_second_factor || !(is_verified || is_in_transition) {
            return AccessDecision::Deny(DenialReason::NotLinked);
        }

        let is_legacy = account.link_until.is_some();
        let uses_groups = !self.group_roles.is_empty();
        // Don't carry over a legacy account's role if groups are in use, because it may come from a
        // group that the user has since left.
        let keeps_role = is_verified && !(is_legacy && uses_groups) || account.role == Role::Owner;

        let new_user_decision = self.evaluate(claims, None);
        match new_user_decision {
            // Linking requires an allowed domain, even for an owner.
            AccessDecision::Revoke(DenialReason::DomainNotAllowed)
            | AccessDecision::Deny(DenialReason::DomainNotAllowed) => {
                AccessDecision::Deny(DenialReason::DomainNotAllowed)
            }
            AccessDecision::Revoke(reason)
                if uses_groups
                    && account.role != Role::Owner
                    && matches!(claims.groups, GroupsClaim::Listed(_))
                    && keeps_role =>
            {
                AccessDecision::Deny(reason)
            }
            _ if keeps_role => self.evaluate(
                claims,
                Some(Membership { role: account.role, source: RoleSource::Admin }),
            ),
            // Deny rather than revoke, so that a user with a password can't lose access by trying
            // SSO.
            AccessDecision::Revoke(reason) if account.had_password || !uses_groups => {
                AccessDecision::Deny(reason)
            }
            _ => new_user_decision,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::TimeDelta;
    use AccessDecision::{Allow, Deny, Revoke};
    use serde_json::{Value, json};

    const NOW: Timestamp = Timestamp::from_millis(100);
    const LOCAL_ACCOUNT: LocalAccount = LocalAccount {
        role: Role::Admin,
        has_second_factor: false,
        had_password: false,
        link_until: None,
    };
    const LEGACY_ACCOUNT: LocalAccount = LocalAccount {
        link_until: Some(NOW.saturating_add(TimeDelta::MILLISECOND)),
        ..LOCAL_ACCOUNT
    };

    #[test]
    fn linking_requires_verified_email_or_transition_period() {
        let policy = AccessPolicy {
            group_roles: vec![("dev".to_owned(), Role::Editor)],
            ..AccessPolicy::default()
        };
        let editor = Allow(Membership { role: Role::Editor, source: RoleSource::Group });
        let keeps_role = |role| Allow(Membership { role, source: RoleSource::Admin });
        let not_linked = Deny(DenialReason::NotLinked);
        let no_role = DenialReason::NoRole;
        let yes = json!(true);
        let no = json!(false);
        let dev = json!(["dev"]);
        let other = json!(["x"]);
        let none = Value::Null;

        for (verified, groups, account, expected) in [
            (&yes, &dev, LOCAL_ACCOUNT, editor),
            (&yes, &none, LOCAL_ACCOUNT, keeps_role(Role::Admin)),
            (&yes, &other, LOCAL_ACCOUNT, Deny(no_role)),
            (
                &yes,
                &other,
                LocalAccount { role: Role::Owner, ..LEGACY_ACCOUNT },
                keeps_role(Role::Owner),
            ),
            (&yes, &dev, LocalAccount { has_second_factor: true, ..LOCAL_ACCOUNT }, not_linked),
            (&none, &dev, LOCAL_ACCOUNT, not_linked),
            (&none, &dev, LEGACY_ACCOUNT, editor),
            (&no, &dev, LEGACY_ACCOUNT, not_linked),
            (&none, &dev, LocalAccount { link_until: Some(NOW), ..LOCAL_ACCOUNT }, not_linked),
            (&none, &dev, LocalAccount { role: Role::Owner, ..LEGACY_ACCOUNT }, not_linked),
            (&none, &dev, LocalAccount { has_second_factor: true, ..LEGACY_ACCOUNT }, not_linked),
            (&yes, &none, LEGACY_ACCOUNT, Revoke(no_role)),
            (&yes, &other, LocalAccount { had_password: true, ..LEGACY_ACCOUNT }, Deny(no_role)),
        ] {
            let raw_claims =
                json!({ "email": "a@example.com", "email_verified": verified, "groups": groups });
            let claims = Claims::parse(std::slice::from_ref(&raw_claims), "groups", true);
            assert_eq!(
                policy.link_by_email(&claims, account, NOW),
                expected,
                "{raw_claims} {account:?}"
            );
        }
    }
}
