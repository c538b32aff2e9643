//! Action links, which let a notification's recipient act on an incident without an account.
//!
//! A link identifies the incident and the channel, and is valid for [`ACTION_LINK_LIFETIME`]. Its
//! contents are encrypted so that it can't be forged. The linked page is served by
//! `pages/incident_link.rs`.

use crate::limits::ACTION_LINK_LIFETIME;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{ChannelId, IncidentId, OrganisationId};
use hyperverge_control_core::notification::{Link, Notice, NoticeKind};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use uuid::Uuid;

/// Associated data that binds an encrypted token to its use as an action link.
const ENCRYPTION_CONTEXT: &[u8] = b"action-link";
/// The label and URL path of each action.
const ACTIONS: [(&str, &str); 2] = [("Acknowledge", "acknowledge"), ("Silence", "silence")];

/// The contents of an action link, which authorise its holder to act on the incidents of one alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActionTicket {
    pub organisation: OrganisationId,
    pub incident: IncidentId,
    pub channel: ChannelId,
    /// When the link expires.
    pub expires_at: Timestamp,
}

/// Returns the action links for a notification created at `now`. The links are deterministic, so
/// retries send identical URLs.
pub fn action_links(
    keys: &Keys,
    public_url: &str,
    (organisation, channel): (OrganisationId, ChannelId),
    notice: &Notice,
    now: Timestamp,
) -> Vec<Link> {
    if notice.kind == NoticeKind::Resolved || notice.digest.is_some() {
        return Vec::new();
    }

    let expires_at = now.saturating_add(TimeDelta::from_std(ACTION_LINK_LIFETIME));
    let ticket = ActionTicket { organisation, incident: notice.incident_id, channel, expires_at };
    let token = ticket.encrypt(keys);
    let base_url = public_url.trim_end_matches('/');

    // Offer a silence link only for a single monitor. The page for either link decides which
    // incidents it covers, because both links have the same token.
    let is_applicable = |label: &str| {
        label != "Silence" || (notice.subject.kind == "monitor" && notice.group.is_none())
    };
    let actions = ACTIONS.into_iter().filter(|(label, _)| is_applicable(label));
    actions.map(|(label, path)| Link { label, url: format!("{base_url}/{path}/{token}") }).collect()
}

impl ActionTicket {
    fn encrypt(&self, keys: &Keys) -> String {
        let ids = [self.organisation.as_uuid(), self.incident.as_uuid(), self.channel.as_uuid()];
        let mut plaintext: Vec<u8> = ids.iter().flat_map(|id| id.into_bytes()).collect();
        plaintext.extend(self.expires_at.as_millis().to_be_bytes());
        URL_SAFE_NO_PAD.encode(keys.encrypt_deterministic(ENCRYPTION_CONTEXT, &plaintext))
    }

    /// Decrypts a link's token. Returns `None` if it wasn't created by this installation.
    pub fn decrypt(keys: &Keys, token: &str) -> Option<Self> {
        let plaintext =
            keys.decrypt(ENCRYPTION_CONTEXT, &URL_SAFE_NO_PAD.decode(token).ok()?).ok()?;
        let (ids, expiry_bytes) = plaintext.split_at_checked(48)?;
        let id = |index: usize| Uuid::from_slice(&ids[index * 16..(index + 1) * 16]).ok();
        let expires_at = i64::from_be_bytes(expiry_bytes.try_into().ok()?);
        Some(Self {
            organisation: OrganisationId::from_uuid(id(0)?),
            incident: IncidentId::from_uuid(id(1)?),
            channel: ChannelId::from_uuid(id(2)?),
            expires_at: Timestamp::from_millis(expires_at),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn action_link_with_wrong_key_or_truncated_token_is_rejected() {
        let keys = Keys::generate(&mut hyperverge_control_base::clock::rng());
        let ticket = ActionTicket {
            organisation: OrganisationId::from_u128(1),
            incident: IncidentId::from_u128(2),
            channel: ChannelId::from_u128(3),
            expires_at: Timestamp::from_millis(4),
        };
        let token = ticket.encrypt(&keys);
        assert_eq!(ActionTicket::decrypt(&keys, &token), Some(ticket));
        assert_eq!(
            ActionTicket::decrypt(
                &Keys::generate(&mut hyperverge_control_base::clock::rng()),
                &token
            ),
            None
        );
        for end in 0..token.len() {
            assert_eq!(ActionTicket::decrypt(&keys, &token[..end]), None);
        }
    }
}
