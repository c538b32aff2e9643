//! The client side of MySQL authentication.

use super::proof::{self, CACHING, ED25519, NATIVE, SHA256};
use super::{CLIENT_SSL, Greeting, OK, packet, until_zero};
use hyperverge_protocol::monitor::{LoginOptions, Security};

/// Client capability flags: `LONG_PASSWORD`, `CONNECT_WITH_DB`, `PROTOCOL_41`, `SECURE_CONNECTION`
/// and `PLUGIN_AUTH`.
const CAPABILITIES: u32 = 0x0001 | 0x0008 | 0x0200 | 0x8000 | 0x0008_0000;
/// Username for logins without credentials. The account doesn't exist, so the server rejects it.
const NOBODY: &str = "hyperverge-agent";
const SWITCH: u8 = 0xfe;
const MORE: u8 = 1;
/// Status sent by `caching_sha2_password` after [`AUTH_MORE_DATA`] if the password is correct.
const IS_RIGHT: u8 = 3;
/// Status sent by `caching_sha2_password` if the server needs the full password.
const NEEDS_PASSWORD: u8 = 4;
/// The byte that requests the server's public key, which differs between plugins.
const CACHING_KEY: u8 = 2;
const SHA256_KEY: u8 = 1;
/// Maximum number of server packets in one login.
const ROUNDS: u8 = 8;

/// The state of a login in progress.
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

/// The client's next action after receiving a server packet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    Send(Vec<u8>),
    /// Wait for another packet from the server.
    Wait,
    LoggedIn,
    /// The server sent an error or an unexpected packet.
    Failed,
    /// The server requested an unsupported authentication plugin.
    Unsupported(String),
}

/// Encodes an `SSLRequest` packet. Its capabilities must match the login's, because MySQL 8 reads
/// them from this packet.
pub fn tls_request() -> Vec<u8> {
    packet(1, &beginning(true))
}

/// Encodes the fixed part of a handshake response: capabilities, maximum packet size (16 MiB),
/// character set (`utf8mb4`) and padding.
fn beginning(is_secured: bool) -> Vec<u8> {
    let capabilities = if is_secured { CAPABILITIES | CLIENT_SSL } else { CAPABILITIES };
    [&capabilities.to_le_bytes()[..], &[0, 0, 0, 1, 45], &[0; 23]].concat()
}

impl<'a> Login<'a> {
    /// Creates a login with a monitor's credentials.
    pub fn of(user: &'a str, options: &'a LoginOptions, greeting: Greeting) -> Self {
        // If the account uses a different plugin, the server will request a switch.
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

    /// Creates a login without credentials, used only to close the connection cleanly.
    pub fn of_nobody(is_secured: bool) -> Self {
        let (plugin, challenge) = (NATIVE.to_owned(), Vec::new());
        Self { user: NOBODY, password: b"", database: "", is_secured, plugin, challenge, rounds: 0 }
    }

    /// Encodes the handshake response that starts the login.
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

    /// Handles the payload of a server packet and returns the next action.
    pub fn take(&mut self, content: &[u8]) -> Step {
        self.rounds = self.rounds.saturating_add(1);
        let reply = match (self.plugin.as_str(), content) {
            _ if self.rounds > ROUNDS => None,
            (_, [OK, ..]) => return Step::LoggedIn,
            (_, [SWITCH]) => return Step::Unsupported("mysql_old_password".to_owned()),
            (_, [SWITCH, rest @ ..]) => {
                let (plugin, challenge) = until_zero(rest);
                self.plugin = plugin;
                self.challenge = challenge.to_vec();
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

    /// Returns the current plugin's initial response, or `None` if the plugin is unsupported.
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

    /// Returns the password if TLS protects it. Otherwise requests the server's public key so that
    /// the password can be encrypted.
    fn password_or(&self, ask_for_key: u8) -> Vec<u8> {
        match self.is_secured || self.password.is_empty() {
            true => [self.password, &[0]].concat(),
            false => vec![ask_for_key],
        }
    }

    /// Returns the 20-byte challenge without its trailing NUL.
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
