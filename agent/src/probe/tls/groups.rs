//! Supported key exchange groups: those provided by `ring`, followed by secp521r1.
//!
//! The `ClientHello` has no key share for secp521r1, so offering it costs only two bytes, and a
//! server that needs it requests a share. TLS 1.2 servers with a P-521 certificate also require the
//! group to be listed.

use p521::ecdh::EphemeralSecret;
use p521::elliptic_curve::Generate;
use p521::elliptic_curve::sec1::ToSec1Point;
use p521::{PublicKey, Sec1Point};
use rand::rngs::SysRng;
use rustls::crypto::{ActiveKeyExchange, GetRandomFailed, SharedSecret, SupportedKxGroup};
use rustls::ffdhe_groups::FfdheGroup;
use rustls::{Error, NamedGroup, PeerMisbehaved};

pub(in crate::probe) fn supported() -> Vec<&'static dyn SupportedKxGroup> {
    let mut groups = hyperverge_trust::crypto_provider().kx_groups;
    groups.push(&Secp521r1);
    groups
}

#[derive(Debug)]
struct Secp521r1;

impl SupportedKxGroup for Secp521r1 {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let secret =
            EphemeralSecret::try_generate_from_rng(&mut SysRng).map_err(|_| GetRandomFailed)?;
        let public_key = secret.public_key().to_sec1_point(false);
        Ok(Box::new(KeyExchange { secret, public_key }))
    }

    fn ffdhe_group(&self) -> Option<FfdheGroup<'static>> {
        None
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::secp521r1
    }
}

struct KeyExchange {
    secret: EphemeralSecret,
    public_key: Sec1Point,
}

impl ActiveKeyExchange for KeyExchange {
    fn complete(self: Box<Self>, peer_share: &[u8]) -> Result<SharedSecret, Error> {
        let invalid_share = || Error::from(PeerMisbehaved::InvalidKeyShare);
        // TLS allows only the uncompressed form of a point (RFC 8446, section 4.2.8.2).
        if peer_share.first() != Some(&4) {
            return Err(invalid_share());
        }

        let peer_key = PublicKey::from_sec1_bytes(peer_share).map_err(|_| invalid_share())?;
        let shared_secret = self.secret.diffie_hellman(&peer_key);
        Ok(SharedSecret::from(shared_secret.raw_secret_bytes().as_slice()))
    }

    fn pub_key(&self) -> &[u8] {
        self.public_key.as_bytes()
    }

    fn ffdhe_group(&self) -> Option<FfdheGroup<'static>> {
        None
    }

    fn group(&self) -> NamedGroup {
        NamedGroup::secp521r1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_exchange_derives_same_secret_on_both_sides() {
        let client = Secp521r1.start().expect("a key");
        let server = Secp521r1.start().expect("a key");
        let client_share = client.pub_key().to_vec();
        let server_share = server.pub_key().to_vec();
        assert_eq!((client_share.len(), client_share[0]), (133, 4));
        let client_secret = client.complete(&server_share).expect("a secret");
        let server_secret = server.complete(&client_share).expect("a secret");
        assert_eq!(client_secret.secret_bytes(), server_secret.secret_bytes());
        assert_eq!(client_secret.secret_bytes().len(), 66);
    }

    #[test]
    fn invalid_key_shares_are_rejected() {
        let valid_share = Secp521r1.start().expect("a key").pub_key().to_vec();
        let mut compressed = valid_share[..67].to_vec();
        compressed[0] = 2 + (valid_share[132] & 1);
        let mut off_curve = valid_share.clone();
        off_curve[132] ^= 1;
        let infinity = vec![0];
        for share in [compressed, off_curve, infinity, Vec::new(), valid_share[..132].to_vec()] {
            assert!(Secp521r1.start().expect("a key").complete(&share).is_err(), "{share:?}");
        }
    }

    #[test]
    fn secp521r1_is_offered_last() {
        let names: Vec<_> = supported().iter().map(|group| group.name()).collect();
        assert_eq!(names.last(), Some(&NamedGroup::secp521r1));
        assert_eq!(names.first(), Some(&NamedGroup::X25519));
    }
}
