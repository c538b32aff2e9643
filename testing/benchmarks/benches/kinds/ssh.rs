//! Benchmark case for an SSH key exchange, including verification of the server's signature.

use super::cpu::current_thread_runtime;
use super::{Case, listen};
use ring::agreement::{EphemeralPrivateKey, UnparsedPublicKey, X25519, agree_ephemeral};
use ring::digest::{Digest, SHA256, digest};
use ring::rand::SystemRandom;
use ring::signature::{self, Ed25519KeyPair, KeyPair};
use serde_json::json;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const SERVER_BANNER: &[u8] = b"SSH-2.0-server";
const CLIENT_BANNER: &[u8] = b"SSH-2.0-bench";
const ED25519: &[u8] = b"ssh-ed25519";

pub(crate) fn case() -> Case {
    Case::new("ssh", serve(), json!({}), baseline_client)
}

/// A TCP stream with a buffer of received bytes that have not been consumed yet.
struct SshStream(TcpStream, Vec<u8>);

impl SshStream {
    async fn send(&mut self, bytes: &[u8]) -> Option<()> {
        self.0.write_all(bytes).await.ok()
    }

    async fn read_frame(&mut self, length: impl Fn(&[u8]) -> Option<usize>) -> Option<Vec<u8>> {
        loop {
            if let Some(length) = length(&self.1).filter(|length| self.1.len() >= *length) {
                return Some(self.1.drain(..length).collect());
            }
            self.0.read_buf(&mut self.1).await.ok().filter(|length| *length > 0)?;
        }
    }

    /// Reads the peer's banner, without the line ending.
    async fn read_banner(&mut self) -> Option<Vec<u8>> {
        let line = self.read_frame(|buf| Some(buf.iter().position(|byte| *byte == b'\n')? + 1));
        Some(line.await?.trim_ascii_end().to_vec())
    }

    async fn read_message(&mut self) -> Option<Vec<u8>> {
        let packet = self.read_frame(|buf| Some(4 + read_length_prefix(buf)?)).await?;
        Some(packet[5..packet.len() - usize::from(packet[4])].to_vec())
    }
}

fn read_length_prefix(buf: &[u8]) -> Option<usize> {
    Some(u32::from_be_bytes(*buf.first_chunk()?) as usize)
}

/// Concatenates the fields, prefixing each with its length.
fn encode_fields(fields: &[&[u8]]) -> Vec<u8> {
    let with_length = |part: &&[u8]| {
        [&u32::try_from(part.len()).expect("a short part").to_be_bytes(), *part].concat()
    };
    fields.iter().flat_map(with_length).collect()
}

fn decode_fields(mut input: &[u8]) -> Vec<&[u8]> {
    let mut fields = Vec::new();
    while let Some(length) = read_length_prefix(input) {
        fields.push(&input[4..4 + length]);
        input = &input[4 + length..];
    }
    fields
}

fn encode_packet(message: &[u8]) -> Vec<u8> {
    let padding = 4 + (8 - (message.len() + 9) % 8) % 8;
    let padded = [&[u8::try_from(padding).expect("a few")], message, &vec![0; padding]].concat();
    encode_fields(&[&padded])
}

fn kexinit() -> Vec<u8> {
    let lists: [&[u8]; 10] = [
        b"curve25519-sha256",
        ED25519,
        b"aes128-ctr",
        b"aes128-ctr",
        b"hmac-sha2-256",
        b"hmac-sha2-256",
        b"none",
        b"none",
        b"",
        b"",
    ];
    [&[20][..], &[7; 16], &encode_fields(&lists), &[0; 5]].concat()
}

/// Computes the exchange hash that the server signs, from the handshake transcript and the shared
/// secret.
fn exchange_hash(secret: EphemeralPrivateKey, peer_key: &[u8], transcript: [&[u8]; 7]) -> Digest {
    agree_ephemeral(secret, &UnparsedPublicKey::new(&X25519, peer_key), |shared_secret| {
        let magnitude =
            &shared_secret[shared_secret.iter().take_while(|byte| **byte == 0).count()..];
        let sign: &[u8] = if magnitude[0] >= 0x80 { &[0] } else { &[] };
        digest(
            &SHA256,
            &[encode_fields(&transcript), encode_fields(&[&[sign, magnitude].concat()])].concat(),
        )
    })
    .expect("a shared secret")
}

async fn baseline_client(addr: SocketAddr) {
    let stream = TcpStream::connect(addr).await.expect("connected");
    stream.set_nodelay(true).expect("a socket option");
    let mut conn = SshStream(stream, Vec::new());
    let server_banner = conn.read_banner().await.expect("a greeting");
    let client_kexinit = kexinit();
    conn.send(&[CLIENT_BANNER, b"\r\n", &encode_packet(&client_kexinit)].concat())
        .await
        .expect("said");
    let server_kexinit = conn.read_message().await.expect("what the server can");

    let secret = EphemeralPrivateKey::generate(&X25519, &SystemRandom::new()).expect("a secret");
    let public_key = secret.compute_public_key().expect("its public half");
    conn.send(&encode_packet(&[&[30], &encode_fields(&[public_key.as_ref()])[..]].concat()))
        .await
        .expect("said");
    let reply = conn.read_message().await.expect("a reply");
    let reply = decode_fields(&reply[1..]);

    let transcript = [
        CLIENT_BANNER,
        &server_banner,
        &client_kexinit,
        &server_kexinit,
        reply[0],
        public_key.as_ref(),
        reply[1],
    ];
    let hash = exchange_hash(secret, reply[1], transcript);
    let key = signature::UnparsedPublicKey::new(&signature::ED25519, decode_fields(reply[0])[1]);
    key.verify(hash.as_ref(), decode_fields(reply[2])[1]).expect("the server's signature");
}

fn serve() -> u16 {
    let key = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a key");
    let key = Arc::new(key);
    let (listener, port) = listen();
    std::thread::spawn(move || {
        current_thread_runtime().block_on(async move {
            let listener = TcpListener::from_std(listener).expect("a listener");
            while let Ok((stream, _)) = listener.accept().await {
                stream.set_nodelay(true).ok();
                let key = key.clone();
                // Errors are ignored, because a client may disconnect at any time.
                tokio::spawn(async move {
                    handle_connection(SshStream(stream, Vec::new()), &key).await
                });
            }
        });
    });
    port
}

async fn handle_connection(mut conn: SshStream, key: &Ed25519KeyPair) -> Option<()> {
    let server_kexinit = kexinit();
    conn.send(&[SERVER_BANNER, b"\r\n"].concat()).await?;
    let client_banner = conn.read_banner().await?;
    conn.send(&encode_packet(&server_kexinit)).await?;
    let client_kexinit = conn.read_message().await?;
    let message = conn.read_message().await?;
    let client_public = *decode_fields(&message[1..]).first()?;

    let secret = EphemeralPrivateKey::generate(&X25519, &SystemRandom::new()).ok()?;
    let server_public = secret.compute_public_key().ok()?;
    let host_key = encode_fields(&[ED25519, key.public_key().as_ref()]);
    let transcript = [
        &client_banner,
        SERVER_BANNER,
        &client_kexinit,
        &server_kexinit,
        &host_key,
        client_public,
        server_public.as_ref(),
    ];
    let hash = exchange_hash(secret, client_public, transcript);
    let encoded_signature = encode_fields(&[ED25519, key.sign(hash.as_ref()).as_ref()]);
    let reply = encode_fields(&[&host_key, server_public.as_ref(), &encoded_signature]);
    conn.send(&encode_packet(&[&[31], &reply[..]].concat())).await?;

    // Wait for the client to disconnect.
    conn.read_message().await.map(drop)
}
