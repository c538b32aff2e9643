//! Tests the egress rules against known SSRF filter bypasses.

use hyperverge_protocol::egress::{
    Destination, EgressPolicy, EgressViolation, UrlError, parse_proxy, parse_url,
};
use proptest::prelude::*;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

fn ip(text: &str) -> IpAddr {
    text.parse().expect(text)
}

fn policy(allow: &[&str]) -> EgressPolicy {
    EgressPolicy { allow: allow.iter().map(|text| text.parse().expect(text)).collect() }
}

/// Returns a policy that rejects only metadata services.
fn permissive_policy() -> EgressPolicy {
    policy(&["0.0.0.0/0", "::/0"])
}

#[test]
fn invalid_urls_return_specific_errors() {
    let cases = [
        ("", UrlError::NotUrl),
        ("example.com", UrlError::NotUrl),
        ("//example.com/", UrlError::NotUrl),
        ("/health", UrlError::NotUrl),
        ("example.com:443", UrlError::Scheme),
        ("https:example.com", UrlError::NotUrl),
        ("https:/example.com", UrlError::NotUrl),
        ("ht!tp://example.com", UrlError::NotUrl),
        ("http://exa mple.com/", UrlError::ControlCharacter),
        ("http://[::1/", UrlError::NotUrl),
        ("http://256.256.256.256/", UrlError::NotUrl),
        ("http://1.2.3.4.5/", UrlError::NotUrl),
        ("http://09.1.1.1/", UrlError::NotUrl),
        ("file:///etc/passwd", UrlError::Scheme),
        ("gopher://example.com/", UrlError::Scheme),
        ("ftp://example.com/", UrlError::Scheme),
        ("javascript:alert(1)", UrlError::Scheme),
        ("data:text/plain,x", UrlError::Scheme),
        ("ws://example.com/", UrlError::Scheme),
        ("unix:/run/x.sock", UrlError::Scheme),
        ("http:///x", UrlError::Host),
        ("http:////example.com", UrlError::Host),
        ("http://", UrlError::Host),
        ("http://?x", UrlError::Host),
        ("http://#x", UrlError::Host),
        ("http://:80/", UrlError::Host),
        ("http://user@example.com/", UrlError::UserInfo),
        ("http://user:secret@example.com/", UrlError::UserInfo),
        ("http://@example.com/", UrlError::UserInfo),
        ("http://:@example.com/", UrlError::UserInfo),
        ("http://example.com:pass@169.254.169.254", UrlError::UserInfo),
        ("http://[fe80::1%25eth0]/", UrlError::ZoneId),
        ("http://[fe80::1%eth0]/", UrlError::ZoneId),
        ("http://example.com:0/", UrlError::Port),
        ("http://example.com:65536/", UrlError::Port),
        ("http://example.com:x/", UrlError::Port),
        ("http://example.com\\@169.254.169.254/", UrlError::Backslash),
        ("http:\\\\example.com/", UrlError::Backslash),
        ("http://example.com/a\r\nHost: internal", UrlError::ControlCharacter),
        ("http://example.com/a\tb", UrlError::ControlCharacter),
        (" http://example.com/", UrlError::ControlCharacter),
        ("http://example.com/\u{7f}", UrlError::ControlCharacter),
        ("http://example.com/\u{85}", UrlError::ControlCharacter),
        ("http://example.com/\u{2028}", UrlError::ControlCharacter),
        ("http://example.com\0/", UrlError::ControlCharacter),
        ("http://example.com/%00", UrlError::ControlCharacter),
        ("http://example.com%00.internal/", UrlError::ControlCharacter),
        ("http://a..example.com/", UrlError::HostName),
        ("http://localhost../", UrlError::HostName),
        ("http://./", UrlError::HostName),
    ];
    for (text, expected) in cases {
        assert_eq!(parse_url(text).expect_err(text), expected, "{text:?}");
        assert!(expected.to_string().starts_with("must "), "{expected}");
    }

    let long_label = format!("http://{}.example/", "a".repeat(64));
    assert_eq!(parse_url(&long_label), Err(UrlError::HostName));
    let long_name = format!("http://{}example/", "abcdefg.".repeat(32));
    assert_eq!(parse_url(&long_name), Err(UrlError::HostName));
}

#[test]
fn valid_urls_parse_to_canonical_form() {
    for (text, canonical) in [
        ("http://example.com", "http://example.com/"),
        ("HTTPS://Example.COM:443/Path?q=1#part", "https://example.com/Path?q=1#part"),
        ("http://example.com:8080/a?b=\\d+&mail=a@b", "http://example.com:8080/a?b=\\d+&mail=a@b"),
        ("https://example.com./", "https://example.com./"),
        ("https://bücher.example/", "https://xn--bcher-kva.example/"),
        ("http://my_service.example/%0a", "http://my_service.example/%0a"),
        ("http://93.184.216.34/", "http://93.184.216.34/"),
        ("http://[2606:4700::1111]:8443/x", "http://[2606:4700::1111]:8443/x"),
    ] {
        assert_eq!(parse_url(text).expect(text).as_str(), canonical);
    }
}

/// Parses `host` as part of a URL and checks it against `policy`.
fn check_host(policy: &EgressPolicy, host: &str) -> Result<Destination, String> {
    let url = parse_url(&format!("http://{host}/")).map_err(|error| error.to_string())?;
    policy.check_url_host(&url).map_err(|error| error.to_string())
}

#[test]
fn metadata_hosts_are_rejected_by_every_policy() {
    for host in [
        "169.254.169.254",
        "169.254.169.254:80",
        "2852039166",
        "0xa9fea9fe",
        "0xA9.0xFE.0xA9.0xFE",
        "0251.0376.0251.0376",
        "169.254.43518",
        "169.16689662",
        "169.254.169.254.",
        "１６９.２５４.１６９.２５４",
        "169。254。169。254",
        "169．254．169．254",
        "169%2e254%2e169%2e254",
        "①⑥⑨.②⑤④.①⑥⑨.②⑤④",
        "[::ffff:169.254.169.254]",
        "[::ffff:a9fe:a9fe]",
        "[0:0:0:0:0:ffff:a9fe:a9fe]",
        "[::169.254.169.254]",
        "[64:ff9b::a9fe:a9fe]",
        "[64:ff9b:1::a9fe:a9fe]",
        "[64:ff9b:1:a9fe:a9:fe00::]",
        "[64:ff9b:1:ffa9:fe:a9fe::]",
        "[64:ff9b:1:ffff:a9:fea9:fe00:0]",
        "[2002:a9fe:a9fe::]",
        "[2002:a9fe:a9fe::1]",
        "[2001:0:5ef5:79fd::5601:5601]",
        "[2001:0:a9fe:a9fe::1]",
        "[2606:4700::5efe:169.254.169.254]",
        "[2606:4700::200:5efe:169.254.169.254]",
        "169.254.170.2",
        "169.254.170.23",
        "168.63.129.16",
        "192.0.0.192",
        "100.100.100.200",
        "[fd00:ec2::254]",
        "[fd20:ce::254]",
        "metadata.google.internal",
        "METADATA.google.internal.",
        "169.254.169.254#.office.com",
        "169.254.169.254?.office.com",
        "169.254.169.254/latest/meta-data/#",
    ] {
        let error = check_host(&permissive_policy(), host).expect_err(host);
        assert!(error.contains("metadata"), "{host}: {error}");
        let error = check_host(&EgressPolicy::default(), host).expect_err(host);
        assert!(error.contains("metadata"), "{host}: {error}");
    }
}

#[test]
fn non_public_hosts_require_allow_entry() {
    for host in [
        "0",
        "0.0.0.0",
        "127.1",
        "127.0.0.1",
        "0177.0.0.1",
        "0x7f000001",
        "0x7f.1",
        "2130706433",
        "127.255.255.255",
        "10.0.0.1",
        "10.255.255.255",
        "100.64.0.0",
        "100.127.255.255",
        "169.254.0.1",
        "172.16.0.0",
        "172.31.255.255",
        "192.0.0.1",
        "192.0.2.1",
        "192.88.99.1",
        "192.168.0.1",
        "198.18.0.1",
        "198.19.255.255",
        "198.51.100.1",
        "203.0.113.1",
        "224.0.0.1",
        "239.255.255.255",
        "240.0.0.1",
        "255.255.255.255",
        "[::]",
        "[::1]",
        "[0:0:0:0:0:0:0:1]",
        "[::ffff:127.0.0.1]",
        "[::ffff:10.0.0.1]",
        "[::7f00:1]",
        "[::8.8.8.8]",
        "[64:ff9b::7f00:1]",
        "[64:ff9b::10.0.0.1]",
        "[64:ff9b:1::8.8.8.8]",
        "[2002:7f00:1::]",
        "[2002:808:808::]",
        "[2001:0:808:808::1]",
        "[2606:4700::5efe:10.0.0.1]",
        "[fe80::1]",
        "[febf::1]",
        "[fec0::1]",
        "[fc00::1]",
        "[fdff::1]",
        "[ff02::1]",
        "[2001:db8::1]",
        "[2001:2::1]",
        "[2001:10::1]",
        "[3fff::1]",
        "[100::1]",
        "[5f00::1]",
        "[4000::1]",
        "[1::1]",
        "localhost",
        "LOCALHOST",
        "localhost.",
        "api.localhost",
        "a.b.localhost.",
        "ｌocalhost",
    ] {
        let error = check_host(&EgressPolicy::default(), host).expect_err(host);
        assert!(error.contains("not a public address"), "{host}: {error}");
        assert!(check_host(&permissive_policy(), host).is_ok(), "{host}");
    }
}

/// Hosts that the default policy denies, written as they would appear after `http://`.
const DENIED_HOSTS: &[&str] = &[
    "[::ffff:169.254.169.254]",
    "[::ffff:a9fe:a9fe]",
    "[64:ff9b::a9fe:a9fe]",
    "[2002:a9fe:a9fe::]",
    "[2001:0:a9fe:a9fe::1]",
    "[2001:0:5ef5:79fd::5601:5601]",
    "2852039166",
    "0xa9fea9fe",
    "0251.0376.0251.0376",
    "0",
    "[::]",
    "[fe80::1%25eth0]",
    "[febf::1]",
    "[fec0::1]",
    "10.0.0.1",
    "172.16.0.1",
    "172.31.255.255",
    "192.168.1.1",
    "100.64.0.1",
    "100.127.255.255",
    "169.254.0.1",
    "192.0.0.192",
    "192.0.2.1",
    "198.18.0.1",
    "203.0.113.1",
    "224.0.0.1",
    "240.0.0.1",
    "255.255.255.255",
    "168.63.129.16",
    "100.100.100.200",
    "[fd00:ec2::254]",
    "[fc00::1]",
    "[ff02::1]",
    "[2001:db8::1]",
    "metadata.google.internal",
    "example.com:pass@169.254.169.254",
    "169.254.169.254#.office.com",
    "169.254.169.254?.office.com",
    "169.254.169.254/latest/meta-data/#",
    "１６９.２５４.１６９.２５４",
    "169。254。169。254",
    "169.254.169.254%00.example.com",
    "/10.0.0.1",
];

#[test]
fn denied_hosts_are_rejected_as_targets_and_proxies() {
    let policy = policy(&["127.0.0.0/8", "::1"]);
    for host in DENIED_HOSTS {
        assert!(check_host(&policy, host).is_err(), "{host}");
        for scheme in ["http", "https", "socks5"] {
            let proxy = parse_proxy(&format!("{scheme}://{host}:3128"));
            let is_allowed = proxy.is_ok_and(|proxy| policy.check_url_host(&proxy.url).is_ok());
            assert!(!is_allowed, "{scheme} {host}");
        }
    }
}

#[test]
fn denied_hosts_are_rejected_as_redirect_locations() {
    let policy = policy(&["127.0.0.0/8", "::1"]);
    let base = parse_url("http://example.com/").expect("a URL");
    let is_allowed = |location: &str| {
        let url = base.join(location).ok().and_then(|url| parse_url(url.as_str()).ok());
        url.is_some_and(|url| policy.check_url_host(&url).is_ok())
    };
    for prefix in ["http://", "https://", "//", "http:\\\\"] {
        assert!(is_allowed(&format!("{prefix}example.org/")), "{prefix}");
        for host in DENIED_HOSTS {
            assert!(!is_allowed(&format!("{prefix}{host}/")), "{prefix}{host}");
        }
    }
}

#[test]
fn denied_addresses_are_rejected_next_to_an_allowed_address() {
    let policy = policy(&["127.0.0.0/8", "::1"]);
    let literals =
        DENIED_HOSTS.iter().filter_map(|host| host.trim_matches(['[', ']']).parse().ok());
    let others = ["169.254.169.254", "fd00::1", "::ffff:10.0.0.1", "64:ff9b::a00:1"].map(ip);
    for address in literals.chain(others) {
        assert!(policy.check_addresses(&[ip("127.0.0.1"), address]).is_err(), "{address}");
    }
}

#[test]
fn addresses_adjacent_to_blocked_ranges_are_allowed() {
    for address in [
        "1.0.0.0",
        "9.255.255.255",
        "11.0.0.0",
        "100.63.255.255",
        "100.128.0.1",
        "126.255.255.255",
        "128.0.0.0",
        "169.253.255.255",
        "169.255.0.0",
        "172.15.255.255",
        "172.32.0.1",
        "192.0.1.0",
        "192.0.3.0",
        "192.167.255.255",
        "192.169.0.0",
        "198.17.255.255",
        "198.20.0.0",
        "203.0.112.255",
        "203.0.114.0",
        "223.255.255.255",
        "168.63.129.15",
        "168.63.129.17",
        "8.8.8.8",
        "::ffff:8.8.8.8",
        "64:ff9b::8.8.8.8",
        "2606:4700::1111",
        "2001:200::1",
        "2001:4860:4860::8888",
        "2001:db7::1",
        "2001:db9::1",
        "2003::1",
        "2a00::1",
        "3ffe::1",
        "2606:4700::5efe:8.8.8.8",
    ] {
        assert_eq!(EgressPolicy::default().check_address(ip(address)), Ok(()), "{address}");
    }
}

#[test]
fn allow_list_permits_only_listed_private_networks() {
    let lan_policy = policy(&["10.0.0.0/8", "::1", "fd00::/8"]);
    for address in ["10.1.2.3", "::ffff:10.1.2.3", "::1", "fd12::1", "8.8.8.8"] {
        assert_eq!(lan_policy.check_address(ip(address)), Ok(()), "{address}");
    }
    for address in ["127.0.0.1", "192.168.0.1", "64:ff9b::10.1.2.3", "2002:a01:203::", "fe80::1"] {
        let address = ip(address);
        assert_eq!(lan_policy.check_address(address), Err(EgressViolation::NotPublic(address)));
    }
    let address = ip("fd00:ec2::254");
    assert_eq!(lan_policy.check_address(address), Err(EgressViolation::Metadata(address)));
}

#[test]
fn lookup_is_rejected_if_any_address_is_private() {
    let addresses = [ip("8.8.8.8"), ip("10.0.0.1")];
    let expected = Err(EgressViolation::NotPublic(addresses[1]));
    assert_eq!(EgressPolicy::default().check_addresses(&addresses), expected);
    assert_eq!(EgressPolicy::default().check_addresses(&addresses[..1]), Ok(()));
}

#[test]
fn localhost_resolves_to_allowed_loopback_addresses() {
    let only_v4 = policy(&["127.0.0.0/8"]);
    for host in ["localhost", "localhost.", "x.localhost"] {
        assert_eq!(
            check_host(&only_v4, host),
            Ok(Destination::Addresses(vec![ip("127.0.0.1")])),
            "{host}"
        );
    }
    assert_eq!(
        check_host(&permissive_policy(), "localhost"),
        Ok(Destination::Addresses(vec![ip("::1"), ip("127.0.0.1")]))
    );
    assert_eq!(
        check_host(&only_v4, "notlocalhost"),
        Ok(Destination::Name("notlocalhost".to_owned()))
    );
}

#[test]
fn policy_deserialises_from_toml() {
    let parsed: EgressPolicy =
        toml::from_str("allow = [\"10.0.0.0/8\", \"::1\"]").expect("a policy");
    assert_eq!(parsed, policy(&["10.0.0.0/8", "::1"]));
    let policy_with_host_bits: EgressPolicy =
        toml::from_str("allow = [\"10.0.0.1/8\"]").expect("a policy");
    assert_eq!(policy_with_host_bits, policy(&["10.0.0.0/8"]));
    let error = toml::from_str::<EgressPolicy>("allow = [\"10.0.0.1/33\"]").expect_err("too long");
    assert!(error.message().contains("must have a prefix length of at most 32"), "{error}");
    assert!(toml::from_str::<EgressPolicy>("alow = []").is_err());
    assert_eq!(toml::from_str::<EgressPolicy>("").expect("empty"), EgressPolicy::default());
}

proptest! {
    /// Cross-checks the IPv4 ranges against the standard library's classification.
    #[test]
    fn special_purpose_ipv4_addresses_are_rejected(bits: u32) {
        let address = Ipv4Addr::from_bits(bits);
        let is_special = address.is_private() || address.is_loopback() || address.is_link_local()
            || address.is_multicast() || address.is_broadcast() || address.is_documentation()
            || address.is_unspecified();
        if is_special {
            prop_assert!(EgressPolicy::default().check_address(IpAddr::V4(address)).is_err());
        }
    }

    #[test]
    fn ipv4_mapped_address_is_treated_like_ipv4(bits: u32) {
        let v4 = Ipv4Addr::from_bits(bits);
        let policy = policy(&["10.0.0.0/8"]);
        prop_assert_eq!(
            policy.check_address(IpAddr::V4(v4)).is_ok(),
            policy.check_address(IpAddr::V6(v4.to_ipv6_mapped())).is_ok()
        );
    }

    #[test]
    fn blocked_ipv4_stays_blocked_when_embedded_in_ipv6(bits: u32, prefix in any::<u64>()) {
        let ipv4_bits = u128::from(bits);
        let default_policy = EgressPolicy::default();
        let is_ipv4_allowed = default_policy.check_address(IpAddr::V4(Ipv4Addr::from_bits(bits))).is_ok();
        for ipv6_bits in [
            0x0064_ff9b << 96 | ipv4_bits,
            0x2002 << 112 | ipv4_bits << 80,
            0x2001_0000 << 96 | u128::from(!bits),
            u128::from(prefix) << 64 | 0x5efe << 32 | ipv4_bits,
            ipv4_bits,
        ] {
            let ipv6_address = IpAddr::V6(Ipv6Addr::from_bits(ipv6_bits));
            prop_assert!(is_ipv4_allowed || default_policy.check_address(ipv6_address).is_err(), "{}", ipv6_address);
        }
    }

    #[test]
    fn allow_list_permits_any_address_except_cloud_metadata(address: IpAddr) {
        let single_address_policy = policy(&[&address.to_string()]);
        let is_metadata = matches!(permissive_policy().check_address(address), Err(EgressViolation::Metadata(_)));
        prop_assert_eq!(single_address_policy.check_address(address).is_ok(), !is_metadata);
    }

    #[test]
    fn url_parsing_is_idempotent(text in "(?i:http)s?://[a-z0-9.:\\[\\]%@/?#\\\\_-]{0,24}") {
        if let Ok(url) = parse_url(&text) {
            prop_assert_eq!(parse_url(url.as_str()), Ok(url.clone()));
            prop_assert!(url.has_host() && url.username().is_empty());
        }
    }

    /// Parsing never panics, and only accepts `http` and `https` URLs.
    #[test]
    fn parsing_arbitrary_input_never_panics(text in any::<String>()) {
        for text in [text.clone(), format!("http://{text}")] {
            if let Ok(url) = parse_url(&text) {
                prop_assert!(matches!(url.scheme(), "http" | "https"));
            }
        }
    }
}
