//! Extracts the records from a DNS response.
//!
//! `message.rs` decodes the message. This module selects the records that answer the query and
//! formats their data as text. To support a new record type, add a match arm to [`convert_rdata`].

use super::message::{MatchedResponse, ResponseError, Sections};
use super::query::Question;
use crate::probe::limits;
use hickory_resolver::proto::rr::rdata::SVCB;
use hickory_resolver::proto::rr::{DNSClass, Name, RData, Record};
use hyperverge_protocol::dns::{DomainName, RecordData, parameter_name, rcode_name};
use hyperverge_protocol::limits::MAX_SAMPLE_BYTES;
use hyperverge_protocol::outcome::DnsFacts;
use std::net::IpAddr;

/// TTLs with the most significant bit set are treated as 0 (RFC 2181, section 8).
const MAX_TTL: u32 = i32::MAX as u32;

/// A parsed DNS response.
#[derive(Debug)]
pub(super) struct Reply {
    pub(super) facts: DnsFacts,
    /// Number of matching records whose data has no text representation.
    pub(super) opaque_record_count: usize,
    /// Data of the NS and SOA records in the authority section.
    pub(super) authority: Vec<String>,
    /// The records in zone file format, stored with the result as an excerpt of the response.
    pub(super) sample: Vec<u8>,
    /// Every IP address in the response, regardless of owner name.
    pub(super) addresses: Vec<IpAddr>,
    /// Whether the server neither answered nor offered to ask others.
    pub(super) is_referral: bool,
}

impl Reply {
    /// Parses `bytes` as the response to `request`, the encoded form of `question`.
    pub(super) fn parse(
        bytes: &[u8],
        request: &[u8],
        question: &Question,
    ) -> Result<Self, ResponseError> {
        MatchedResponse::parse(bytes, request, question)?
            .parse_sections()
            .map(|message| Self::from_sections(&message, question))
    }

    /// Parses a UDP response. Returns `None` if it is truncated, in which case the query must be
    /// retried over TCP.
    pub(super) fn parse_datagram(
        bytes: &[u8],
        request: &[u8],
        question: &Question,
    ) -> Result<Option<Self>, ResponseError> {
        let response = MatchedResponse::parse(bytes, request, question)?;
        if response.is_truncated() {
            return Ok(None);
        }
        response.parse_sections().map(|message| Some(Self::from_sections(&message, question)))
    }

    fn from_sections(message: &Sections, question: &Question) -> Self {
        let answers = matching_records(message, question);
        let (data, opaque_record_count) = format_records(&answers);
        let code = u16::from(message.metadata.response_code);
        let facts = DnsFacts {
            rcode: rcode_name(code).into_owned(),
            answers: data,
            ttl_s: answers.iter().map(|record| effective_ttl(record)).min(),
            authoritative: message.metadata.authoritative,
            truncated: message.metadata.truncation,
        };

        let authority = message.authorities.iter().filter(|record| {
            matches!(record.data, RData::NS(_) | RData::SOA(_)) && record.dns_class == DNSClass::IN
        });
        let mut authority: Vec<String> =
            authority.filter_map(|record| Some(convert_rdata(&record.data)?.to_string())).collect();
        authority.sort_unstable();
        authority.dedup();

        let addresses = addresses(message);
        let is_referral =
            answers.is_empty() && !facts.authoritative && !message.metadata.recursion_available;
        let sample = format_sample(message);
        Self { facts, opaque_record_count, authority, sample, addresses, is_referral }
    }
}

/// Returns the records of the queried type and name, following any CNAME chain within the response.
fn matching_records<'a>(message: &'a Sections, question: &Question) -> Vec<&'a Record> {
    let query_type = question.query.query_type();
    let mut owner: &Name = question.query.name();
    for _ in 0..=limits::MAX_DNS_ALIASES {
        let owner_records = || {
            let records = message.answers.iter();
            records.filter(|record| record.dns_class == DNSClass::IN && record.name == *owner)
        };
        let typed_records: Vec<&Record> =
            owner_records().filter(|record| record.record_type() == query_type).collect();
        if !typed_records.is_empty() {
            return typed_records;
        }

        let alias = owner_records().find_map(|record| match &record.data {
            RData::CNAME(alias) => Some(&alias.0),
            _ => None,
        });
        match alias {
            Some(next) => owner = next,
            None => break,
        }
    }
    Vec::new()
}

fn addresses(message: &Sections) -> Vec<IpAddr> {
    let records = message.answers.iter().chain(&message.authorities);
    let addresses = records.filter_map(|record| match &record.data {
        RData::A(address) => Some(IpAddr::V4(address.0)),
        RData::AAAA(address) => Some(IpAddr::V6(address.0)),
        _ => None,
    });
    addresses.collect()
}

/// Formats record data as sorted, deduplicated strings. Also returns the number of records that
/// can't be formatted.
fn format_records(records: &[&Record]) -> (Vec<String>, usize) {
    let mut texts: Vec<String> = records
        .iter()
        .filter_map(|record| Some(convert_rdata(&record.data)?.to_string()))
        .collect();
    let opaque_count = records.len() - texts.len();
    texts.sort_unstable();
    texts.dedup();
    (texts, opaque_count)
}

fn effective_ttl(record: &Record) -> u32 {
    if record.ttl > MAX_TTL { 0 } else { record.ttl }
}

/// Converts record data, returning `None` for types that monitors can't query.
fn convert_rdata(data: &RData) -> Option<RecordData> {
    Some(match data {
        RData::A(address) => RecordData::A(address.0),
        RData::AAAA(address) => RecordData::Aaaa(address.0),
        RData::CAA(caa) => RecordData::Caa {
            flags: caa.flags(),
            tag: caa.tag.to_ascii_lowercase(),
            value: caa.value.clone(),
        },
        RData::CNAME(alias) => RecordData::Name(convert_name(&alias.0)?),
        RData::NS(server) => RecordData::Name(convert_name(&server.0)?),
        RData::PTR(host) => RecordData::Name(convert_name(&host.0)?),
        RData::MX(mx) => {
            RecordData::Mx { preference: mx.preference, exchange: convert_name(&mx.exchange)? }
        }
        RData::SOA(soa) => RecordData::Soa {
            primary: convert_name(&soa.mname)?,
            mailbox: convert_name(&soa.rname)?,
            serial: soa.serial,
            refresh: soa.refresh.cast_unsigned(),
            retry: soa.retry.cast_unsigned(),
            expire: soa.expire.cast_unsigned(),
            minimum: soa.minimum,
        },
        RData::SRV(srv) => RecordData::Srv {
            priority: srv.priority,
            weight: srv.weight,
            port: srv.port,
            target: convert_name(&srv.target)?,
        },
        RData::SVCB(service) => convert_svcb(service)?,
        RData::HTTPS(service) => convert_svcb(&service.0)?,
        RData::TLSA(tlsa) => RecordData::Tlsa {
            usage: tlsa.cert_usage.into(),
            selector: tlsa.selector.into(),
            matching: tlsa.matching.into(),
            data: tlsa.cert_data.clone(),
        },
        RData::TXT(txt) => RecordData::Txt(txt.txt_data.iter().map(|text| text.to_vec()).collect()),
        _ => return None,
    })
}

fn convert_svcb(service: &SVCB) -> Option<RecordData> {
    let parameters = service.svc_params.iter().map(|(key, value)| {
        // Strip the trailing comma that hickory appends to lists.
        let value = value.to_string();
        let value = value.trim_end_matches(',').trim_matches('"').to_owned();
        (parameter_name(u16::from(*key)), value)
    });
    Some(RecordData::Service {
        priority: service.svc_priority,
        target: convert_name(&service.target_name)?,
        parameters: parameters.collect(),
    })
}

fn convert_name(name: &Name) -> Option<DomainName> {
    DomainName::from_labels(name.iter()).ok()
}

/// Formats the records as a zone file, truncated to the sample size limit.
fn format_sample(message: &Sections) -> Vec<u8> {
    let sections = [("answer", &message.answers), ("authority", &message.authorities)];
    let records = sections
        .iter()
        .flat_map(|(section, records)| records.iter().map(move |record| (*section, record)));

    let mut text = String::new();
    for (section, record) in records {
        if let (Some(owner), Some(data)) = (convert_name(&record.name), convert_rdata(&record.data))
        {
            let ttl = effective_ttl(record);
            let kind = record.record_type();
            text += &format!("{section}: {owner} {ttl} IN {kind} {data}\n");
        }
        if text.len() > MAX_SAMPLE_BYTES {
            break;
        }
    }
    text.truncate(text.floor_char_boundary(MAX_SAMPLE_BYTES));
    text.into_bytes()
}

#[cfg(test)]
mod tests {
    use super::super::query::ID_RANGE;
    use super::*;
    use hickory_resolver::proto::op::{Message, MessageType, OpCode, ResponseCode};
    use hickory_resolver::proto::rr::RecordType;
    use hickory_resolver::proto::rr::rdata::{A, CNAME, MX, TXT};
    use hyperverge_protocol::monitor::{self, DnsOptions};
    use proptest::prelude::*;

    fn question(record: monitor::RecordType) -> Question {
        let options = DnsOptions { record, ..DnsOptions::default() };
        Question::new("www.example.test", &options).expect("a question")
    }

    fn record(owner: &str, data: RData) -> Record {
        Record::from_rdata(owner.parse().expect("a name"), 300, data)
    }

    fn cname_record(owner: &str, to: &str) -> Record {
        record(owner, RData::CNAME(CNAME(to.parse().expect("a name"))))
    }

    fn a_record(owner: &str, last_octet: u8) -> Record {
        record(owner, RData::A(A::new(192, 0, 2, last_octet)))
    }

    /// Encodes a response to `request` containing `records`, after applying `modify`.
    fn encode_response(
        request: &[u8],
        records: Vec<Record>,
        modify: impl FnOnce(&mut Message),
    ) -> Vec<u8> {
        let mut message = Message::from_vec(request).expect("a question").into_response();
        message.add_answers(records);
        modify(&mut message);
        message.to_vec().expect("an answer")
    }

    fn round_trip(
        records: Vec<Record>,
        modify: impl FnOnce(&mut Message),
    ) -> Result<Reply, ResponseError> {
        let question = question(monitor::RecordType::A);
        let request = question.with_random_id();
        Reply::parse(&encode_response(&request, records, modify), &request, &question)
    }

    #[test]
    fn cname_chain_is_followed_up_to_limit() {
        let answers = |records| round_trip(records, |_| {}).expect("a reply").facts.answers;
        let www = "www.example.test.";
        assert_eq!(answers(vec![a_record(www, 2), a_record(www, 1)]), ["192.0.2.1", "192.0.2.2"]);
        let chain = vec![
            a_record("c.test.", 9),
            cname_record("b.test.", "c.test."),
            cname_record(www, "B.test."),
        ];
        assert_eq!(answers(chain), ["192.0.2.9"]);
        assert_eq!(answers(vec![a_record("other.test.", 1)]), Vec::<String>::new());
        assert_eq!(
            answers(vec![cname_record(www, "b.test."), cname_record("b.test.", www)]),
            Vec::<String>::new()
        );
        assert_eq!(answers(vec![cname_record(www, www)]), Vec::<String>::new());

        let answers_for_chain = |steps: usize| {
            let step = |n: usize| if n == 0 { www.to_owned() } else { format!("a{n}.test.") };
            let mut records: Vec<_> =
                (0..steps).map(|n| cname_record(&step(n), &step(n + 1))).collect();
            records.push(a_record(&step(steps), 1));
            answers(records).len()
        };
        assert_eq!(
            (
                answers_for_chain(limits::MAX_DNS_ALIASES),
                answers_for_chain(limits::MAX_DNS_ALIASES + 1)
            ),
            (1, 0)
        );
    }

    #[test]
    fn dns_record_without_text_form_is_counted_separately() {
        let www = "www.example.test.";
        let opaque = record(www, RData::Update0(RecordType::A));
        let records = [&a_record(www, 1), &a_record(www, 1), &opaque];
        assert_eq!(format_records(&records), (vec!["192.0.2.1".to_owned()], 1));
    }

    #[test]
    fn https_and_tlsa_records_use_zone_file_format() {
        use hickory_resolver::proto::rr::rdata::svcb::{Alpn, SvcParamKey, SvcParamValue};
        use hickory_resolver::proto::rr::rdata::tlsa::{CertUsage, Matching, Selector};
        use hickory_resolver::proto::rr::rdata::{HTTPS, TLSA};
        let www = "www.example.test.";
        let parameters = vec![
            (SvcParamKey::Alpn, SvcParamValue::Alpn(Alpn(vec!["h2".into(), "h3".into()]))),
            (SvcParamKey::Port, SvcParamValue::Port(8443)),
        ];
        let https = HTTPS(SVCB::new(1, Name::root(), parameters));
        let tlsa = TLSA::new(CertUsage::DaneEe, Selector::Spki, Matching::Sha256, vec![0xab, 1]);
        for (record_type, data, text) in [
            (monitor::RecordType::Https, RData::HTTPS(https), "1 . alpn=h2,h3 port=8443"),
            (monitor::RecordType::Tlsa, RData::TLSA(tlsa), "3 1 1 ab01"),
        ] {
            let (formatted, opaque_count) = format_records(&[&record(www, data)]);
            assert_eq!((formatted[0].as_str(), opaque_count), (text, 0));
            let reparsed = RecordData::parse(record_type, text).map(|data| data.to_string());
            assert_eq!(reparsed.as_deref(), Ok(text));
        }
    }

    #[test]
    fn dns_reply_reports_lowest_ttl_and_treats_invalid_ttl_as_zero() {
        let ttl = |ttls: [u32; 2]| {
            let records = ttls.iter().enumerate().map(|(n, ttl)| {
                let mut record = a_record("www.example.test.", u8::try_from(n).expect("small"));
                record.ttl = *ttl;
                record
            });
            round_trip(records.collect(), |_| {}).expect("a reply").facts.ttl_s
        };
        assert_eq!(ttl([600, 60]), Some(60));
        assert_eq!(ttl([60, u32::MAX]), Some(0));
        assert_eq!(round_trip(Vec::new(), |_| {}).expect("a reply").facts.ttl_s, None);
    }

    #[test]
    fn dns_response_not_matching_query_is_rejected() {
        let is_unrelated = |modify: fn(&mut Message)| {
            matches!(round_trip(Vec::new(), modify), Err(ResponseError::Unrelated(_)))
        };
        assert!(is_unrelated(|message| message.metadata.id ^= 1));
        assert!(is_unrelated(|message| {
            message.queries[0].set_query_type(RecordType::AAAA);
        }));
        assert!(is_unrelated(|message| {
            message.queries[0].set_name("other.test.".parse().expect("a name"));
        }));

        let is_malformed = |modify: fn(&mut Message)| {
            matches!(round_trip(Vec::new(), modify), Err(ResponseError::Malformed(_)))
        };
        assert!(is_malformed(|message| message.metadata.message_type = MessageType::Query));
        assert!(is_malformed(|message| message.metadata.op_code = OpCode::Notify));
        assert!(is_malformed(|message| message.queries.push(message.queries[0].clone())));
        assert!(is_malformed(|message| message.queries.clear()));

        let format_error = round_trip(Vec::new(), |message| {
            message.queries.clear();
            message.metadata.response_code = ResponseCode::FormErr;
        });
        assert_eq!(format_error.expect("a reply").facts.rcode, "FORMERR");
        let bad_version = round_trip(Vec::new(), |message| {
            message.metadata.response_code = ResponseCode::BADVERS
        });
        assert_eq!(bad_version.expect("a reply").facts.rcode, "BADVERS");
    }

    #[test]
    fn corrupt_dns_response_is_rejected_as_malformed() {
        let question = question(monitor::RecordType::A);
        let request = question.with_random_id();
        let valid_response =
            encode_response(&request, vec![a_record("www.example.test.", 1)], |_| {});
        let read = |bytes: &[u8]| Reply::parse(bytes, &request, &question);
        assert!(read(&valid_response).is_ok());
        let patched = |offset: usize, bytes: &[u8]| {
            let mut patched_bytes = valid_response.clone();
            patched_bytes[offset..offset + bytes.len()].copy_from_slice(bytes);
            patched_bytes
        };
        let records_offset = 12 + question_len(&request);
        let corrupt_cases = [
            ("only an id", valid_response[..2].to_vec()),
            ("half a header", valid_response[..11].to_vec()),
            ("cut", valid_response[..records_offset + 1].to_vec()),
            ("cut in its data", valid_response[..records_offset + 15].to_vec()),
            ("65535 questions", patched(4, &[0xff, 0xff])),
            ("65535 answers", patched(6, &[0xff, 0xff])),
            ("65535 everything", patched(4, &[0xff; 8])),
            (
                "a name that points to itself",
                patched(records_offset, &[0xc0, u8::try_from(records_offset).expect("small")]),
            ),
            ("a name that points forward", patched(records_offset, &[0xc0, 0xff])),
        ];
        for (case, bytes) in corrupt_cases {
            assert!(
                matches!(read(&bytes), Err(ResponseError::Malformed(_))),
                "{case}: {:?}",
                read(&bytes)
            );
        }
        assert!(matches!(read(&[]), Err(ResponseError::Unrelated(_))));
    }

    #[test]
    fn errors_in_dns_additional_section_are_ignored() {
        let question = question(monitor::RecordType::A);
        let request = question.with_random_id();
        let rcode_for = |additional: &[&[u8]]| {
            let www = a_record("www.example.test.", 1);
            let mut bytes = encode_response(&request, vec![www], |message| message.edns = None);
            bytes[10..12].copy_from_slice(&[0, u8::try_from(additional.len()).expect("few")]);
            bytes.extend(additional.concat());
            let reply = Reply::parse(&bytes, &request, &question).expect("a reply");
            assert_eq!(reply.facts.answers, ["192.0.2.1"], "{additional:?}");
            reply.facts.rcode
        };

        // An A record with empty data, whose name is a pointer to the question.
        let empty = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 0];
        let opt_badvers = [0, 0, 41, 4, 0xd0, 1, 0, 0, 0, 0, 0];
        let non_root_opt = [0xc0, 12, 0, 41, 4, 0xd0, 1, 0, 0, 0, 0, 0];
        let truncated = [0, 0, 16, 0, 1, 0, 0, 0, 9, 0xff, 0xff, 1];
        assert_eq!(rcode_for(&[&empty]), "NOERROR");
        assert_eq!(rcode_for(&[&non_root_opt]), "NOERROR");
        assert_eq!(rcode_for(&[&truncated, &opt_badvers]), "NOERROR");
        assert_eq!(rcode_for(&[&[0xc0, 0xff]]), "NOERROR");
        assert_eq!(rcode_for(&[&[]]), "NOERROR");
        assert_eq!(rcode_for(&[&opt_badvers]), "BADVERS");
        assert_eq!(rcode_for(&[&empty, &opt_badvers, &[0, 0, 41, 4]]), "BADVERS");
    }

    #[test]
    fn truncated_datagram_is_detected_without_parsing_records() {
        let question = question(monitor::RecordType::A);
        let request = question.with_random_id();
        let records = || vec![a_record("www.example.test.", 1), a_record("www.example.test.", 2)];
        let complete_response = encode_response(&request, records(), |_| {});
        let truncated =
            encode_response(&request, records(), |message| message.metadata.truncation = true);
        let read = |bytes: &[u8]| Reply::parse_datagram(bytes, &request, &question);
        assert!(matches!(read(&complete_response), Ok(Some(_))));
        for length in 12 + question_len(&request)..=truncated.len() {
            assert!(matches!(read(&truncated[..length]), Ok(None)), "{length}");
        }
        let without_question = read(&truncated[..12 + question_len(&request) - 1]);
        assert!(
            matches!(without_question, Err(ResponseError::Malformed(_))),
            "{without_question:?}"
        );
        let unrelated_response = encode_response(&request, records(), |message| {
            message.metadata.truncation = true;
            message.queries[0].set_query_type(RecordType::AAAA);
        });
        assert!(matches!(read(&unrelated_response), Err(ResponseError::Unrelated(_))));
    }

    fn question_len(request: &[u8]) -> usize {
        let name = request[12..].iter().position(|byte| *byte == 0).expect("the root");
        name + 1 + 4
    }

    proptest! {
        #[test]
        fn arbitrary_input_does_not_panic(bytes in proptest::collection::vec(any::<u8>(), 0..600)) {
            let question = question(monitor::RecordType::Txt);
            let request = question.with_random_id();
            let framed = [request[ID_RANGE].to_vec(), bytes].concat();
            drop(Reply::parse(&framed, &request, &question));
        }

        #[test]
        fn mutated_response_does_not_panic(
            changes in proptest::collection::vec((any::<proptest::sample::Index>(), any::<u8>()), 1..12),
            truncate_at in proptest::option::of(any::<proptest::sample::Index>()),
        ) {
            let question = question(monitor::RecordType::Mx);
            let request = question.with_random_id();
            let exchange = "mail.www.example.test.".parse().expect("a name");
            let records = vec![
                cname_record("www.example.test.", "w.example.test."),
                record("w.example.test.", RData::MX(MX::new(10, exchange))),
                record("w.example.test.", RData::TXT(TXT::try_new([&b"a\0b"[..], b"c"].into_iter()).expect("a text"))),
                a_record("mail.www.example.test.", 7),
            ];
            let mut bytes = encode_response(&request, records, |_| {});
            for (position, byte) in changes {
                // Leave the ID intact, so that the rest of the message gets parsed.
                let offset = 2 + position.index(bytes.len() - 2);
                bytes[offset] = byte;
            }
            if let Some(length) = truncate_at {
                bytes.truncate(length.index(bytes.len()));
            }
            if let Ok(reply) = Reply::parse(&bytes, &request, &question) {
                for data in &reply.facts.answers {
                    let reparsed = RecordData::parse(monitor::RecordType::Mx, data);
                    prop_assert_eq!(reparsed.map(|data| data.to_string()), Ok(data.clone()));
                }
            }
        }
    }
}
