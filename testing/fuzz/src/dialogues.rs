//! Fuzzes the database, email, SSH and STARTTLS protocol clients.

use crate::Target;
use crate::server::{passthrough, seed, tcp_target};
use serde_json::{Value, json};

const MYSQL_GREETING: &[u8] =
    b"\x49\0\0\0\x0a8.4.2\0\x01\0\0\0abcdefgh\0\xff\xff\xff\x02\0\xff\xdf\x15\
    \0\0\0\0\0\0\0\0\0\0ijklmnopqrst\0caching_sha2_password\0";

pub(crate) fn targets() -> Vec<Target> {
    vec![mysql(), postgres(), line_protocols(), starttls(), ssh()]
}

/// Returns two monitors of the given kind: one with credentials and one without.
fn login_variants(kind: &str) -> [Value; 2] {
    let login = json!({ "username": "monitor", "password": "made up" });
    [
        json!({ "kind": kind, "target": "SERVER", "login": login }),
        json!({ "kind": kind, "target": "SERVER" }),
    ]
}

fn mysql() -> Target {
    let ok: &[u8] = b"\x07\0\0\x02\0\0\0\x02\0\0\0";
    let seeds = vec![
        seed(0, &[MYSQL_GREETING, b"\x02\0\0\x02\x01\x03", ok, ok]),
        seed(
            0,
            &[
                MYSQL_GREETING,
                b"\x02\0\0\x02\x01\x04",
                b"\x1b\0\0\x04\x01-----BEGIN PUBLIC KEY-----",
            ],
        ),
        seed(
            1,
            &[
                MYSQL_GREETING,
                b"\x14\0\0\x02\xfeclient_ed25519\0abcd",
                b"\x0b\0\0\x04\xff\x15\x04#28000no",
            ],
        ),
    ];
    tcp_target("mysql", &login_variants("mysql"), passthrough, seeds)
}

fn postgres() -> Target {
    let ready: &[u8] = b"R\0\0\0\x08\0\0\0\0S\0\0\0\x16server_version\x0018\0Z\0\0\0\x05I";
    let sasl: &[u8] = b"R\0\0\0\x17\0\0\0\x0aSCRAM-SHA-256\0\0";
    let challenge: &[u8] = b"R\0\0\0\x2d\0\0\0\x0br=........................,s=YWJj,i=1";
    let seeds = vec![
        seed(0, &[b"R\0\0\0\x0c\0\0\0\x05salt", ready, b"Z\0\0\0\x05I"]),
        seed(0, &[sasl, challenge, b"R\0\0\0\x0e\0\0\0\x0cv=YWJj"]),
        seed(1, &[b"E\0\0\0\x10C28P01\0Mno\0\0"]),
    ];
    // A valid SCRAM challenge must echo the nonce at the end of the client's request.
    let with_nonce =
        |request: &[u8], message: &[u8]| match (request.last_chunk::<24>(), message.get(9..35)) {
            (Some(nonce), Some([b'r', b'=', ..])) => {
                [&message[..11], nonce, &message[35..]].concat()
            }
            _ => message.to_vec(),
        };
    tcp_target("postgres", &login_variants("postgres"), with_nonce, seeds)
}

fn line_protocols() -> Target {
    let [with_login, _] = login_variants("redis");
    let anonymous_monitors =
        ["redis", "smtp", "imap"].map(|kind| json!({ "kind": kind, "target": "SERVER" }));
    let seeds = vec![
        seed(0, &[b"+OK\r\n", b"+PONG\r\n"]),
        seed(1, &[b"-NOAUTH Authentication required.\r\n"]),
        seed(2, &[b"220 mail\r\n", b"250-mail\r\n250 AUTH PLAIN LOGIN\r\n"]),
        seed(3, &[b"* OK [CAPABILITY IMAP4rev1] ready\r\n", b"a OK done\r\n"]),
    ];
    tcp_target("lines", &[&[with_login], &anonymous_monitors[..]].concat(), passthrough, seeds)
}

fn starttls() -> Target {
    let protocols = ["smtp", "imap", "pop3", "ftp", "ldap", "postgres", "mysql"];
    let monitors = protocols.map(
        |protocol| json!({ "kind": "tls", "target": "SERVER", "tls": { "starttls": protocol } }),
    );
    let alert: &[u8] = b"\x15\x03\x03\0\x02\x02\x28";
    let seeds = vec![
        seed(0, &[b"220 mail\r\n", b"250-mail\r\n250 STARTTLS\r\n", b"220 go\r\n", alert]),
        seed(1, &[b"* OK ready\r\n", b"a OK go\r\n", alert]),
        seed(2, &[b"+OK ready\r\n", b"+OK go\r\n", alert]),
        seed(3, &[b"220-one\r\n220 ready\r\n", b"234 go\r\n", alert]),
        seed(4, &[b"\x30\x0c\x02\x01\x01\x78\x07\x0a\x01\0\x04\0\x04\0", alert]),
        seed(5, &[b"S", alert]),
        seed(6, &[MYSQL_GREETING, alert]),
    ];
    tcp_target("starttls", &monitors, passthrough, seeds)
}

fn ssh() -> Target {
    let length_prefixed = |parts: &[&[u8]]| -> Vec<u8> {
        parts.iter().flat_map(|part| [&(part.len() as u32).to_be_bytes(), *part].concat()).collect()
    };
    let packet = |header: &[u8], parts: &[&[u8]]| {
        length_prefixed(&[&[&[0], header, &length_prefixed(parts)].concat()])
    };
    let exchange = |method: &str, key: &str, algorithm: &str, public_key_len: usize| {
        let offer = packet(&[20; 17], &[method.as_bytes(), algorithm.as_bytes(), b"aes128-ctr"]);
        let signature =
            length_prefixed(&[algorithm.as_bytes(), &length_prefixed(&[&[1; 28], &[2; 28]])]);
        let key = length_prefixed(&[key.as_bytes(), &[3; 32], &[4; 65]]);
        seed(
            0,
            &[
                b"hello\r\nSSH-2.0-a\r\n",
                &offer,
                &packet(&[31], &[&key, &vec![9; public_key_len], &signature]),
            ],
        )
    };

    let mut seeds = vec![exchange("curve25519-sha256", "ssh-rsa", "rsa-sha2-256", 32)];
    for key in ["ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp521"] {
        seeds.push(exchange("curve25519-sha256", key, key, 32));
    }
    seeds.push(exchange("mlkem768x25519-sha256", "ssh-ed25519", "ssh-ed25519", 1_120));
    tcp_target("ssh", &[json!({ "kind": "ssh", "target": "SERVER" })], passthrough, seeds)
}
