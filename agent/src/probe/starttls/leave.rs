//! Closes connections cleanly, as each protocol expects.
//!
//! Many servers log clients that disconnect abruptly, and MySQL blocks a host after 100 connections
//! that end before login.

use super::mysql;
use crate::clock;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits::FAREWELL_PATIENCE;
use crate::probe::mysql::{Greeting, Packet};
use hyperverge_protocol::monitor::StartTls;
use std::io;

/// Ends a `protocol` session over TLS. The time taken isn't included in any phase.
///
/// This is the last point at which a server can report that it rejected the client certificate.
pub async fn leave(
    protocol: StartTls,
    talk: &mut Conversation<'_>,
    deadline: &Deadline<'_>,
) -> Result<(), Failure> {
    let parting = async {
        match protocol {
            StartTls::Smtp | StartTls::Pop3 | StartTls::Ftp => talk.part(b"QUIT\r\n").await,
            StartTls::Imap => talk.part(b"b LOGOUT\r\n").await,
            // Send an `UnbindRequest` (RFC 4511, section 4.3), which has no response.
            StartTls::Ldap => talk.part(&[0x30, 5, 2, 1, 2, 0x42, 0]).await,
            // PostgreSQL doesn't log connections that close right after the handshake.
            StartTls::Postgres => return Ok(()),
            StartTls::Mysql => return mysql::log_in(talk, true).await,
        }
        .map(|_| ())
    };
    let parted = in_time(parting, deadline).await;
    talk.parted(parted)
}

/// Cleanly closes a plain TCP connection to the MySQL port, before the greeting has been read.
pub async fn leave_mysql(talk: &mut Conversation<'_>, deadline: &Deadline<'_>) {
    let parting = async {
        let greeting = talk.part(&[]).await?;
        match Packet::read(&greeting).and_then(|packet| Greeting::read(packet.content)) {
            Some(_) => mysql::log_in(talk, false).await,
            None => Ok(()),
        }
    };
    // Ignore errors, because the check succeeded as soon as the connection was established.
    let _parted = in_time(parting, deadline).await;
}

/// Cleanly closes a MySQL connection whose greeting has already been read.
pub async fn leave_greeted_mysql(
    talk: &mut Conversation<'_>,
    is_secured: bool,
    deadline: &Deadline<'_>,
) {
    // Ignore errors, because the check's outcome is already known.
    let _parted = in_time(mysql::log_in(talk, is_secured), deadline).await;
}

/// Sends the client's final message before disconnecting.
pub async fn say_goodbye(
    words: &[u8],
    talk: &mut Conversation<'_>,
    deadline: &Deadline<'_>,
) -> Result<(), Failure> {
    let parted = in_time(async { talk.part(words).await.map(drop) }, deadline).await;
    talk.parted(parted)
}

/// Runs `closing` with a timeout. Timing out isn't treated as an error.
async fn in_time(
    parting: impl Future<Output = io::Result<()>>,
    deadline: &Deadline<'_>,
) -> io::Result<()> {
    let patience = FAREWELL_PATIENCE.min(deadline.remaining(clock::monotonic()));
    tokio::time::timeout(patience, parting).await.unwrap_or(Ok(()))
}
