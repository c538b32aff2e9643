//! Parses `Forwarded` (RFC 7239) and `X-Forwarded-For` headers into hops, starting with the client.

use super::Hop;
use std::net::IpAddr;

/// Parses `X-Forwarded-For` values such as `192.0.2.1, 198.51.100.2:4711, 2001:db8::1`.
pub(super) fn parse_x_forwarded_for(lines: &[String]) -> Vec<Hop> {
    let entries = lines.iter().flat_map(|line| line.split(','));
    entries.map(str::trim).filter(|entry| !entry.is_empty()).map(parse_node).collect()
}

/// Parses `Forwarded` values such as `for=192.0.2.1;proto=https, for="[2001:db8::1]:4711"`.
pub(super) fn parse_forwarded(lines: &[String]) -> Vec<Hop> {
    let elements = lines.iter().flat_map(|line| split_outside_quotes(line, ','));
    elements.map(str::trim).filter(|element| !element.is_empty()).map(parse_element).collect()
}

/// Returns every host in the `Forwarded` and `X-Forwarded-Host` values, nearest proxy first.
///
/// Quotes don't group entries here, so that a client can't hide the host that a proxy appends.
pub fn forwarded_hosts(forwarded: &[String], x_forwarded_host: &[String]) -> Vec<String> {
    let pairs = forwarded.iter().flat_map(|line| line.split([',', ';']));
    let parameters = pairs
        .filter_map(|pair| pair.split_once('='))
        .filter_map(|(name, value)| name.trim().eq_ignore_ascii_case("host").then_some(value));
    let hosts = parameters.chain(x_forwarded_host.iter().flat_map(|line| line.split(',')));
    hosts.rev().map(|host| host.trim().trim_matches('"').to_owned()).collect()
}

/// Returns the address in an element's `for=` parameter.
///
/// Any malformed pair invalidates the whole element, so that a client can't use an unclosed quote
/// to hide the address appended by the proxy.
fn parse_element(element: &str) -> Hop {
    let mut client = None;
    for pair in split_outside_quotes(element, ';')
        .into_iter()
        .map(str::trim)
        .filter(|pair| !pair.is_empty())
    {
        let (name, value) = pair.split_once('=')?;
        let value = unquote(value)?;
        if name.eq_ignore_ascii_case("for") {
            client = parse_node(&value);
        }
    }
    client
}

/// Splits `text` at each `separator` that is not inside a quoted string.
fn split_outside_quotes(text: &str, separator: char) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut quoted = false;
    let mut escaped = false;
    for (index, char) in text.char_indices() {
        match char {
            _ if escaped => escaped = false,
            '\\' if quoted => escaped = true,
            '"' => quoted = !quoted,
            _ if char == separator && !quoted => {
                parts.push(&text[start..index]);
                start = index + char.len_utf8();
            }
            _ => {}
        }
    }
    parts.push(&text[start..]);
    parts
}

/// Unescapes a quoted string. A bare token is returned unchanged.
fn unquote(value: &str) -> Option<String> {
    let Some(rest) = value.strip_prefix('"') else {
        return (!value.contains('"')).then(|| value.to_owned());
    };
    let mut text = String::new();
    let mut chars = rest.chars();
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
fn parse_node(text: &str) -> Hop {
    let address = match text.strip_prefix('[') {
        Some(rest) => {
            let (address, port) = rest.split_once(']')?;
            let has_valid_suffix = port.is_empty() || port.strip_prefix(':').is_some_and(is_port);
            has_valid_suffix.then_some(address).filter(|address| address.contains(':'))?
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

    fn format_hops(hops: Vec<Hop>) -> Vec<String> {
        hops.iter().map(|hop| hop.map_or("-".into(), |address| address.to_string())).collect()
    }

    #[test]
    fn parses_node_addresses_with_optional_port() {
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
            assert_eq!(format_hops(vec![parse_node(text)]), [address], "{text}");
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
            assert_eq!(parse_node(text), None, "{text}");
        }
    }

    #[test]
    fn parses_forwarded_header_elements() {
        for (line, hops) in [
            ("for=192.0.2.1", vec!["192.0.2.1"]),
            ("For=\"[2001:db8:cafe::17]:4711\"", vec!["2001:db8:cafe::17"]),
            ("for=192.0.2.60;proto=http;by=203.0.113.43", vec!["192.0.2.60"]),
            ("for=192.0.2.43, for=198.51.100.17", vec!["192.0.2.43", "198.51.100.17"]),
            ("host=\"a,b;c\\\"\" ; FOR=192.0.2.1 , for=unknown", vec!["192.0.2.1", "-"]),
            ("proto=https", vec!["-"]),
            ("nonsense, for=192.0.2.1", vec!["-", "192.0.2.1"]),
        ] {
            assert_eq!(format_hops(parse_forwarded(&[line.to_owned()])), hops, "{line}");
        }
    }

    #[test]
    fn unclosed_quote_invalidates_forwarded_header_element() {
        for proxy_element in
            ["for=192.0.2.1", "for=\"[2001:db8::1]\"", "for=\"192.0.2.1:1\";host=\"a:1\""]
        {
            for client_input in
                ["for=\"", "for=203.0.113.9;x=\"", "for=203.0.113.9;x=\"\\", "x=\"a\";y=\""]
            {
                let line = format!("{client_input}, {proxy_element}");
                assert_eq!(
                    parse_forwarded(std::slice::from_ref(&line)).last(),
                    Some(&None),
                    "{line}"
                );
            }
        }
    }

    proptest! {
        #[test]
        fn client_input_cannot_spoof_last_hop(client_input in "[a-z0-9.:;,=\"\\\\ ]{0,40}") {
            let line = format!("{client_input}, for=\"[2001:db8::1]:80\"");
            let last = parse_forwarded(&[line]).pop().flatten();
            let proxied = "2001:db8::1".parse().ok();
            prop_assert!(last.is_none() || last == proxied, "{last:?}");
        }
    }
}
