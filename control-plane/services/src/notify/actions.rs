//! Action links, which let a notification's recipient act on an incident without an account.
//!
//! A link identifies the incident and the channel, and is valid for [`ACTION_LINK_LIFETIME`]. Its
//! contents are encrypted so that it can't be forged. The linked page is served by
//! `pages/incident_link.rs`.

use crate::limits::ACTION_LINK;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{ChannelId, IncidentId, OrganisationId};
use hyperverge_control_core::notification::{Link, Notice, NoticeKind};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use uuid::Uuid;

/// Associated data that binds an encrypted token to its use as an action link.
const PLACE: &[u8] = b"action-link";
/// The label and URL path of each action.
const ACTIONS: [(&str, &str); 2] = [("Acknowledge", "acknowledge"), ("Silence", "silence")];

/// The contents of an action link, which authorise its holder to act on one incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActionTicket {
    pub organisation: OrganisationId,
    pub incident: IncidentId,
    pub channel: ChannelId,
    /// When the link expires.
    pub until: Timestamp,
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

    let until = now.saturating_add(TimeDelta::from_std(ACTION_LINK));
    let token = ActionTicket { organisation, incident: notice.incident_id, channel, until };
    let (token, base) = (token.seal(keys), public_url.trim_end_matches('/'));

    // Offer a silence link only for ungrouped monitor incidents, because the silence applies to a
    // single monitor.
    let fits = |label: &str| {
        label != "Silence" || (notice.subject.kind == "monitor" && notice.group.is_none())
    };
    let known = ACTIONS.into_iter().filter(|(label, _)| fits(label));
    known.map(|(label, path)| Link { label, url: format!("{base}/{path}/{token}") }).collect()
}

impl ActionTicket {
    fn seal(&self, keys: &Keys) -> String {
        let ids = [self.organisation.as_uuid(), self.incident.as_uuid(), self.channel.as_uuid()];
        let mut plain: Vec<u8> = ids.iter().flat_map(|id| id.into_bytes()).collect();
        plain.extend(self.until.as_millis().to_be_bytes());
        URL_SAFE_NO_PAD.encode(keys.encrypt_deterministic(PLACE, &plain))
    }

    /// Decrypts a link's token. Returns `None` if it wasn't created by this installation.
    pub fn open(keys: &Keys, token: &str) -> Option<Self> {
        let plain = keys.decrypt(PLACE, &URL_SAFE_NO_PAD.decode(token).ok()?).ok()?;
        let (ids, until) = plain.split_at_checked(48)?;
        let id = |at: usize| Uuid::from_slice(&ids[at * 16..(at + 1) * 16]).ok();
        let until = i64::from_be_bytes(until.try_into().ok()?);
        Some(Self {
            organisation: OrganisationId::from_uuid(id(0)?),
            incident: IncidentId::from_uuid(id(1)?),
            channel: ChannelId::from_uuid(id(2)?),
            until: Timestamp::from_millis(until),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_opens_only_as_it_was_made() {
        let keys = Keys::generate(&mut hyperverge_control_base::clock::rng());
        let ticket = ActionTicket {
            organisation: OrganisationId::from_u128(1),
            incident: IncidentId::from_u128(2),
            channel: ChannelId::from_u128(3),
            until: Timestamp::from_millis(4),
        };
        let token = ticket.seal(&keys);
        assert_eq!(ActionTicket::open(&keys, &token), Some(ticket));
        assert_eq!(
            ActionTicket::open(&Keys::generate(&mut hyperverge_control_base::clock::rng()), &token),
            None
        );
        for end in 0..token.len() {
            assert_eq!(ActionTicket::open(&keys, &token[..end]), None);
        }
    }
}
