//! The SSH version exchange and key exchange (RFC 4253), in which the server proves that it holds
//! its host key.

use super::host_key::{KeyType, fingerprint, has_signed};
use super::offer::{KEXINIT, Offer, offer};
use super::packet::{FAREWELL, expect, packet, part, text};
use crate::probe::client::{Dialogue, line, strange, unsupported};
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use hyperverge_protocol::outcome::{Observation, Reason};
use hyperverge_protocol::probes::{FactValue, ssh};
use std::sync::OnceLock;

const VERSION: &str = "SSH-2.0-hyperverge-agent";
const EXCHANGE_INIT: u8 = 30;
const EXCHANGE_REPLY: u8 = 31;

/// A handshake that negotiates the first of `key_types` that the server supports.
#[derive(Debug)]
pub(super) struct Handshake<'a> {
    /// The accepted fingerprints. If empty, every key is accepted.
    pub(super) accepted: &'a [String],
    pub(super) key_types: &'a [KeyType],
    pub(super) shown: OnceLock<ShownKey>,
}

/// A host key whose signature has been verified.
#[derive(Debug)]
pub(super) struct ShownKey {
    pub(super) fingerprint: String,
    /// The key types that both sides support, starting with the type of this key.
    pub(super) key_types: Vec<KeyType>,
}

impl Dialogue for Handshake<'_> {
    const GOODBYE: &'static [u8] = FAREWELL;

    async fn converse(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let (greeting, mut at) = greeting(talk, deadline, seen).await?;
        let ours = offer(self.key_types);
        talk.say(&[VERSION.as_bytes(), b"\r\n", &packet(&ours)].concat(), deadline).await?;
        let theirs = expect(KEXINIT, talk, &mut at, deadline).await?;
        let agreed = Offer::read(&theirs).ok_or_else(|| strange(talk, ""))?.agree(self.key_types);
        let (method, key_types) = agreed.map_err(|needs| unsupported(talk, &needs))?;

        let exchange = method.begin();
        let exchange =
            exchange.ok_or_else(|| Failure::unsupported(Reason::AgentFault, "no randomness"))?;
        let mut hello = vec![EXCHANGE_INIT];
        text(&mut hello, &exchange.public);
        talk.say(&packet(&hello), deadline).await?;
        let reply = expect(EXCHANGE_REPLY, talk, &mut at, deadline).await?;

        let mut rest = &reply[1..];
        let parts = (part(&mut rest), part(&mut rest), part(&mut rest));
        let (Some(key), Some(public), Some(signature)) = parts else {
            return Err(strange(talk, ""));
        };

        let said = [VERSION.as_bytes(), greeting.as_bytes(), &ours, &theirs, key];
        let hash = exchange.finish(said, public);
        if !hash.is_some_and(|hash| has_signed(key, signature, hash.as_ref())) {
            return Err(strange(talk, "a key that it does not hold"));
        }

        let shown = || ShownKey { fingerprint: fingerprint(key), key_types };
        let found = &self.shown.get_or_init(shown).fingerprint;
        seen.details_mut().facts.add(&ssh::HOST_KEY, FactValue::Text(found.clone()));
        if self.accepted.is_empty() || self.accepted.contains(found) {
            return Ok(());
        }
        let message = format!("{} has the key {found}, which is not expected", talk.shown());
        Err(Failure::target(Reason::Of(&ssh::UNKNOWN_KEY), message))
    }
}

/// Reads the server's version banner, and returns it with the offset of the data that follows.
async fn greeting(
    talk: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
    seen: &mut Observation,
) -> Result<(String, usize), Failure> {
    // The server may send other lines before its version string.
    let greeting = line(talk, deadline, |line| line.starts_with("SSH-").then(|| line.to_owned()));
    let greeting = greeting.await?;
    let software = greeting.strip_prefix("SSH-2.0-").or(greeting.strip_prefix("SSH-1.99-"));
    let software = software.ok_or_else(|| strange(talk, &greeting))?;
    seen.details_mut().facts.add(&ssh::VERSION, FactValue::Text(software.to_owned()));

    let mut end = 0;
    for line in talk.heard().split_inclusive(|byte| *byte == b'\n') {
        end += line.len();
        if line.starts_with(b"SSH-") {
            break;
        }
    }
    Ok((greeting, end))
}
