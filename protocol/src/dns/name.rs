//! Domain name parsing and formatting.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

/// Maximum length of a label (RFC 1035, section 2.3.4).
const MAX_LABEL_BYTES: usize = 63;
/// Maximum length of a name in wire format, including each label's length prefix and the root's
/// zero byte.
const MAX_NAME_BYTES: usize = 255;

/// A fully qualified, lower-case domain name. It is displayed with a trailing dot.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DomainName(Vec<Box<[u8]>>);

/// An error parsing a domain name. The error message is meant to be appended to the name of the
/// invalid field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DomainNameError {
    #[error("must be a domain name: it has an empty label")]
    EmptyLabel,
    #[error("must be a domain name: a label is longer than 63 bytes")]
    LongLabel,
    #[error("must be a domain name: it is longer than 255 bytes")]
    LongName,
    #[error("must be a domain name: the character {0:?} must be escaped")]
    Character(char),
    #[error(
        "must be a domain name: a backslash must be followed by a character or three digits (000 \
         to 255)"
    )]
    Escape,
    #[error("must be a domain name: its international characters cannot be encoded (IDNA)")]
    Idna,
}

impl DomainName {
    /// Creates a name from the labels in a DNS message.
    pub fn from_labels<'a>(
        labels: impl IntoIterator<Item = &'a [u8]>,
    ) -> Result<Self, DomainNameError> {
        let mut name = Self::default();
        for label in labels {
            name.push(label.to_ascii_lowercase())?;
        }
        Ok(name)
    }

    /// Returns the name to query for a reverse (PTR) lookup of `address` (RFC 1035, section 3.5,
    /// and RFC 3596, section 2.5).
    pub fn reverse(address: IpAddr) -> Self {
        let labels: Vec<String> = match address {
            IpAddr::V4(v4) => v4.octets().iter().rev().map(ToString::to_string).collect(),
            IpAddr::V6(v6) => {
                let nibbles = v6.octets().into_iter().rev().flat_map(|b| [b & 0xf, b >> 4]);
                nibbles.map(|nibble| format!("{nibble:x}")).collect()
            }
        };
        let zone = if address.is_ipv4() { "in-addr" } else { "ip6" };
        let labels = labels.iter().map(String::as_str).chain([zone, "arpa"]);
        Self(labels.map(|label| label.as_bytes().into()).collect())
    }

    /// Returns the labels, excluding the empty root label.
    pub fn labels(&self) -> impl Iterator<Item = &[u8]> {
        self.0.iter().map(AsRef::as_ref)
    }

    fn push(&mut self, label: Vec<u8>) -> Result<(), DomainNameError> {
        if label.is_empty() {
            return Err(DomainNameError::EmptyLabel);
        }
        if label.len() > MAX_LABEL_BYTES {
            return Err(DomainNameError::LongLabel);
        }

        let encoded_len: usize = self.0.iter().map(|label| label.len() + 1).sum();
        if encoded_len + label.len() + 2 > MAX_NAME_BYTES {
            return Err(DomainNameError::LongName);
        }
        self.0.push(label.into());
        Ok(())
    }
}

impl FromStr for DomainName {
    type Err = DomainNameError;

    fn from_str(text: &str) -> Result<Self, DomainNameError> {
        if text == "." {
            return Ok(Self::default());
        }
        let ascii = if text.is_ascii() {
            text.to_ascii_lowercase()
        } else {
            idna::domain_to_ascii(text).map_err(|_| DomainNameError::Idna)?
        };

        let mut name = Self::default();
        let mut label = Vec::new();
        let mut bytes = ascii.bytes();
        let mut ends_with_dot = false;
        while let Some(byte) = bytes.next() {
            ends_with_dot = byte == b'.';
            match byte {
                b'.' => name.push(std::mem::take(&mut label))?,
                b'\\' => label.push(unescape(&mut bytes)?.to_ascii_lowercase()),
                _ if is_name_char(byte) => label.push(byte),
                _ => return Err(DomainNameError::Character(char::from(byte))),
            }
        }

        if !ends_with_dot {
            name.push(label)?;
        }
        Ok(name)
    }
}

impl fmt::Display for DomainName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return f.write_str(".");
        }
        for label in &self.0 {
            for byte in label {
                write_escaped(f, *byte, is_name_char(*byte))?;
            }
            f.write_str(".")?;
        }
        Ok(())
    }
}

/// Returns `true` if `byte` can appear unescaped in a name. Besides letters and digits, this covers
/// the characters used in service names, wildcards and classless reverse zones.
fn is_name_char(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-_*/+=".contains(&byte)
}

/// Decodes the escape sequence after a backslash: either three decimal digits or one non-digit
/// character.
pub(super) fn unescape(bytes: &mut impl Iterator<Item = u8>) -> Result<u8, DomainNameError> {
    let first = bytes.next().ok_or(DomainNameError::Escape)?;
    if !first.is_ascii_digit() {
        return Ok(first);
    }
    let mut code = u32::from(first - b'0');
    for _ in 0..2 {
        let digit = bytes.next().filter(u8::is_ascii_digit).ok_or(DomainNameError::Escape)?;
        code = code * 10 + u32::from(digit - b'0');
    }
    u8::try_from(code).map_err(|_| DomainNameError::Escape)
}

/// Writes `byte`, escaping it with a backslash unless `verbatim` is set.
pub(super) fn write_escaped(f: &mut fmt::Formatter<'_>, byte: u8, verbatim: bool) -> fmt::Result {
    match byte {
        _ if verbatim => write!(f, "{}", char::from(byte)),
        b'!'..=b'~' => write!(f, "\\{}", char::from(byte)),
        _ => write!(f, "\\{byte:03}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_parse_to_canonical_form() {
        for (text, canonical) in [
            ("Example.COM", "example.com."),
            ("example.com.", "example.com."),
            ("_sip._tcp.example.com", "_sip._tcp.example.com."),
            ("*.example.com", "*.example.com."),
            ("0/25.2.0.192.in-addr.arpa", "0/25.2.0.192.in-addr.arpa."),
            ("bücher.example", "xn--bcher-kva.example."),
            ("first\\.last.example.com", "first\\.last.example.com."),
            ("a\\032b\\@.example", "a\\032b\\@.example."),
            ("\\065.example", "a.example."),
            (".", "."),
            ("com", "com."),
        ] {
            let name: DomainName = text.parse().expect(text);
            assert_eq!(name.to_string(), canonical, "{text}");
            assert_eq!(canonical.parse(), Ok(name.clone()), "{text}");
            assert_eq!(DomainName::from_labels(name.labels()), Ok(name), "{text}");
        }
    }

    #[test]
    fn invalid_names_return_specific_errors() {
        let long_label = format!("{}.example", "a".repeat(64));
        let long_name = ["a".repeat(63).as_str(); 4].join(".");
        for (text, expected) in [
            ("", DomainNameError::EmptyLabel),
            ("a..b", DomainNameError::EmptyLabel),
            (".a", DomainNameError::EmptyLabel),
            ("..", DomainNameError::EmptyLabel),
            (&long_label, DomainNameError::LongLabel),
            (&long_name, DomainNameError::LongName),
            ("a b", DomainNameError::Character(' ')),
            ("https://a", DomainNameError::Character(':')),
            ("a@b", DomainNameError::Character('@')),
            ("a\u{0}b", DomainNameError::Character('\u{0}')),
            ("a\\", DomainNameError::Escape),
            ("a\\25", DomainNameError::Escape),
            ("a\\256", DomainNameError::Escape),
            ("xn--é", DomainNameError::Idna),
        ] {
            assert_eq!(text.parse::<DomainName>(), Err(expected), "{text:?}");
        }
        let longest_name = format!("{}.{}", ["a".repeat(63).as_str(); 3].join("."), "a".repeat(61));
        assert!(longest_name.parse::<DomainName>().is_ok());
    }

    #[test]
    fn ip_address_converts_to_reverse_lookup_name() {
        let reverse = |text: &str| DomainName::reverse(text.parse().expect(text)).to_string();
        assert_eq!(reverse("192.0.2.7"), "7.2.0.192.in-addr.arpa.");
        assert_eq!(
            reverse("2001:db8::567:89ab"),
            "b.a.9.8.7.6.5.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa."
        );
    }
}
