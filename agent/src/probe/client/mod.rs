//! Probes that act as a client for an application protocol.
//!
//! Each reads the greeting, logs in if the monitor has credentials, sends a harmless command, and
//! disconnects cleanly so that the server doesn't log an error.
//!
//! To add a protocol, implement [`Client`] and [`Dialogue`] in a new module, and register it in
//! [`super::factory_for`].

mod imap;
mod mysql;
mod postgres;
mod redis;
mod response;
mod server;
mod smtp;
mod ssh;
mod websocket;

pub use imap::Imap;
pub use mysql::Mysql;
pub use postgres::Postgres;
pub use redis::Redis;
pub use smtp::Smtp;
pub use ssh::SshProbe;
pub use websocket::WebsocketProbe;

use super::conversation::Conversation;
use super::deadline::{Deadline, with_deadline};
use super::failure::Failure;
use super::{CheckId, Probe, ProbeContext, ProbeOutput};
use hyperverge_protocol::monitor::{MonitorSpec, Security, StartTls};
use hyperverge_protocol::outcome::Observation;
use response::{
    find_line, has_received_greeting, login_rejected, unexpected_response, unsupported,
};
use server::Server;
use std::fmt::Debug;

/// The client side of a protocol.
pub trait Client: Dialogue + Debug + Sized + Send + 'static {
    const PORT: u16;
    /// The default port for implicit TLS.
    const TLS_PORT: u16 = Self::PORT;
    /// The protocol's STARTTLS mechanism, if it has one.
    const STARTTLS: Option<StartTls> = None;

    fn new(context: &ProbeContext, spec: &MonitorSpec) -> Self;
}

/// The exchange of messages on one connection.
pub trait Dialogue: Sync {
    /// The message that ends the session. The server's response is ignored.
    const QUIT_COMMAND: &[u8];

    /// Returns `true` if the client must send [`Self::QUIT_COMMAND`] before disconnecting.
    fn needs_quit(&self) -> bool {
        true
    }

    /// Runs the exchange. If [`Client::STARTTLS`] was used, the server's greeting has already been
    /// read.
    fn exchange(
        &self,
        conn: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> impl Future<Output = Result<(), Failure>> + Send;
}

/// A probe that checks a server using the protocol client `C`.
#[derive(Debug)]
pub struct ClientProbe<C> {
    server: Server,
    client: C,
}

impl<C: Client> Probe for ClientProbe<C> {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let security = spec.login.security;
        let port = if security == Security::Tls { C::TLS_PORT } else { C::PORT };
        let server = Server::new(context, spec, &spec.target, port, security, C::STARTTLS)?;
        Ok(Self { server, client: C::new(context, spec) })
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> ProbeOutput {
        with_deadline!(self.server.timeout, |deadline, observation| {
            self.server.check(&self.client, context, &mut deadline, &mut observation).await
        })
    }
}
