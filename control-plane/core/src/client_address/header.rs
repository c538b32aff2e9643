//! Parses `Forwarded` (RFC 7239) and `X-Forwarded-For` headers into hops, starting with the client.

use super::Hop;
use std::net::IpAddr;

/// Parses `X-Forwarded-For` values such as `192.0.2.1, 198.51.100.2:4711, 2001:db8::1`.
pub(super) fn x_forwarded_for(lines: &[String]) -> Vec<Hop> {
    let entries = lines.iter().flat_map(|line| line.split(','));
    entries.map(str::trim).filter(|entry| !entry.is_empty()).map(node).collect()
}

/// Parses `Forwarded` values such as `for=192.0.2.1;proto=https, for="[2001:db8::1]:4711"`.
pub(super) fn forwarded(lines: &[String]) -> Vec<Hop> {
    let elements = lines.iter().flat_map(|line| split(line, ','));
    elements.map(str::trim).filter(|element| !element.is_empty()).map(client).collect()
}

/// Returns the address in an element's `for=` parameter.
///
/// Any malformed pair invalidates the whole element, so that a client can't use an unclosed quote
/// to hide the address appended by the proxy.
fn client(element: &str) -> Hop {
    let mut client = None;
    for pair in split(element, ';').into_iter().map(str::trim).filter(|pair| !pair.is_empty()) {
        let (name, value) = pair.split_once('=')?;
        let value = unquoted(value)?;
        if name.eq_ignore_ascii_case("for") {
            client = node(&value);
        }
    }
    client
}

/// Splits `text` at each `separator` that is not inside a quoted string.
fn split(text: &str, separator: char) -> Vec<&str> {
    let (mut parts, mut from) = (Vec::new(), 0);
    let (mut quoted, mut escaped) = (false, false);
    for (at, char) in text.char_indices() {
        match char {
            _ if escaped => escaped = false,
            '\\' if quoted => escaped = true,
            '"' => quoted = !quoted,
            _ if char == separator && !quoted => {
                parts.push(&text[from..at]);
                from = at + char.len_utf8();
            }
            _ => {}
        }
    }
    parts.push(&text[from..]);
    parts
}

/// Unescapes a quoted string. A bare token is returned unchanged.
fn unquoted(value: &str) -> Option<String> {
    let Some(rest) = value.strip_prefix('"') else {
        return (!value.contains('"')).then(|| value.to_owned());
    };
    let (mut text, mut chars) = (String::new(), rest.chars());
    loop {
        match chars.next()? {
            '"' => return chars.next().is_none().then_some(text),
            '\\' => text.push(chars.next()?),
            char => text.push(char),
        }
    }
}

/// Parses an IP address with an optional port, such as `192.0.2.1:80`, `[2001:db8::1]:80` or
/// `2001:db8::1`.
fn node(text: &str) -> Hop {
    let address = match text.strip_prefix('[') {
        Some(rest) => {
            let (address, port) = rest.split_once(']')?;
            let is_port = port.is_empty() || port.strip_prefix(':').is_some_and(is_port);
            is_port.then_some(address).filter(|address| address.contains(':'))?
        }
        None => match text.split_once(':') {
            Some((address, port)) if is_port(port) && address.contains('.') => address,
            _ => text,
        },
    };
    address.parse::<IpAddr>().ok().map(|address| address.to_canonical())
}

/// Returns `true` if `text` is a port number or an obfuscated port such as `_a1`.
fn is_port(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|b| b.is_ascii_alphanumeric() || b"._-".contains(&b))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn shown(hops: Vec<Hop>) -> Vec<String> {
        hops.iter().map(|hop| hop.map_or("-".into(), |address| address.to_string())).collect()
    }

    #[test]
    fn addresses_as_proxies_write_them() {
        for (text, address) in [
            ("192.0.2.1", "192.0.2.1"),
            ("192.0.2.1:4711", "192.0.2.1"),
            ("192.0.2.1:_port", "192.0.2.1"),
            ("2001:DB8::1", "2001:db8::1"),
            ("[2001:db8::1]", "2001:db8::1"),
            ("[2001:db8::1]:4711", "2001:db8::1"),
            ("::ffff:192.0.2.1", "192.0.2.1"),
            ("[::ffff:192.0.2.1]:1", "192.0.2.1"),
        ] {
            assert_eq!(shown(vec![node(text)]), [address], "{text}");
        }
        for text in [
            "",
            "unknown",
            "_hidden",
            "192.0.2.1:",
            "192.0.2",
            "[192.0.2.1]",
            "[2001:db8::1",
            "[2001:db8::1]x",
            "fe80::1%eth0",
            "example.com:80",
            "192.0.2.1 203.0.113.1",
        ] {
            assert_eq!(node(text), None, "{text}");
        }
    }

    #[test]
    fn elements_of_forwarded() {
        for (line, hops) in [
            ("for=192.0.2.1", vec!["192.0.2.1"]),
            ("For=\"[2001:db8:cafe::17]:4711\"", vec!["2001:db8:cafe::17"]),
            ("for=192.0.2.60;proto=http;by=203.0.113.43", vec!["192.0.2.60"]),
            ("for=192.0.2.43, for=198.51.100.17", vec!["192.0.2.43", "198.51.100.17"]),
            ("host=\"a,b;c\\\"\" ; FOR=192.0.2.1 , for=unknown", vec!["192.0.2.1", "-"]),
            ("proto=https", vec!["-"]),
            ("nonsense, for=192.0.2.1", vec!["-", "192.0.2.1"]),
        ] {
            assert_eq!(shown(forwarded(&[line.to_owned()])), hops, "{line}");
        }
    }

    #[test]
    fn a_quote_that_the_client_opened_names_nobody() {
        for added in ["for=192.0.2.1", "for=\"[2001:db8::1]\"", "for=\"192.0.2.1:1\";host=\"a:1\""]
        {
            for written in
                ["for=\"", "for=203.0.113.9;x=\"", "for=203.0.113.9;x=\"\\", "x=\"a\";y=\""]
            {
                let line = format!("{written}, {added}");
                assert_eq!(forwarded(std::slice::from_ref(&line)).last(), Some(&None), "{line}");
            }
        }
    }

    proptest! {
        #[test]
        fn what_the_proxy_adds_is_believed_or_nobody_is_named(written in "[a-z0-9.:;,=\"\\\\ ]{0,40}") {
            let line = format!("{written}, for=\"[2001:db8::1]:80\"");
            let last = forwarded(&[line]).pop().flatten();
            let proxied = "2001:db8::1".parse().ok();
            prop_assert!(last.is_none() || last == proxied, "{last:?}");
        }
    }
}
