//! The client's side of a login.

use super::proof::{self, CACHING, ED25519, NATIVE, SHA256};
use super::{CLIENT_SSL, Greeting, OK, packet, until_zero};
use hyperverge_protocol::monitor::{LoginOptions, Security};

/// Long password, with a database, protocol 4.1, secure connection, plugins.
const CAPABILITIES: u32 = 0x0001 | 0x0008 | 0x0200 | 0x8000 | 0x0008_0000;
/// There is no such account, so the server refuses it.
const NOBODY: &str = "hyperverge-agent";
const SWITCH: u8 = 0xfe;
const MORE: u8 = 1;
/// After [`MORE`] of [`CACHING`]: the password is right, or the server needs the password itself.
const IS_RIGHT: u8 = 3;
const NEEDS_PASSWORD: u8 = 4;
/// How each plugin asks for the server's public key.
const CACHING_KEY: u8 = 2;
const SHA256_KEY: u8 = 1;
/// Packets of the server that a login may take.
const ROUNDS: u8 = 8;

/// A login that has begun.
pub struct Login<'a> {
    user: &'a str,
    password: &'a [u8],
    database: &'a str,
    is_secured: bool,
    plugin: String,
    challenge: Vec<u8>,
    rounds: u8,
}

impl std::fmt::Debug for Login<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Login")
    }
}

/// What follows a packet of the server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    Send(Vec<u8>),
    /// Another packet follows.
    Wait,
    LoggedIn,
    /// The packet is an error, or no part of a login.
    Failed,
    /// The server wants this plugin.
    Unsupported(String),
}

/// The request for TLS. MySQL 8 takes the client's capabilities from it, so the login has the same.
pub fn tls_request() -> Vec<u8> {
    packet(1, &beginning(true))
}

/// Capabilities, packets of at most 16 MiB, utf8mb4, and padding.
fn beginning(is_secured: bool) -> Vec<u8> {
    let capabilities = if is_secured { CAPABILITIES | CLIENT_SSL } else { CAPABILITIES };
    [&capabilities.to_le_bytes()[..], &[0, 0, 0, 1, 45], &[0; 23]].concat()
}

impl<'a> Login<'a> {
    /// The login of a monitor.
    pub fn of(user: &'a str, options: &'a LoginOptions, greeting: Greeting) -> Self {
        // The server switches to the user's plugin if it is another one.
        let plugin = if greeting.plugin == CACHING { CACHING } else { NATIVE };
        Self {
            user,
            password: options.password.as_deref().unwrap_or_default().as_bytes(),
            database: options.database.as_deref().unwrap_or_default(),
            plugin: plugin.to_owned(),
            challenge: greeting.challenge,
            ..Self::of_nobody(options.security != Security::None)
        }
    }

    /// A login without credentials, which only ends the connection properly.
    pub fn of_nobody(is_secured: bool) -> Self {
        let (plugin, challenge) = (NATIVE.to_owned(), Vec::new());
        Self { user: NOBODY, password: b"", database: "", is_secured, plugin, challenge, rounds: 0 }
    }

    /// The first packet.
    pub fn begin(&self) -> Vec<u8> {
        let proof = self.proof().unwrap_or_default();
        let length = [u8::try_from(proof.len()).unwrap_or(0)];
        let (user, database) = (self.user.as_bytes(), self.database.as_bytes());
        let parts = [user, &[0], &length, &proof, database, &[0], self.plugin.as_bytes(), &[0]];
        packet(
            1 + u8::from(self.is_secured),
            &[beginning(self.is_secured), parts.concat()].concat(),
        )
    }

    /// Takes the content of the server's next packet.
    pub fn take(&mut self, content: &[u8]) -> Step {
        self.rounds = self.rounds.saturating_add(1);
        let reply = match (self.plugin.as_str(), content) {
            _ if self.rounds > ROUNDS => None,
            (_, [OK, ..]) => return Step::LoggedIn,
            (_, [SWITCH]) => return Step::Unsupported("mysql_old_password".to_owned()),
            (_, [SWITCH, rest @ ..]) => {
                let (plugin, challenge) = until_zero(rest);
                (self.plugin, self.challenge) = (plugin, challenge.to_vec());
                return self.proof().map_or(Step::Unsupported(self.plugin.clone()), Step::Send);
            }
            (CACHING, [MORE, IS_RIGHT]) => return Step::Wait,
            (CACHING, [MORE, NEEDS_PASSWORD]) => Some(self.password_or(CACHING_KEY)),
            (CACHING | SHA256, [MORE, key @ ..]) => {
                proof::encrypted(self.password, self.short_challenge(), key)
            }
            _ => None,
        };
        reply.map_or(Step::Failed, Step::Send)
    }

    /// The first answer of the present plugin. `None` if it is not supported.
    fn proof(&self) -> Option<Vec<u8>> {
        match self.plugin.as_str() {
            ED25519 => Some(proof::signed(self.password, &self.challenge)),
            NATIVE | CACHING if self.password.is_empty() => Some(Vec::new()),
            NATIVE => Some(proof::native(self.password, self.short_challenge())),
            CACHING => Some(proof::caching(self.password, self.short_challenge())),
            SHA256 => Some(self.password_or(SHA256_KEY)),
            _ => None,
        }
    }

    /// The password itself goes only over TLS. Otherwise the client asks for a key to encrypt it.
    fn password_or(&self, ask_for_key: u8) -> Vec<u8> {
        match self.is_secured || self.password.is_empty() {
            true => [self.password, &[0]].concat(),
            false => vec![ask_for_key],
        }
    }

    /// Without the zero that follows it.
    fn short_challenge(&self) -> &[u8] {
        self.challenge.get(..20).unwrap_or(&self.challenge)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn login_repeats_the_capabilities_of_the_tls_request() {
        assert_eq!(Login::of_nobody(true).begin()[4..36], tls_request()[4..]);
    }

    #[test]
    fn password_never_goes_in_the_clear() {
        let options = LoginOptions { password: Some("s3cret".to_owned()), ..Default::default() };
        let login = || Login::of("monitor", &options, Greeting::default());
        let clear = Step::Unsupported("mysql_clear_password".to_owned());
        assert_eq!(login().take(b"\xfemysql_clear_password\0"), clear);
        assert_eq!(login().take(b"\xfesha256_password\0challenge"), Step::Send(vec![SHA256_KEY]));
        let mut caching = login();
        caching.take(b"\xfecaching_sha2_password\0challenge");
        assert_eq!(caching.take(&[MORE, NEEDS_PASSWORD]), Step::Send(vec![CACHING_KEY]));
        assert_eq!(caching.take(b"\x01no key"), Step::Failed);
    }
}
