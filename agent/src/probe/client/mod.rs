//! Kinds that act as a client of a protocol. They read the greeting, log in if the monitor has a
//! user, send a harmless command, and end the connection properly. So no server logs them as a
//! broken client.
//!
//! To add one, write a type that implements [`Client`] and [`Dialogue`] in a file of its own, and add
//! it to [`super::entry`].

mod answer;
mod imap;
mod mysql;
mod postgres;
mod redis;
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
use super::deadline::{Deadline, timed};
use super::failure::Failure;
use super::{CheckId, Ended, Probe, ProbeContext};
use answer::{has_greeted, line, refused, strange, unsupported};
use hyperverge_protocol::monitor::{MonitorSpec, Security, StartTls};
use hyperverge_protocol::outcome::Observation;
use server::Server;
use std::fmt::Debug;

/// The client side of a protocol.
pub trait Client: Dialogue + Debug + Sized + Send + 'static {
    const PORT: u16;
    /// The port for TLS from the first byte.
    const TLS_PORT: u16 = Self::PORT;
    /// How the protocol starts TLS after an unencrypted beginning.
    const STARTTLS: Option<StartTls> = None;

    fn new(context: &ProbeContext, spec: &MonitorSpec) -> Self;
}

/// What a client says in one connection.
pub trait Dialogue: Sync {
    /// The last message. The server's answer to it does not matter.
    const GOODBYE: &[u8];

    /// Whether the client must send [`Self::GOODBYE`].
    fn has_to_leave(&self) -> bool {
        true
    }

    /// Runs the dialogue. After [`Client::STARTTLS`], the server has sent its greeting already.
    fn converse(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> impl Future<Output = Result<(), Failure>> + Send;
}

/// A prepared monitor of such a kind.
#[derive(Debug)]
pub struct ClientProbe<C> {
    server: Server,
    client: C,
}

impl<C: Client> Probe for ClientProbe<C> {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let security = spec.login.security;
        let port = if security == Security::Tls { C::TLS_PORT } else { C::PORT };
        let server = Server::new(context, spec, (&spec.target, port), security, C::STARTTLS)?;
        Ok(Self { server, client: C::new(context, spec) })
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> Ended {
        timed!(self.server.timeout, |deadline, seen| {
            self.server.check(&self.client, context, &mut deadline, &mut seen).await
        })
    }
}
