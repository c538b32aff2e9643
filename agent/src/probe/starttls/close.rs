//! Closes connections cleanly, as each protocol expects.
//!
//! Many servers log clients that disconnect abruptly, and MySQL blocks a host after 100 connections
//! that end before login.

use super::mysql;
use crate::clock;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits::GRACEFUL_CLOSE_TIMEOUT;
use crate::probe::mysql::{Greeting, Packet};
use hyperverge_protocol::monitor::StartTls;
use std::io;

/// Ends a `protocol` session over TLS. The time taken isn't included in any phase.
///
/// This is the last point at which a server can report that it rejected the client certificate.
pub async fn close_session(
    protocol: StartTls,
    conn: &mut Conversation<'_>,
    deadline: &Deadline<'_>,
) -> Result<(), Failure> {
    let close_future = async {
        match protocol {
            StartTls::Smtp | StartTls::Pop3 | StartTls::Ftp => {
                conn.exchange_untimed(b"QUIT\r\n").await
            }
            StartTls::Imap => conn.exchange_untimed(b"b LOGOUT\r\n").await,
            // Send an `UnbindRequest` (RFC 4511, section 4.3), which has no response.
            StartTls::Ldap => conn.exchange_untimed(&[0x30, 5, 2, 1, 2, 0x42, 0]).await,
            // PostgreSQL doesn't log connections that close right after the handshake.
            StartTls::Postgres => return Ok(()),
            StartTls::Mysql => return mysql::log_in_and_quit(conn, true).await,
        }
        .map(|_| ())
    };
    let result = with_close_timeout(close_future, deadline).await;
    conn.check_untimed_result(result)
}

/// Cleanly closes a plain TCP connection to the MySQL port, before the greeting has been read.
pub async fn close_mysql(conn: &mut Conversation<'_>, deadline: &Deadline<'_>) {
    let close_future = async {
        let greeting = conn.exchange_untimed(&[]).await?;
        match Packet::parse(&greeting).and_then(|packet| Greeting::parse(packet.payload)) {
            Some(_) => mysql::log_in_and_quit(conn, false).await,
            None => Ok(()),
        }
    };
    // Ignore errors, because the check succeeded as soon as the connection was established.
    let _result = with_close_timeout(close_future, deadline).await;
}

/// Cleanly closes a MySQL connection whose greeting has already been read.
pub async fn close_mysql_after_greeting(
    conn: &mut Conversation<'_>,
    uses_tls: bool,
    deadline: &Deadline<'_>,
) {
    // Ignore errors, because the check's outcome is already known.
    let _result = with_close_timeout(mysql::log_in_and_quit(conn, uses_tls), deadline).await;
}

/// Sends the client's final message before disconnecting.
pub async fn send_quit(
    message: &[u8],
    conn: &mut Conversation<'_>,
    deadline: &Deadline<'_>,
) -> Result<(), Failure> {
    let result =
        with_close_timeout(async { conn.exchange_untimed(message).await.map(drop) }, deadline)
            .await;
    conn.check_untimed_result(result)
}

/// Runs `close_future` with a timeout. Timing out isn't treated as an error.
async fn with_close_timeout(
    close_future: impl Future<Output = io::Result<()>>,
    deadline: &Deadline<'_>,
) -> io::Result<()> {
    let timeout = GRACEFUL_CLOSE_TIMEOUT.min(deadline.remaining(clock::monotonic()));
    tokio::time::timeout(timeout, close_future).await.unwrap_or(Ok(()))
}
