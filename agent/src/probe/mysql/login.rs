//! The client side of MySQL authentication.

use super::auth::{self, CACHING_SHA2_PLUGIN, ED25519_PLUGIN, NATIVE_PLUGIN, SHA256_PLUGIN};
use super::{CLIENT_SSL, Greeting, OK, encode_packet, split_at_nul};
use hyperverge_protocol::monitor::{LoginOptions, Security};

/// Client capability flags: `LONG_PASSWORD`, `CONNECT_WITH_DB`, `PROTOCOL_41`, `SECURE_CONNECTION`
/// and `PLUGIN_AUTH`.
const CAPABILITIES: u32 = 0x0001 | 0x0008 | 0x0200 | 0x8000 | 0x0008_0000;
/// Username for logins without credentials. The account doesn't exist, so the server rejects it.
const ANONYMOUS_USER: &str = "hyperverge-agent";
const AUTH_SWITCH: u8 = 0xfe;
const AUTH_MORE_DATA: u8 = 1;
/// Status sent by `caching_sha2_password` after [`AUTH_MORE_DATA`] if the password is correct.
const FAST_AUTH_SUCCESS: u8 = 3;
/// Status sent by `caching_sha2_password` if the server needs the full password.
const PERFORM_FULL_AUTH: u8 = 4;
/// The byte that requests the server's public key, which differs between plugins.
const CACHING_SHA2_REQUEST_KEY: u8 = 2;
const SHA256_REQUEST_KEY: u8 = 1;
/// Maximum number of server packets in one login.
const MAX_LOGIN_PACKETS: u8 = 8;

/// The state of a login in progress.
pub struct Login<'a> {
    user: &'a str,
    password: &'a [u8],
    database: &'a str,
    uses_tls: bool,
    plugin: String,
    challenge: Vec<u8>,
    packets_received: u8,
}

impl std::fmt::Debug for Login<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Login")
    }
}

/// The client's next action after receiving a server packet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LoginStep {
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
    encode_packet(1, &handshake_prefix(true))
}

/// Encodes the fixed part of a handshake response: capabilities, maximum packet size (16 MiB),
/// character set (`utf8mb4`) and padding.
fn handshake_prefix(uses_tls: bool) -> Vec<u8> {
    let capabilities = if uses_tls { CAPABILITIES | CLIENT_SSL } else { CAPABILITIES };
    [&capabilities.to_le_bytes()[..], &[0, 0, 0, 1, 45], &[0; 23]].concat()
}

impl<'a> Login<'a> {
    /// Creates a login with a monitor's credentials.
    pub fn new(user: &'a str, options: &'a LoginOptions, greeting: Greeting) -> Self {
        // If the account uses a different plugin, the server will request a switch.
        let plugin = if greeting.plugin == CACHING_SHA2_PLUGIN {
            CACHING_SHA2_PLUGIN
        } else {
            NATIVE_PLUGIN
        };
        Self {
            user,
            password: options.password.as_deref().unwrap_or_default().as_bytes(),
            database: options.database.as_deref().unwrap_or_default(),
            plugin: plugin.to_owned(),
            challenge: greeting.challenge,
            ..Self::anonymous(options.security != Security::None)
        }
    }

    /// Creates a login without credentials, used only to close the connection cleanly.
    pub fn anonymous(uses_tls: bool) -> Self {
        let plugin = NATIVE_PLUGIN.to_owned();
        let challenge = Vec::new();
        Self {
            user: ANONYMOUS_USER,
            password: b"",
            database: "",
            uses_tls,
            plugin,
            challenge,
            packets_received: 0,
        }
    }

    /// Encodes the handshake response that starts the login.
    pub fn handshake_response(&self) -> Vec<u8> {
        let auth_response = self.auth_response().unwrap_or_default();
        let length = [u8::try_from(auth_response.len()).unwrap_or(0)];
        let user = self.user.as_bytes();
        let database = self.database.as_bytes();
        let parts =
            [user, &[0], &length, &auth_response, database, &[0], self.plugin.as_bytes(), &[0]];
        encode_packet(
            1 + u8::from(self.uses_tls),
            &[handshake_prefix(self.uses_tls), parts.concat()].concat(),
        )
    }

    /// Handles the payload of a server packet and returns the next action.
    pub fn handle_packet(&mut self, payload: &[u8]) -> LoginStep {
        self.packets_received = self.packets_received.saturating_add(1);
        let reply = match (self.plugin.as_str(), payload) {
            _ if self.packets_received > MAX_LOGIN_PACKETS => None,
            (_, [OK, ..]) => return LoginStep::LoggedIn,
            (_, [AUTH_SWITCH]) => return LoginStep::Unsupported("mysql_old_password".to_owned()),
            (_, [AUTH_SWITCH, rest @ ..]) => {
                let (plugin, challenge) = split_at_nul(rest);
                self.plugin = plugin;
                self.challenge = challenge.to_vec();
                return self
                    .auth_response()
                    .map_or(LoginStep::Unsupported(self.plugin.clone()), LoginStep::Send);
            }
            (CACHING_SHA2_PLUGIN, [AUTH_MORE_DATA, FAST_AUTH_SUCCESS]) => return LoginStep::Wait,
            (CACHING_SHA2_PLUGIN, [AUTH_MORE_DATA, PERFORM_FULL_AUTH]) => {
                Some(self.password_or_key_request(CACHING_SHA2_REQUEST_KEY))
            }
            (CACHING_SHA2_PLUGIN | SHA256_PLUGIN, [AUTH_MORE_DATA, key @ ..]) => {
                auth::encrypt_password(self.password, self.trimmed_challenge(), key)
            }
            _ => None,
        };
        reply.map_or(LoginStep::Failed, LoginStep::Send)
    }

    /// Returns the current plugin's initial response, or `None` if the plugin is unsupported.
    fn auth_response(&self) -> Option<Vec<u8>> {
        match self.plugin.as_str() {
            ED25519_PLUGIN => Some(auth::sign_ed25519(self.password, &self.challenge)),
            NATIVE_PLUGIN | CACHING_SHA2_PLUGIN if self.password.is_empty() => Some(Vec::new()),
            NATIVE_PLUGIN => Some(auth::scramble_native(self.password, self.trimmed_challenge())),
            CACHING_SHA2_PLUGIN => {
                Some(auth::scramble_sha256(self.password, self.trimmed_challenge()))
            }
            SHA256_PLUGIN => Some(self.password_or_key_request(SHA256_REQUEST_KEY)),
            _ => None,
        }
    }

    /// Returns the password if TLS protects it. Otherwise requests the server's public key so that
    /// the password can be encrypted.
    fn password_or_key_request(&self, key_request: u8) -> Vec<u8> {
        if self.uses_tls || self.password.is_empty() {
            [self.password, &[0]].concat()
        } else {
            vec![key_request]
        }
    }

    /// Returns the 20-byte challenge without its trailing NUL.
    fn trimmed_challenge(&self) -> &[u8] {
        self.challenge.get(..20).unwrap_or(&self.challenge)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mysql_login_and_tls_request_send_same_capability_flags() {
        assert_eq!(Login::anonymous(true).handshake_response()[4..36], tls_request()[4..]);
    }

    #[test]
    fn password_is_never_sent_in_plaintext() {
        let options = LoginOptions { password: Some("s3cret".to_owned()), ..Default::default() };
        let login = || Login::new("monitor", &options, Greeting::default());
        let unsupported = LoginStep::Unsupported("mysql_clear_password".to_owned());
        assert_eq!(login().handle_packet(b"\xfemysql_clear_password\0"), unsupported);
        assert_eq!(
            login().handle_packet(b"\xfesha256_password\0challenge"),
            LoginStep::Send(vec![SHA256_REQUEST_KEY])
        );
        let mut sha2_login = login();
        sha2_login.handle_packet(b"\xfecaching_sha2_password\0challenge");
        assert_eq!(
            sha2_login.handle_packet(&[AUTH_MORE_DATA, PERFORM_FULL_AUTH]),
            LoginStep::Send(vec![CACHING_SHA2_REQUEST_KEY])
        );
        assert_eq!(sha2_login.handle_packet(b"\x01no key"), LoginStep::Failed);
    }
}
