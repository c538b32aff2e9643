//! Ends a connection in the way of its protocol.
//!
//! Many servers log clients that just close the connection. MySQL blocks a host after 100
//! connections that ended before the login.

use super::mysql;
use crate::clock;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits::FAREWELL_PATIENCE;
use crate::probe::mysql::{Greeting, Packet};
use hyperverge_protocol::monitor::StartTls;
use std::io;

/// Ends `protocol` over TLS. The time counts for no phase. A server that refuses the client
/// certificate reports it here at the latest.
pub async fn leave(
    protocol: StartTls,
    talk: &mut Conversation<'_>,
    deadline: &Deadline<'_>,
) -> Result<(), Failure> {
    let parting = async {
        match protocol {
            StartTls::Smtp | StartTls::Pop3 | StartTls::Ftp => talk.part(b"QUIT\r\n").await,
            StartTls::Imap => talk.part(b"b LOGOUT\r\n").await,
            // UnbindRequest (RFC 4511, section 4.3), which has no answer.
            StartTls::Ldap => talk.part(&[0x30, 5, 2, 1, 2, 0x42, 0]).await,
            // PostgreSQL does not log connections that end here.
            StartTls::Postgres => return Ok(()),
            StartTls::Mysql => return mysql::log_in(talk, true).await,
        }
        .map(|_| ())
    };
    let parted = in_time(parting, deadline).await;
    talk.parted(parted)
}

/// The same for a check that only connected to MySQL's port.
pub async fn leave_mysql(talk: &mut Conversation<'_>, deadline: &Deadline<'_>) {
    let parting = async {
        let greeting = talk.part(&[]).await?;
        match Packet::read(&greeting).and_then(|packet| Greeting::read(packet.content)) {
            Some(_) => mysql::log_in(talk, false).await,
            None => Ok(()),
        }
    };
    // The server is reachable, so the check has succeeded already.
    let _parted = in_time(parting, deadline).await;
}

/// The same after the server's greeting.
pub async fn leave_greeted_mysql(
    talk: &mut Conversation<'_>,
    is_secured: bool,
    deadline: &Deadline<'_>,
) {
    // The result of the check is known already.
    let _parted = in_time(mysql::log_in(talk, is_secured), deadline).await;
}

/// Sends the last message of a client.
pub async fn say_goodbye(
    words: &[u8],
    talk: &mut Conversation<'_>,
    deadline: &Deadline<'_>,
) -> Result<(), Failure> {
    let parted = in_time(async { talk.part(words).await.map(drop) }, deadline).await;
    talk.parted(parted)
}

/// Ends after a time limit. A missing answer is not an error.
async fn in_time(
    parting: impl Future<Output = io::Result<()>>,
    deadline: &Deadline<'_>,
) -> io::Result<()> {
    let patience = FAREWELL_PATIENCE.min(deadline.remaining(clock::monotonic()));
    tokio::time::timeout(patience, parting).await.unwrap_or(Ok(()))
}
