//! Decides whether to link an SSO identity to an existing account with the same email address.
//!
//! Many providers let users choose their address, so linking normally requires a verified address.
//!
//! Accounts stored in the old format 2 are an exception, because that format didn't record which
//! accounts were created through SSO. For a limited time, they are also linked if the provider
//! doesn't say whether the address is verified.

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
        // When SSO groups are in use, a legacy account doesn't keep its role. The role may have
        // come from a group that the user has since left.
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
    fn sso_linking_requires_verified_email_except_for_legacy_accounts() {
        let policy = AccessPolicy {
            group_roles: vec![("dev".to_owned(), Role::Editor)],
            ..AccessPolicy::default()
        };
        let editor = Allow(Membership { role: Role::Editor, source: RoleSource::Group });
        let keeps_role = |role| Allow(Membership { role, source: RoleSource::Admin });
        let not_linked = Deny(DenialReason::NotLinked);
        let no_role = DenialReason::NoRole;
        let claim_true = json!(true);
        let claim_false = json!(false);
        let dev_groups = json!(["dev"]);
        let other_groups = json!(["x"]);
        let claim_absent = Value::Null;

        for (verified, groups, account, expected) in [
            (&claim_true, &dev_groups, LOCAL_ACCOUNT, editor),
            (&claim_true, &claim_absent, LOCAL_ACCOUNT, keeps_role(Role::Admin)),
            (&claim_true, &other_groups, LOCAL_ACCOUNT, Deny(no_role)),
            (
                &claim_true,
                &other_groups,
                LocalAccount { role: Role::Owner, ..LEGACY_ACCOUNT },
                keeps_role(Role::Owner),
            ),
            (
                &claim_true,
                &dev_groups,
                LocalAccount { has_second_factor: true, ..LOCAL_ACCOUNT },
                not_linked,
            ),
            (&claim_absent, &dev_groups, LOCAL_ACCOUNT, not_linked),
            (&claim_absent, &dev_groups, LEGACY_ACCOUNT, editor),
            (&claim_false, &dev_groups, LEGACY_ACCOUNT, not_linked),
            (
                &claim_absent,
                &dev_groups,
                LocalAccount { link_until: Some(NOW), ..LOCAL_ACCOUNT },
                not_linked,
            ),
            (
                &claim_absent,
                &dev_groups,
                LocalAccount { role: Role::Owner, ..LEGACY_ACCOUNT },
                not_linked,
            ),
            (
                &claim_absent,
                &dev_groups,
                LocalAccount { has_second_factor: true, ..LEGACY_ACCOUNT },
                not_linked,
            ),
            (&claim_true, &claim_absent, LEGACY_ACCOUNT, Revoke(no_role)),
            (
                &claim_true,
                &other_groups,
                LocalAccount { had_password: true, ..LEGACY_ACCOUNT },
                Deny(no_role),
            ),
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
