//! Encodes and decodes unencrypted SSH packets (RFC 4253, section 6) and their fields.

use crate::probe::client::unexpected_response;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits;

const DISCONNECT: u8 = 1;
/// Message types that can arrive at any time and are skipped: `IGNORE`, `UNIMPLEMENTED` and
/// `DEBUG`.
const IGNORED_MESSAGES: [u8; 3] = [2, 3, 4];
/// An `SSH_MSG_DISCONNECT` packet with reason `BY_APPLICATION` and no description.
pub(super) const DISCONNECT_PACKET: &[u8] =
    &[0, 0, 0, 20, 6, DISCONNECT, 0, 0, 0, 11, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// Reads a length-prefixed `string` or `mpint`, advancing `input`.
pub(super) fn read_field<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (length, rest) = input.split_first_chunk()?;
    let (field, rest) = rest.split_at_checked(u32::from_be_bytes(*length).try_into().ok()?)?;
    *input = rest;
    Some(field)
}

pub(super) fn put_string(message: &mut Vec<u8>, text: &[u8]) {
    message.extend(u32::try_from(text.len()).unwrap_or(0).to_be_bytes());
    message.extend(text);
}

/// Appends a positive big-endian integer as an `mpint`.
pub(super) fn put_mpint(message: &mut Vec<u8>, bytes: &[u8]) {
    let zeros = bytes.iter().take_while(|byte| **byte == 0).count();
    let mut trimmed = bytes[zeros..].to_vec();
    if trimmed.first().is_some_and(|byte| *byte >= 0x80) {
        trimmed.insert(0, 0);
    }
    put_string(message, &trimmed);
}

/// Frames a message as an unencrypted packet, padded to a multiple of 8 bytes.
pub(super) fn encode_packet(message: &[u8]) -> Vec<u8> {
    let padding = 4 + (8 - (message.len() + 9) % 8) % 8;
    let length = u32::try_from(1 + message.len() + padding).unwrap_or(0).to_be_bytes();
    let padding_len = u8::try_from(padding).unwrap_or(0);
    [&length[..], &[padding_len], message, &vec![0; padding]].concat()
}

/// Reads the next message at `offset` in the received data, skipping ignorable messages. Fails
/// unless its type is `kind`.
pub(super) async fn expect_message(
    kind: u8,
    conn: &mut Conversation<'_>,
    offset: &mut usize,
    deadline: &mut Deadline<'_>,
) -> Result<Vec<u8>, Failure> {
    loop {
        let length = conn.received().get(*offset..).and_then(|rest| rest.first_chunk());
        let length = length.map(|length| u32::from_be_bytes(*length) as usize);
        if length.is_some_and(|length| !(2..limits::MAX_CONVERSATION_BYTES).contains(&length)) {
            return Err(unexpected_response(conn, ""));
        }
        let packet =
            length.and_then(|length| conn.received().get(*offset + 4..*offset + 4 + length));
        let Some(packet) = packet else {
            conn.recv(deadline).await?;
            continue;
        };

        let padding = usize::from(packet[0]);
        let message = packet.get(1..packet.len().saturating_sub(padding)).unwrap_or_default();
        let message_type = message.first().copied();
        let message = message.to_vec();
        *offset += 4 + packet.len();
        match message_type {
            Some(ignored) if IGNORED_MESSAGES.contains(&ignored) => {}
            Some(actual) if actual == kind => return Ok(message),
            Some(DISCONNECT) => {
                let mut rest = message.get(5..).unwrap_or_default();
                let description =
                    String::from_utf8_lossy(read_field(&mut rest).unwrap_or_default()).into_owned();
                return Err(unexpected_response(conn, &description));
            }
            _ => return Err(unexpected_response(conn, "")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packets_are_padded_to_block_size() {
        for length in 0..40 {
            let packet = encode_packet(&vec![7; length]);
            assert_eq!(packet.len() % 8, 0, "{length}");
            assert!(packet[4] >= 4 && packet.len() >= 16 || length < 4, "{length}");
        }
        assert_eq!(DISCONNECT_PACKET.len() % 8, 0);
        assert_eq!(DISCONNECT_PACKET[3] as usize, DISCONNECT_PACKET.len() - 4);
    }
}
