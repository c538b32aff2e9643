//! DNS record data in zone file format (RFC 1035, section 5.1).

use super::name::{DomainName, DomainNameError, unescape, write_escaped};
use crate::monitor::RecordType;
use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

/// The data of a DNS record, excluding its owner name, TTL and class.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordData {
    A(Ipv4Addr),
    Aaaa(Ipv6Addr),
    /// A CAA record (RFC 8659). The tag is lower case.
    Caa {
        flags: u8,
        tag: String,
        value: Vec<u8>,
    },
    /// The data of a CNAME, NS or PTR record.
    Name(DomainName),
    Mx {
        preference: u16,
        exchange: DomainName,
    },
    /// An SOA record. Intervals are in seconds.
    Soa {
        primary: DomainName,
        mailbox: DomainName,
        serial: u32,
        refresh: u32,
        retry: u32,
        expire: u32,
        minimum: u32,
    },
    /// An SRV record (RFC 2782).
    Srv {
        priority: u16,
        weight: u16,
        port: u16,
        target: DomainName,
    },
    /// An SVCB or HTTPS record (RFC 9460). Parameters are sorted by key number.
    Service {
        priority: u16,
        target: DomainName,
        parameters: Vec<(String, String)>,
    },
    /// A TLSA record (RFC 6698).
    Tlsa {
        usage: u8,
        selector: u8,
        matching: u8,
        data: Vec<u8>,
    },
    /// The character strings of a TXT record.
    Txt(Vec<Vec<u8>>),
}

/// An error parsing record data. The error message is meant to be appended to the name of the
/// invalid field.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RecordDataError {
    #[error("must be a valid {} record value, such as {}", .0.as_str(), example(*.0))]
    Shape(RecordType),
    #[error(transparent)]
    Name(#[from] DomainNameError),
    #[error("must be a valid DNS record value: unclosed double quote")]
    Quote,
}

/// Returns example data for the record type, for use in error messages.
fn example(record: RecordType) -> &'static str {
    match record {
        RecordType::A => "192.0.2.1",
        RecordType::Aaaa => "2001:db8::1",
        RecordType::Caa => "0 issue \"ca.example.net\"",
        RecordType::Cname | RecordType::Ptr => "www.example.com.",
        RecordType::Mx => "10 mail.example.com.",
        RecordType::Ns => "ns1.example.com.",
        RecordType::Soa => "ns1.example.com. admin.example.com. 2024010100 7200 900 1209600 300",
        RecordType::Srv => "0 5 5060 sip.example.com.",
        RecordType::Https | RecordType::Svcb => "1 . alpn=h2,h3",
        RecordType::Tlsa => "3 1 1 8cb0fc6c…",
        RecordType::Txt => "\"v=spf1 -all\"",
    }
}

/// Infers the type of an authority section record: NS if `text` is a single name, otherwise SOA.
pub fn authority_type(text: &str) -> RecordType {
    match text.split_ascii_whitespace().nth(1) {
        None => RecordType::Ns,
        Some(_) => RecordType::Soa,
    }
}

impl RecordData {
    /// Parses record data of the given type. Unquoted TXT data is treated as a single string,
    /// including any spaces.
    pub fn parse(record_type: RecordType, text: &str) -> Result<Self, RecordDataError> {
        let text = text.trim_matches([' ', '\t']);
        let format_error = RecordDataError::Shape(record_type);
        if record_type == RecordType::Txt && !text.starts_with('"') {
            return if text.is_empty() {
                Err(format_error)
            } else {
                Ok(Self::Txt(vec![text.into()]))
            };
        }

        let tokens = tokenize(text)?;
        let mut parser = RecordParser { tokens: tokens.into_iter(), record_type };
        let data = match record_type {
            RecordType::A => Self::A(parser.parse_next()?),
            RecordType::Aaaa => Self::Aaaa(parser.parse_next()?),
            RecordType::Cname | RecordType::Ns | RecordType::Ptr => {
                Self::Name(parser.parse_name()?)
            }
            RecordType::Mx => {
                Self::Mx { preference: parser.parse_next()?, exchange: parser.parse_name()? }
            }
            RecordType::Srv => Self::Srv {
                priority: parser.parse_next()?,
                weight: parser.parse_next()?,
                port: parser.parse_next()?,
                target: parser.parse_name()?,
            },
            RecordType::Soa => Self::Soa {
                primary: parser.parse_name()?,
                mailbox: parser.parse_name()?,
                serial: parser.parse_next()?,
                refresh: parser.parse_next()?,
                retry: parser.parse_next()?,
                expire: parser.parse_next()?,
                minimum: parser.parse_next()?,
            },
            RecordType::Caa => Self::Caa {
                flags: parser.parse_next()?,
                tag: parser.parse_next::<String>()?.to_ascii_lowercase(),
                value: parser.parse_string()?,
            },
            RecordType::Https | RecordType::Svcb => Self::Service {
                priority: parser.parse_next()?,
                target: parser.parse_name()?,
                parameters: parser.parse_parameters()?,
            },
            RecordType::Tlsa => Self::Tlsa {
                usage: parser.parse_next()?,
                selector: parser.parse_next()?,
                matching: parser.parse_next()?,
                data: parser.parse_hex()?,
            },
            RecordType::Txt => {
                let strings = parser.tokens.by_ref().map(Token::into_bytes);
                Self::Txt(strings.collect::<Result<_, _>>()?)
            }
        };

        if parser.tokens.next().is_some() { Err(format_error) } else { Ok(data) }
    }

    /// Returns `true` if the two records are equivalent.
    ///
    /// TXT strings are concatenated before comparing, because clients do the same (RFC 7208,
    /// section 3.3).
    pub fn is_equivalent(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Txt(a), Self::Txt(b)) => a.concat() == b.concat(),
            _ => self == other,
        }
    }
}

impl fmt::Display for RecordData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::A(address) => address.fmt(f),
            Self::Aaaa(address) => address.fmt(f),
            Self::Caa { flags, tag, value } => {
                write!(f, "{flags} {tag} ")?;
                write_quoted(f, value)
            }
            Self::Name(name) => name.fmt(f),
            Self::Mx { preference, exchange } => write!(f, "{preference} {exchange}"),
            Self::Soa { primary, mailbox, serial, refresh, retry, expire, minimum } => {
                write!(f, "{primary} {mailbox} {serial} {refresh} {retry} {expire} {minimum}")
            }
            Self::Srv { priority, weight, port, target } => {
                write!(f, "{priority} {weight} {port} {target}")
            }
            Self::Service { priority, target, parameters } => {
                write!(f, "{priority} {target}")?;
                for (name, value) in parameters {
                    write!(f, " {name}")?;
                    if value.contains(|c: char| !c.is_ascii_graphic() || "\"\\".contains(c)) {
                        f.write_str("=")?;
                        write_quoted(f, value.as_bytes())?;
                    } else if !value.is_empty() {
                        write!(f, "={value}")?;
                    }
                }
                Ok(())
            }
            Self::Tlsa { usage, selector, matching, data } => {
                write!(f, "{usage} {selector} {matching} {}", hex::encode(data))
            }
            Self::Txt(strings) => {
                for (index, string) in strings.iter().enumerate() {
                    f.write_str(if index == 0 { "" } else { " " })?;
                    write_quoted(f, string)?;
                }
                Ok(())
            }
        }
    }
}

fn write_quoted(f: &mut fmt::Formatter<'_>, string: &[u8]) -> fmt::Result {
    f.write_str("\"")?;
    for byte in string {
        write_escaped(f, *byte, matches!(byte, b' '..=b'~') && !b"\"\\".contains(byte))?;
    }
    f.write_str("\"")
}

/// A zone file token whose escape sequences have not been decoded yet.
struct Token {
    text: String,
    quoted: bool,
}

impl Token {
    fn into_bytes(self) -> Result<Vec<u8>, RecordDataError> {
        let mut bytes = self.text.bytes();
        let mut unescaped = Vec::with_capacity(bytes.len());
        while let Some(byte) = bytes.next() {
            unescaped.push(if byte == b'\\' { unescape(&mut bytes)? } else { byte });
        }
        Ok(unescaped)
    }
}

fn tokenize(text: &str) -> Result<Vec<Token>, RecordDataError> {
    let mut tokens = Vec::new();
    let mut rest = text;
    loop {
        rest = rest.trim_start_matches([' ', '\t']);
        if rest.is_empty() {
            return Ok(tokens);
        }

        let quoted = rest.starts_with('"');
        let body = if quoted { &rest[1..] } else { rest };
        let end = find_token_end(body, quoted).ok_or(RecordDataError::Quote)?;
        tokens.push(Token { text: body[..end].to_owned(), quoted });
        rest = &body[end + usize::from(quoted)..];
    }
}

/// Returns the end offset of the first token in `text`, or `None` if a quote is unterminated.
fn find_token_end(text: &str, quoted: bool) -> Option<usize> {
    let mut escaped = false;
    for (offset, character) in text.char_indices() {
        match character {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            '"' if quoted => return Some(offset),
            ' ' | '\t' | '"' if !quoted => return Some(offset),
            _ => {}
        }
    }
    (!quoted).then_some(text.len())
}

struct RecordParser {
    tokens: std::vec::IntoIter<Token>,
    record_type: RecordType,
}

impl RecordParser {
    fn next(&mut self) -> Result<Token, RecordDataError> {
        self.tokens.next().ok_or(RecordDataError::Shape(self.record_type))
    }

    /// Returns the next token, or an error if it is quoted.
    fn next_unquoted(&mut self) -> Result<String, RecordDataError> {
        let token = self.next()?;
        if token.quoted { Err(RecordDataError::Shape(self.record_type)) } else { Ok(token.text) }
    }

    fn parse_next<T: FromStr>(&mut self) -> Result<T, RecordDataError> {
        let format_error = RecordDataError::Shape(self.record_type);
        self.next_unquoted()?.parse().map_err(|_| format_error)
    }

    fn parse_name(&mut self) -> Result<DomainName, RecordDataError> {
        Ok(self.next_unquoted()?.parse()?)
    }

    fn parse_string(&mut self) -> Result<Vec<u8>, RecordDataError> {
        self.next()?.into_bytes()
    }

    /// Decodes all remaining tokens as hexadecimal.
    fn parse_hex(&mut self) -> Result<Vec<u8>, RecordDataError> {
        let digits: String = self.tokens.by_ref().map(|token| token.text).collect();
        let data = hex::decode(digits).ok().filter(|data| !data.is_empty());
        data.ok_or(RecordDataError::Shape(self.record_type))
    }

    /// Parses all remaining tokens as `name`, `name=value` or `name="value"`.
    fn parse_parameters(&mut self) -> Result<Vec<(String, String)>, RecordDataError> {
        let mut parameters: Vec<(String, String)> = Vec::new();
        while let Some(token) = self.tokens.next() {
            let (name, value) = token.text.split_once('=').unwrap_or((&token.text, ""));
            let number = if token.quoted { None } else { parameter_number(name) };
            let name =
                number.map(parameter_name).ok_or(RecordDataError::Shape(self.record_type))?;
            let quoted_value = token.text.ends_with('=').then(|| self.tokens.next()).flatten();
            let value = match quoted_value {
                Some(quoted_value) => {
                    String::from_utf8_lossy(&quoted_value.into_bytes()?).into_owned()
                }
                None => value.to_owned(),
            };
            parameters.push((name, value));
        }

        parameters.sort_by_key(|(name, _)| parameter_number(name));
        Ok(parameters)
    }
}

/// Names of the well-known SVCB parameters, indexed by key number (RFC 9460, section 14.3.2).
const SVCB_PARAMETER_NAMES: [&str; 9] = [
    "mandatory",
    "alpn",
    "no-default-alpn",
    "port",
    "ipv4hint",
    "ech",
    "ipv6hint",
    "dohpath",
    "ohttp",
];

fn parameter_number(name: &str) -> Option<u16> {
    let known = SVCB_PARAMETER_NAMES.iter().position(|known| name.eq_ignore_ascii_case(known));
    let parse_numeric_key =
        || name.strip_prefix("key").or_else(|| name.strip_prefix("unknown"))?.parse().ok();
    known.and_then(|index| u16::try_from(index).ok()).or_else(parse_numeric_key)
}

/// Returns the name of the SVCB parameter with the given key number.
pub fn parameter_name(number: u16) -> String {
    let known_name = SVCB_PARAMETER_NAMES.get(usize::from(number));
    known_name.map_or_else(|| format!("key{number}"), |name| (*name).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use RecordType as T;

    #[test]
    fn record_data_parses_to_canonical_form() {
        for (record, text, canonical) in [
            (T::A, "192.0.2.1", "192.0.2.1"),
            (T::Aaaa, "2001:DB8:0:0::1", "2001:db8::1"),
            (T::Mx, "10  Mail.Example.COM", "10 mail.example.com."),
            (T::Cname, "www.Example.com.", "www.example.com."),
            (T::Srv, "0 5 5060 sip.example.com", "0 5 5060 sip.example.com."),
            (T::Caa, "0 ISSUE letsencrypt.org", "0 issue \"letsencrypt.org\""),
            (T::Caa, "128 issue \";\"", "128 issue \";\""),
            (T::Soa, "a. B\\.c.d. 1 2 3 4 4294967295", "a. b\\.c.d. 1 2 3 4 4294967295"),
            (T::Https, "1 . alpn=\"h2,h3\" key3=443", "1 . alpn=h2,h3 port=443"),
            (T::Https, "0 WWW.example.com", "0 www.example.com."),
            (
                T::Svcb,
                "1 a. port=853 dohpath=/q{?dns} alpn=h3",
                "1 a. alpn=h3 port=853 dohpath=/q{?dns}",
            ),
            (T::Svcb, "1 a. key667=\"a b\" no-default-alpn", "1 a. no-default-alpn key667=\"a b\""),
            (T::Tlsa, "3 1 1 8CB0 fc6c", "3 1 1 8cb0fc6c"),
            (T::Txt, "v=spf1 \"x\" -all", "\"v=spf1 \\\"x\\\" -all\""),
            (T::Txt, "\"a\" \"b\\\"\\010é\"", "\"a\" \"b\\\"\\010\\195\\169\""),
            (T::Txt, "\"\"", "\"\""),
        ] {
            let data = RecordData::parse(record, text).expect(text);
            assert_eq!(data.to_string(), canonical, "{text}");
            assert_eq!(RecordData::parse(record, canonical), Ok(data), "{text}");
        }
    }

    #[test]
    fn txt_strings_are_concatenated_for_comparison() {
        let text = |text| RecordData::parse(T::Txt, text).expect(text);
        assert!(text("\"v=spf1 \" \"-all\"").is_equivalent(&text("v=spf1 -all")));
        assert!(!text("\"v=spf1\" \"-all\"").is_equivalent(&text("v=spf1 -all")));
    }

    #[test]
    fn invalid_record_data_error_includes_valid_example() {
        for (record, text) in [
            (T::A, "2001:db8::1"),
            (T::A, "192.0.2.1 192.0.2.2"),
            (T::A, ""),
            (T::Aaaa, "192.0.2.1"),
            (T::Mx, "mail.example.com"),
            (T::Mx, "65536 mail.example.com"),
            (T::Mx, "\"10\" mail.example.com"),
            (T::Srv, "0 5 5060"),
            (T::Soa, "a. b. 1 2 3 4"),
            (T::Soa, "a. b. 1 2 3 4 8h"),
            (T::Caa, "256 issue x"),
            (T::Https, "1"),
            (T::Https, "1 . nonsense=1"),
            (T::Tlsa, "3 1 1"),
            (T::Tlsa, "3 1 1 xyz"),
            (T::Txt, " "),
            (T::Txt, "\"open"),
            (T::Cname, "a..b"),
        ] {
            assert!(RecordData::parse(record, text).is_err(), "{text}");
        }
        assert_eq!(
            RecordData::parse(T::Mx, "x").expect_err("refused").to_string(),
            "must be a valid MX record value, such as 10 mail.example.com."
        );
    }
}
