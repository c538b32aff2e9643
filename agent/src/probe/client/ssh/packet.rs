//! Encodes and decodes unencrypted SSH packets (RFC 4253, section 6) and their fields.

use crate::probe::client::strange;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits;

const DISCONNECT: u8 = 1;
/// Message types that can arrive at any time and are skipped: `IGNORE`, `UNIMPLEMENTED` and
/// `DEBUG`.
const ASIDES: [u8; 3] = [2, 3, 4];
/// An `SSH_MSG_DISCONNECT` packet with reason `BY_APPLICATION` and no description.
pub(super) const FAREWELL: &[u8] =
    &[0, 0, 0, 20, 6, DISCONNECT, 0, 0, 0, 11, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// Reads a length-prefixed `string` or `mpint`, advancing `input`.
pub(super) fn part<'a>(from: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (length, rest) = from.split_first_chunk()?;
    let (part, rest) = rest.split_at_checked(u32::from_be_bytes(*length).try_into().ok()?)?;
    *from = rest;
    Some(part)
}

pub(super) fn text(message: &mut Vec<u8>, text: &[u8]) {
    message.extend(u32::try_from(text.len()).unwrap_or(0).to_be_bytes());
    message.extend(text);
}

/// Appends a positive big-endian integer as an `mpint`.
pub(super) fn number(message: &mut Vec<u8>, bytes: &[u8]) {
    let zeros = bytes.iter().take_while(|byte| **byte == 0).count();
    let mut bare = bytes[zeros..].to_vec();
    if bare.first().is_some_and(|byte| *byte >= 0x80) {
        bare.insert(0, 0);
    }
    text(message, &bare);
}

/// Frames a message as an unencrypted packet, padded to a multiple of 8 bytes.
pub(super) fn packet(message: &[u8]) -> Vec<u8> {
    let padding = 4 + (8 - (message.len() + 9) % 8) % 8;
    let length = u32::try_from(1 + message.len() + padding).unwrap_or(0).to_be_bytes();
    let padded = u8::try_from(padding).unwrap_or(0);
    [&length[..], &[padded], message, &vec![0; padding]].concat()
}

/// Reads the next message at `offset` in the received data, skipping ignorable messages. Fails
/// unless its type is `kind`.
pub(super) async fn expect(
    kind: u8,
    talk: &mut Conversation<'_>,
    at: &mut usize,
    deadline: &mut Deadline<'_>,
) -> Result<Vec<u8>, Failure> {
    loop {
        let length = talk.heard().get(*at..).and_then(|rest| rest.first_chunk());
        let length = length.map(|length| u32::from_be_bytes(*length) as usize);
        if length.is_some_and(|length| !(2..limits::CONVERSATION_BYTES).contains(&length)) {
            return Err(strange(talk, ""));
        }
        let packet = length.and_then(|length| talk.heard().get(*at + 4..*at + 4 + length));
        let Some(packet) = packet else {
            talk.hear(deadline).await?;
            continue;
        };

        let padding = usize::from(packet[0]);
        let message = packet.get(1..packet.len().saturating_sub(padding)).unwrap_or_default();
        let (found, message) = (message.first().copied(), message.to_vec());
        *at += 4 + packet.len();
        match found {
            Some(aside) if ASIDES.contains(&aside) => {}
            Some(found) if found == kind => return Ok(message),
            Some(DISCONNECT) => {
                let mut words = message.get(5..).unwrap_or_default();
                let words =
                    String::from_utf8_lossy(part(&mut words).unwrap_or_default()).into_owned();
                return Err(strange(talk, &words));
            }
            _ => return Err(strange(talk, "")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packet_is_padded_to_whole_blocks() {
        for length in 0..40 {
            let packet = packet(&vec![7; length]);
            assert_eq!(packet.len() % 8, 0, "{length}");
            assert!(packet[4] >= 4 && packet.len() >= 16 || length < 4, "{length}");
        }
        assert_eq!(FAREWELL.len() % 8, 0);
        assert_eq!(FAREWELL[3] as usize, FAREWELL.len() - 4);
    }
}
