//! The X25519MLKEM768 key exchange, which browsers and OpenSSL 3.5 offer first.
//!
//! Its key share makes a `ClientHello` span two packets, which some middleboxes drop. The X25519
//! half is also offered on its own, so other servers need no extra round trip.

use crate::clock;
use ml_kem::MlKem768;
use ml_kem::kem::{Decapsulate, Kem, KeyExport};
use rustls::crypto::ring::kx_group::X25519;
use rustls::crypto::{ActiveKeyExchange, SharedSecret, SupportedKxGroup};
use rustls::ffdhe_groups::FfdheGroup;
use rustls::{Error, NamedGroup, PeerMisbehaved, ProtocolVersion};

const CIPHERTEXT_BYTES: usize = 1_088;

#[derive(Debug)]
pub(super) struct X25519MlKem768;

impl SupportedKxGroup for X25519MlKem768 {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let classical = X25519.start()?;
        let (private_key, public_key) = MlKem768::generate_keypair_from_rng(&mut clock::rng());
        let share = [&public_key.to_bytes(), classical.pub_key()].concat();
        Ok(Box::new(KeyExchange { classical, private_key, share }))
    }

    fn ffdhe_group(&self) -> Option<FfdheGroup<'static>> {
        None
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::X25519MLKEM768
    }

    fn usable_for_version(&self, version: ProtocolVersion) -> bool {
        version == ProtocolVersion::TLSv1_3
    }
}

/// In both shares and in the secret, the ML-KEM part comes first.
struct KeyExchange {
    classical: Box<dyn ActiveKeyExchange>,
    private_key: <MlKem768 as Kem>::DecapsulationKey,
    share: Vec<u8>,
}

impl ActiveKeyExchange for KeyExchange {
    fn complete(self: Box<Self>, peer_share: &[u8]) -> Result<SharedSecret, Error> {
        let (ciphertext, classical_share) =
            peer_share.split_at_checked(CIPHERTEXT_BYTES).ok_or(PeerMisbehaved::InvalidKeyShare)?;
        let secret = self.private_key.decapsulate_slice(ciphertext);
        let secret = secret.map_err(|_| PeerMisbehaved::InvalidKeyShare)?;
        let classical_secret = self.classical.complete(classical_share)?;
        Ok([&secret, classical_secret.secret_bytes()].concat().into())
    }

    fn hybrid_component(&self) -> Option<(NamedGroup, &[u8])> {
        Some((self.classical.group(), self.classical.pub_key()))
    }

    fn complete_hybrid_component(
        self: Box<Self>,
        peer_share: &[u8],
    ) -> Result<SharedSecret, Error> {
        self.classical.complete(peer_share)
    }

    fn pub_key(&self) -> &[u8] {
        &self.share
    }

    fn ffdhe_group(&self) -> Option<FfdheGroup<'static>> {
        None
    }

    fn group(&self) -> NamedGroup {
        NamedGroup::X25519MLKEM768
    }
}
