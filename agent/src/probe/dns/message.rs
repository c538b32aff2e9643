//! Decodes a DNS response in two steps.
//!
//! The header and question are matched against the query before any records are parsed, because a
//! truncated response may not contain a complete record.
//!
//! The sections that affect the result are parsed strictly. The additional section is only needed
//! for the extended response code, so as in other clients, errors there and trailing data are
//! ignored.

use super::query::{ID, Question};
use crate::probe::failure::Failure;
use hickory_resolver::proto::op::{
    Header, Message, MessageType, Metadata, OpCode, Query, ResponseCode,
};
use hickory_resolver::proto::rr::{Name, Record, RecordType};
use hickory_resolver::proto::serialize::binary::{BinDecodable, BinDecoder, DecodeError};
use hyperverge_protocol::outcome::Reason;

/// The reason that a message is not a valid response to the query.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Mismatch {
    /// The message is not a response to this query.
    Stray(&'static str),
    /// The message matches the query, but violates the protocol.
    Malformed(String),
}

impl Mismatch {
    /// Converts the error into a check failure, for when the message can only have come from the
    /// server.
    pub(super) fn failure(self, shown: &str) -> Failure {
        let what = match self {
            Self::Stray(what) => what.to_owned(),
            Self::Malformed(what) => what,
        };
        Failure::target(Reason::DnsMalformed, format!("{shown} {what}"))
    }

    fn malformed(what: &str) -> Self {
        Self::Malformed(what.to_owned())
    }

    fn unreadable(error: DecodeError) -> Self {
        Self::Malformed(format!("sent an answer that cannot be read: {error}"))
    }
}

/// A response that matches the query, but whose records have not been parsed yet.
pub(super) struct Opened<'a> {
    header: Header,
    /// A decoder positioned just after the question section.
    records: BinDecoder<'a>,
}

/// The parsed sections of a response.
pub(super) struct Sections {
    pub(super) metadata: Metadata,
    pub(super) answers: Vec<Record>,
    pub(super) authorities: Vec<Record>,
}

impl<'a> Opened<'a> {
    /// Checks that `bytes` is a response to `request`, the encoded form of `question`. Cheap checks
    /// come first, because anyone can send garbage.
    pub(super) fn read(
        bytes: &'a [u8],
        sent: &[u8],
        question: &Question,
    ) -> Result<Self, Mismatch> {
        if bytes.get(ID) != sent.get(ID) {
            return Err(Mismatch::Stray("answered with another id than the question's"));
        }

        let mut decoder = BinDecoder::new(bytes);
        let header = Header::read(&mut decoder)
            .map_err(|_| Mismatch::malformed("sent less than the header of an answer"))?;
        if header.metadata.message_type != MessageType::Response
            || header.metadata.op_code != OpCode::Query
        {
            return Err(Mismatch::malformed("sent a message that is not an answer"));
        }

        match header.counts.queries {
            // A server that couldn't parse the query may omit the question section.
            0 if header.metadata.response_code != ResponseCode::NoError
                && header.counts.answers == 0 => {}
            0 => return Err(Mismatch::malformed("answered without the question")),
            1 => {
                let query = Query::read(&mut decoder).map_err(Mismatch::unreadable)?;
                if !question.is(&query) {
                    return Err(Mismatch::Stray("answered another question"));
                }
            }
            _ => return Err(Mismatch::malformed("answered with more than one question")),
        }
        Ok(Self { header, records: decoder })
    }

    /// Returns `true` if the TC (truncated) flag is set.
    pub(super) fn truncated(&self) -> bool {
        self.header.metadata.truncation
    }

    pub(super) fn sections(mut self) -> Result<Sections, Mismatch> {
        let Header { mut metadata, counts } = self.header;
        let mut section = |count: u16| {
            let read = Message::read_records(&mut self.records, count.into(), false, OpCode::Query);
            read.map(|(records, ..)| records).map_err(Mismatch::unreadable)
        };
        let answers = section(counts.answers)?;
        let authorities = section(counts.authorities)?;
        if let Some(upper) = upper_code(&mut self.records, counts.additionals) {
            metadata.response_code = ResponseCode::from(upper, metadata.response_code.low());
        }
        Ok(Sections { metadata, answers, authorities })
    }
}

/// Finds the extended response code bits in the additional section (RFC 6891, section 6.1.3). Stops
/// at the first record that can't be parsed.
fn upper_code(decoder: &mut BinDecoder<'_>, records: u16) -> Option<u8> {
    (0..records).map_while(|_| additional(decoder).ok()).flatten().next()
}

/// Consumes one record without parsing its data. Returns the extended response code bits if it is
/// an OPT record.
fn additional(decoder: &mut BinDecoder<'_>) -> Result<Option<u8>, DecodeError> {
    let owner = Name::read(decoder)?;
    let kind = RecordType::read(decoder)?;
    let _class = decoder.read_u16()?;
    let [upper, ..] = decoder.read_u32()?.unverified().to_be_bytes();
    let length = decoder.read_u16()?.unverified();
    decoder.read_slice(length.into())?;
    Ok((kind == RecordType::OPT && owner.is_root()).then_some(upper))
}
