//! Benchmark case for an SSH key exchange, including verification of the server's signature.

use super::cpu::runtime;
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

const SERVER: &[u8] = b"SSH-2.0-server";
const CLIENT: &[u8] = b"SSH-2.0-bench";
const ED25519: &[u8] = b"ssh-ed25519";

pub(crate) fn case() -> Case {
    Case::new("ssh", serve(), json!({}), bare)
}

/// A TCP stream with a buffer of received bytes that have not been consumed yet.
struct Wire(TcpStream, Vec<u8>);

impl Wire {
    async fn say(&mut self, words: &[u8]) -> Option<()> {
        self.0.write_all(words).await.ok()
    }

    async fn take(&mut self, length: impl Fn(&[u8]) -> Option<usize>) -> Option<Vec<u8>> {
        loop {
            if let Some(length) = length(&self.1).filter(|length| self.1.len() >= *length) {
                return Some(self.1.drain(..length).collect());
            }
            self.0.read_buf(&mut self.1).await.ok().filter(|length| *length > 0)?;
        }
    }

    /// Reads the peer's banner, without the line ending.
    async fn greeting(&mut self) -> Option<Vec<u8>> {
        let line = self.take(|heard| Some(heard.iter().position(|byte| *byte == b'\n')? + 1));
        Some(line.await?.trim_ascii_end().to_vec())
    }

    async fn message(&mut self) -> Option<Vec<u8>> {
        let packet = self.take(|heard| Some(4 + length(heard)?)).await?;
        Some(packet[5..packet.len() - usize::from(packet[4])].to_vec())
    }
}

fn length(heard: &[u8]) -> Option<usize> {
    Some(u32::from_be_bytes(*heard.first_chunk()?) as usize)
}

/// Concatenates the fields, prefixing each with its length.
fn parts(parts: &[&[u8]]) -> Vec<u8> {
    let sized = |part: &&[u8]| {
        [&u32::try_from(part.len()).expect("a short part").to_be_bytes(), *part].concat()
    };
    parts.iter().flat_map(sized).collect()
}

fn split(mut from: &[u8]) -> Vec<&[u8]> {
    let mut found = Vec::new();
    while let Some(length) = length(from) {
        found.push(&from[4..4 + length]);
        from = &from[4 + length..];
    }
    found
}

fn packet(message: &[u8]) -> Vec<u8> {
    let padding = 4 + (8 - (message.len() + 9) % 8) % 8;
    let padded = [&[u8::try_from(padding).expect("a few")], message, &vec![0; padding]].concat();
    parts(&[&padded])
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
    [&[20][..], &[7; 16], &parts(&lists), &[0; 5]].concat()
}

/// Computes the exchange hash that the server signs, from the handshake transcript and the shared
/// secret.
fn agree(secret: EphemeralPrivateKey, theirs: &[u8], said: [&[u8]; 7]) -> Digest {
    agree_ephemeral(secret, &UnparsedPublicKey::new(&X25519, theirs), |agreed| {
        let bare = &agreed[agreed.iter().take_while(|byte| **byte == 0).count()..];
        let sign: &[u8] = if bare[0] >= 0x80 { &[0] } else { &[] };
        digest(&SHA256, &[parts(&said), parts(&[&[sign, bare].concat()])].concat())
    })
    .expect("a shared secret")
}

async fn bare(to: SocketAddr) {
    let stream = TcpStream::connect(to).await.expect("connected");
    stream.set_nodelay(true).expect("a socket option");
    let mut wire = Wire(stream, Vec::new());
    let server = wire.greeting().await.expect("a greeting");
    let ours = kexinit();
    wire.say(&[CLIENT, b"\r\n", &packet(&ours)].concat()).await.expect("said");
    let theirs = wire.message().await.expect("what the server can");

    let secret = EphemeralPrivateKey::generate(&X25519, &SystemRandom::new()).expect("a secret");
    let public = secret.compute_public_key().expect("its public half");
    wire.say(&packet(&[&[30], &parts(&[public.as_ref()])[..]].concat())).await.expect("said");
    let reply = wire.message().await.expect("a reply");
    let reply = split(&reply[1..]);

    let said = [CLIENT, &server, &ours, &theirs, reply[0], public.as_ref(), reply[1]];
    let agreed = agree(secret, reply[1], said);
    let key = signature::UnparsedPublicKey::new(&signature::ED25519, split(reply[0])[1]);
    key.verify(agreed.as_ref(), split(reply[2])[1]).expect("the server's signature");
}

fn serve() -> u16 {
    let key = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a key");
    let key = Arc::new(key);
    let (listener, port) = listen();
    std::thread::spawn(move || {
        runtime().block_on(async move {
            let listener = TcpListener::from_std(listener).expect("a listener");
            while let Ok((stream, _)) = listener.accept().await {
                stream.set_nodelay(true).ok();
                let key = key.clone();
                // Errors are ignored, because a client may disconnect at any time.
                tokio::spawn(async move { answer(Wire(stream, Vec::new()), &key).await });
            }
        });
    });
    port
}

async fn answer(mut wire: Wire, key: &Ed25519KeyPair) -> Option<()> {
    let ours = kexinit();
    wire.say(&[SERVER, b"\r\n"].concat()).await?;
    let client = wire.greeting().await?;
    wire.say(&packet(&ours)).await?;
    let theirs = wire.message().await?;
    let public = wire.message().await?;
    let public = *split(&public[1..]).first()?;

    let secret = EphemeralPrivateKey::generate(&X25519, &SystemRandom::new()).ok()?;
    let shared = secret.compute_public_key().ok()?;
    let host = parts(&[ED25519, key.public_key().as_ref()]);
    let said = [&client, SERVER, &theirs, &ours, &host, public, shared.as_ref()];
    let agreed = agree(secret, public, said);
    let signed = parts(&[ED25519, key.sign(agreed.as_ref()).as_ref()]);
    let reply = parts(&[&host, shared.as_ref(), &signed]);
    wire.say(&packet(&[&[31], &reply[..]].concat())).await?;

    // Wait for the client to disconnect.
    wire.message().await.map(drop)
}
