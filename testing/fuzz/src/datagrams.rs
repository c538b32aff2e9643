//! Fuzzes the DNS, NTP and ICMP response parsers.

use crate::Target;
use crate::server::{CheckRunner, runtime, seed, tcp_target};
use hyperverge_agent::probe::icmp::packet::{self, Message, Version};
use serde_json::json;
use tokio::net::UdpSocket;

pub(crate) fn targets() -> Vec<Target> {
    vec![dns(), ntp(), icmp()]
}

/// Fuzzes DNS over TCP, because an invalid response then ends the check immediately.
fn dns() -> Target {
    let records: [(&str, u16, &[u8]); 9] = [
        ("A", 1, &[192, 0, 2, 1]),
        ("TXT", 16, b"\x02a\"\x01\xff"),
        ("MX", 15, b"\0\x0a\x01m\xc0\x0c"),
        ("SOA", 6, b"\xc0\x0c\xc0\x0c\0\0\0\x01\0\0\0\x02\0\0\0\x03\0\0\0\x04\0\0\0\x05"),
        ("SRV", 33, b"\0\x01\0\x02\0\x03\x01s\0"),
        ("CAA", 257, b"\0\x05issuea"),
        ("HTTPS", 65, b"\0\x01\0\0\x01\0\x03\x02h2\0\x03\0\x02\x01\xbb"),
        ("TLSA", 52, b"\x03\x01\x01abcd"),
        ("CNAME", 5, b"\x01c\xc0\x0c"),
    ];
    let monitors = records.map(|(record, ..)| {
        json!({ "kind": "dns", "target": "a.invalid", "dns": { "record": record, "server": "SERVER", "transport": "tcp" } })
    });
    let seeds = (0..).zip(records).map(|(monitor, (_, code, data))| {
        let code = code.to_be_bytes();
        let length = (data.len() as u16).to_be_bytes();
        let header: &[u8] = b"\x81\x80\0\x01\0\x01\0\0\0\0\x01a\x07invalid\0";
        seed(
            monitor,
            &[&[header, &code, b"\0\x01\xc0\x0c", &code, b"\0\x01\0\0\0\x3c", &length, data]
                .concat()],
        )
    });

    let frame_response = |request: &[u8], payload: &[u8]| {
        [
            &(payload.len() as u16).wrapping_add(2).to_be_bytes(),
            request.get(2..4).unwrap_or_default(),
            payload,
        ]
        .concat()
    };
    tcp_target("dns", &monitors, frame_response, seeds.collect())
}

fn ntp() -> Target {
    let runtime = runtime();
    let socket = runtime.block_on(UdpSocket::bind("127.0.0.1:0")).expect("a free port");
    let monitor = json!({ "kind": "ntp", "target": "SERVER" });
    let checks = CheckRunner::new(runtime, socket.local_addr().expect("its address"), &[monitor]);
    let run = move |input: &[u8]| {
        checks.run(0, async {
            let mut request = [0; 48];
            let mut response = input.to_vec();
            let (_, from) = socket.recv_from(&mut request).await.expect("a request");
            // A valid response must echo the request's transmit timestamp.
            if let Some(origin) = response.get_mut(24..32) {
                origin.copy_from_slice(&request[40..]);
            }
            drop(socket.send_to(&response, from).await);
        })
    };

    let seed = [&b"\x24\x02\0\0\0\0\0\0\0\0\0\0GPS\0"[..], &[0xe9; 32]].concat();
    Target { name: "ntp", seeds: vec![seed], run: Box::new(run) }
}

fn icmp() -> Target {
    let run = |input: &[u8]| {
        let messages = [Some(input), packet::strip_ipv4_header(input)].into_iter().flatten();
        let parsed = messages.flat_map(|bytes| {
            [Version::V4, Version::V6].map(|version| packet::parse(version, bytes))
        });
        let texts = parsed.flatten().map(|message| match message {
            Message::Error(fault, _) => fault.to_string(),
            Message::Reply(_) => String::new(),
        });
        !texts.collect::<Vec<_>>().is_empty()
    };

    let v4 =
        [&[3, 1, 0, 0, 0, 0, 0, 0, 0x45][..], &[0; 8], &[1], &[0; 10], &[8], &[0; 23]].concat();
    let v6 =
        [&[1, 0, 0, 0, 0, 0, 0, 0, 0x60][..], &[0; 5], &[58], &[0; 33], &[128], &[0; 23]].concat();
    Target { name: "icmp", seeds: vec![v4, v6, vec![0; 24]], run: Box::new(run) }
}
