//! Decides which revocations a restore carries over from the database that it replaces.
//!
//! Access is only ever reduced, because the restore may be meant to undo an intruder's changes. The
//! one exception keeps an organisation from losing its last owner.

use crate::ids::{ApiTokenId, ChannelId, MonitorId, StatusPageId, UserId};
use crate::people::Role;
use std::collections::{BTreeMap, BTreeSet};

/// An organisation's long-lived credentials. Sessions, links and enrolment tokens are missing,
/// because a restore ends all of them.
#[derive(Debug, Clone, Default)]
pub struct Credentials {
    pub requires_second_factor: bool,
    pub users: BTreeMap<UserId, UserAccess>,
    /// The users whose removal is in the audit log.
    pub removed_users: BTreeSet<UserId>,
    pub api_tokens: BTreeMap<ApiTokenId, TokenAccess>,
    /// Keyed by agent ID.
    pub agents: BTreeMap<String, AgentAccess>,
    pub ping_keys: BTreeMap<MonitorId, HashedSecret>,
    /// Every channel. Webhooks have public keys, which change together with their signing secrets.
    pub signing_keys: BTreeMap<ChannelId, HashedSecret>,
    pub page_passwords: BTreeMap<StatusPageId, HashedSecret>,
    pub page_audiences: BTreeMap<StatusPageId, PageAudience>,
}

/// Who can visit a status page, apart from its password.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PageAudience {
    pub is_published: bool,
    /// Empty if the page is open to every network.
    pub networks: Vec<String>,
}

impl PageAudience {
    fn restricted_to(&self, later: &Self) -> Self {
        let mut networks = self.networks.clone();
        if !later.networks.is_empty() {
            networks.retain(|network| later.networks.contains(network));
        }
        if networks.is_empty() {
            networks.clone_from(&later.networks);
        }
        Self { is_published: self.is_published && later.is_published, networks }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UserAccess {
    pub email: String,
    pub role: Role,
    pub teams: Vec<String>,
    pub sso_teams: Vec<String>,
    pub is_suspended: bool,
    /// Changes whenever the password, the 2FA setup or the linked SSO account changes.
    pub sign_in_digest: Vec<u8>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenAccess {
    pub name: String,
    pub owner: UserId,
    pub role: Role,
    pub teams: Vec<String>,
    pub is_revoked: bool,
    pub is_expired: bool,
}

#[derive(Debug, Clone)]
pub struct AgentAccess {
    pub name: String,
    pub public_key: Vec<u8>,
    pub is_revoked: bool,
}

/// The hash of a secret, and the name of the resource that it protects.
#[derive(Debug, Clone)]
pub struct HashedSecret {
    pub name: String,
    /// `None` for a status page without a password.
    pub hash: Option<String>,
}

/// One change to the restored database. Replacements take their value from the previous database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Revocation {
    TransferToken(ApiTokenId, TokenAccess),
    RevokeToken(ApiTokenId),
    RemoveUser(UserId),
    RestrictUser(UserId, UserAccess),
    ReplaceSignIn(UserId),
    /// Makes a user an owner, and copies their account if the backup lacks it.
    KeepOwner(UserId),
    RequireSecondFactor,
    RevokeAgent(String),
    ReplaceAgentKey(String),
    ReplacePingKey(MonitorId),
    ReplaceSigningKeys(ChannelId),
    ReplacePagePassword(StatusPageId),
    RestrictPage(StatusPageId, PageAudience),
}

/// The previous database's view of an organisation.
#[derive(Debug, Clone, Default)]
pub struct Previous {
    pub credentials: Credentials,
    /// Whether the database contains everything in the backup. If it doesn't, such as after
    /// restoring an older backup, a different value may be an older one, so only removals count.
    pub is_later: bool,
}

impl Previous {
    /// Returns the changes to make, in order.
    pub fn revocations(&self, restored: &Credentials) -> Vec<Revocation> {
        let previous = &self.credentials;
        let mut changes = self.token_changes(restored);
        changes.extend(self.user_changes(restored));
        for (id, agent) in restored.agents.iter().filter(|(_, agent)| !agent.is_revoked) {
            let Some(later) = previous.agents.get(id) else { continue };
            if later.is_revoked {
                changes.push(Revocation::RevokeAgent(id.clone()));
            } else if self.is_later && later.public_key != agent.public_key {
                changes.push(Revocation::ReplaceAgentKey(id.clone()));
            }
        }
        if !self.is_later {
            return changes;
        }

        if previous.requires_second_factor && !restored.requires_second_factor {
            changes.push(Revocation::RequireSecondFactor);
        }
        let ping_keys = replaced(&restored.ping_keys, &previous.ping_keys);
        changes.extend(ping_keys.map(Revocation::ReplacePingKey));
        let signing_keys = replaced(&restored.signing_keys, &previous.signing_keys);
        changes.extend(signing_keys.map(Revocation::ReplaceSigningKeys));
        let page_passwords = replaced(&restored.page_passwords, &previous.page_passwords);
        changes.extend(page_passwords.map(Revocation::ReplacePagePassword));
        for (&id, audience) in &restored.page_audiences {
            let Some(later) = previous.page_audiences.get(&id) else { continue };
            let restricted = audience.restricted_to(later);
            if restricted != *audience {
                changes.push(Revocation::RestrictPage(id, restricted));
            }
        }
        changes
    }

    /// Transfers come first, so that a token survives the removal of its former owner.
    fn token_changes(&self, restored: &Credentials) -> Vec<Revocation> {
        let mut transfers = Vec::new();
        let mut revocations = Vec::new();
        for (&id, token) in restored.api_tokens.iter().filter(|(_, token)| !token.is_revoked) {
            let Some(later) = self.credentials.api_tokens.get(&id) else { continue };
            if later.is_revoked {
                revocations.push(Revocation::RevokeToken(id));
            } else if self.is_later {
                let mut later = later.clone();
                if !restored.users.contains_key(&later.owner) {
                    later.owner = token.owner;
                }
                if later != *token {
                    transfers.push(Revocation::TransferToken(id, later));
                }
            }
        }
        [transfers, revocations].concat()
    }

    fn user_changes(&self, restored: &Credentials) -> Vec<Revocation> {
        let previous = &self.credentials;
        let mut changes = Vec::new();
        let mut has_owner = false;
        for (&id, user) in &restored.users {
            match previous.users.get(&id) {
                Some(later) if self.is_later => {
                    let restricted = user.restricted_to(later);
                    has_owner |= restricted.role == Role::Owner;
                    if restricted != *user {
                        changes.push(Revocation::RestrictUser(id, restricted));
                    }
                    if later.sign_in_digest != user.sign_in_digest {
                        changes.push(Revocation::ReplaceSignIn(id));
                    }
                }
                None if self.is_later || previous.removed_users.contains(&id) => {
                    changes.push(Revocation::RemoveUser(id));
                }
                _ => has_owner |= user.role == Role::Owner,
            }
        }

        if !has_owner {
            let owners = previous.users.iter().filter(|(_, user)| user.role == Role::Owner);
            changes.extend(owners.map(|(&id, _)| Revocation::KeepOwner(id)));
        }
        changes
    }

    /// Describes the credentials that are valid after the restore, although the previous database
    /// doesn't show that they still were.
    pub fn unverified(&self, restored: &Credentials) -> Vec<String> {
        let unknown = Credentials::default();
        let known = if self.is_later { &self.credentials } else { &unknown };
        let mut lines = Vec::new();
        for (id, user) in &restored.users {
            if !user.is_suspended && !known.users.contains_key(id) {
                lines.push(format!("user {} ({})", user.email, user.role.as_str()));
            }
        }
        for (id, token) in &restored.api_tokens {
            if !token.is_revoked && !token.is_expired && !known.api_tokens.contains_key(id) {
                lines.push(format!("API token {} ({})", token.name, token.role.as_str()));
            }
        }
        for (id, agent) in &restored.agents {
            if !agent.is_revoked && !known.agents.contains_key(id) {
                lines.push(format!("agent {}", agent.name));
            }
        }
        for name in missing(&restored.ping_keys, &known.ping_keys) {
            lines.push(format!("ping URL of monitor {name}"));
        }
        for name in missing(&restored.page_passwords, &known.page_passwords) {
            lines.push(format!("password of status page {name}"));
        }
        for (id, page) in &restored.page_passwords {
            let is_published =
                restored.page_audiences.get(id).is_some_and(|page| page.is_published);
            if self.is_later && is_published && !known.page_passwords.contains_key(id) {
                lines.push(format!("deleted status page {}, which is published again", page.name));
            }
        }
        for (id, channel) in &restored.signing_keys {
            if self.is_later && !known.signing_keys.contains_key(id) {
                lines.push(format!("deleted channel {}, which gets alerts again", channel.name));
            }
        }
        lines
    }
}

impl UserAccess {
    /// Returns the access that the user has both here and in `later`.
    fn restricted_to(&self, later: &Self) -> Self {
        // An editor could change every team's resources, so their later teams grant nothing new.
        let restrict = |teams: &[String], later_teams: &[String]| {
            if self.role >= Role::Editor && later.role < Role::Editor {
                return later_teams.to_vec();
            }
            teams.iter().filter(|team| later_teams.contains(team)).cloned().collect()
        };
        Self {
            role: self.role.min(later.role),
            teams: restrict(&self.teams, &later.teams),
            sso_teams: restrict(&self.sso_teams, &later.sso_teams),
            is_suspended: self.is_suspended || later.is_suspended,
            ..self.clone()
        }
    }
}

fn replaced<Id: Copy + Ord>(
    restored: &BTreeMap<Id, HashedSecret>,
    previous: &BTreeMap<Id, HashedSecret>,
) -> impl Iterator<Item = Id> {
    restored.iter().filter_map(|(id, secret)| {
        let later_hash = previous.get(id)?.hash.as_ref()?;
        (secret.hash.as_ref() != Some(later_hash)).then_some(*id)
    })
}

/// Returns the names of the protected resources that only the backup contains.
fn missing<'a, Id: Ord>(
    restored: &'a BTreeMap<Id, HashedSecret>,
    previous: &BTreeMap<Id, HashedSecret>,
) -> impl Iterator<Item = &'a String> {
    restored
        .iter()
        .filter(|(id, secret)| secret.hash.is_some() && !previous.contains_key(id))
        .map(|(_, secret)| &secret.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(role: Role) -> UserAccess {
        UserAccess {
            email: "ann@example.com".into(),
            role,
            teams: Vec::new(),
            sso_teams: Vec::new(),
            is_suspended: false,
            sign_in_digest: Vec::new(),
        }
    }

    fn with_users(roles: &[(u128, Role)]) -> Credentials {
        let users = roles.iter().map(|&(id, role)| (UserId::from_u128(id), user(role))).collect();
        Credentials { users, ..Credentials::default() }
    }

    #[test]
    fn promotions_and_new_users_are_lost_unless_no_owner_would_remain() {
        let [first, second, third] = [1, 2, 3].map(UserId::from_u128);
        let restored = with_users(&[(1, Role::Owner), (2, Role::Viewer)]);
        let mut previous = Previous {
            credentials: with_users(&[(1, Role::Owner), (2, Role::Owner), (3, Role::Owner)]),
            is_later: true,
        };
        assert_eq!(previous.revocations(&restored), []);

        previous.credentials.users.insert(first, user(Role::Editor));
        let expected = [
            Revocation::RestrictUser(first, user(Role::Editor)),
            Revocation::KeepOwner(second),
            Revocation::KeepOwner(third),
        ];
        assert_eq!(previous.revocations(&restored), expected);
    }

    #[test]
    fn older_database_only_removes_users_whose_removal_it_recorded() {
        let restored = with_users(&[(1, Role::Owner), (2, Role::Admin), (3, Role::Admin)]);
        let mut credentials = with_users(&[(1, Role::Viewer)]);
        credentials.removed_users.insert(UserId::from_u128(3));
        let previous = Previous { credentials, is_later: false };
        assert_eq!(previous.revocations(&restored), [Revocation::RemoveUser(UserId::from_u128(3))]);
        assert_eq!(previous.unverified(&restored).len(), 3);
    }

    #[test]
    fn channel_and_page_that_the_restore_brings_back_are_listed() {
        let channel = HashedSecret { name: "leaked".into(), hash: None };
        let audience = PageAudience { is_published: true, networks: Vec::new() };
        let restored = Credentials {
            signing_keys: [(ChannelId::nil(), channel.clone())].into(),
            page_passwords: [(StatusPageId::nil(), channel)].into(),
            page_audiences: [(StatusPageId::nil(), audience)].into(),
            ..Credentials::default()
        };
        let mut previous = Previous { credentials: restored.clone(), is_later: true };
        assert!(previous.unverified(&restored).is_empty());

        previous.credentials = Credentials::default();
        let expected = [
            "deleted status page leaked, which is published again",
            "deleted channel leaked, which gets alerts again",
        ];
        assert_eq!(previous.unverified(&restored), expected);
    }

    #[test]
    fn status_page_keeps_its_later_restrictions() {
        let id = StatusPageId::nil();
        let audience = |is_published, networks: &[&str]| PageAudience {
            is_published,
            networks: networks.iter().map(|network| (*network).to_owned()).collect(),
        };
        let with_page = |audience| Credentials {
            page_audiences: [(id, audience)].into(),
            ..Credentials::default()
        };
        for (restored, later, expected) in [
            (audience(true, &[]), audience(false, &["a"]), Some(audience(false, &["a"]))),
            (
                audience(true, &["a", "b"]),
                audience(true, &["b", "c"]),
                Some(audience(true, &["b"])),
            ),
            (audience(false, &["a"]), audience(true, &[]), None),
        ] {
            let previous = Previous { credentials: with_page(later), is_later: true };
            let expected = expected.map(|audience| Revocation::RestrictPage(id, audience));
            assert_eq!(previous.revocations(&with_page(restored)), Vec::from_iter(expected));
        }
    }
}
