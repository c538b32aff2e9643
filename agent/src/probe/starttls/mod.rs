//! STARTTLS negotiation for protocols that start in plaintext.
//!
//! Each negotiation ends when the server agrees to start TLS. Any data between that point and the
//! handshake is rejected, because an on-path attacker could inject plaintext that would be treated
//! as encrypted (CVE-2011-0411, CVE-2021-23222).
//!
//! To support a line-based protocol, add a script to `lines.rs`. For other protocols, add a module
//! with a `negotiate` function and a match arm below. `close.rs` closes connections cleanly.

mod close;
mod ldap;
mod lines;
mod mysql;
mod postgres;

use super::conversation::Conversation;
use super::deadline::Deadline;
use super::failure::Failure;
use super::tcp::TlsParams;
pub use close::{close_mysql, close_mysql_after_greeting, close_session, send_quit};
use hyperverge_protocol::monitor::StartTls;
use hyperverge_protocol::outcome::{Observation, Reason};

/// Upgrades the connection to TLS, negotiating STARTTLS first if `protocol` is set.
pub(super) async fn upgrade(
    protocol: Option<StartTls>,
    tls: &TlsParams,
    conn: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
    observation: &mut Observation,
) -> Result<(), Failure> {
    let handshake = tls.client.new_handshake(&tls.name);
    let Some(protocol) = protocol else {
        let Err(failure) = conn.start_tls(&handshake, deadline, observation).await else {
            return Ok(());
        };
        return Err(handshake
            .assign_blame(failure, conn.display_name(), deadline, observation)
            .await);
    };
    negotiate(protocol, conn, deadline).await?;
    if protocol != StartTls::Mysql {
        return conn.start_tls(&handshake, deadline, observation).await;
    }

    // MySQL counts aborted handshakes against the client's host. So even if the certificate is
    // rejected, complete the handshake and attempt a login without credentials.
    handshake.defer_rejection();
    conn.start_tls(&handshake, deadline, observation).await?;
    let Some(rejection) = handshake.take_rejection(conn.display_name()) else { return Ok(()) };
    close_mysql_after_greeting(conn, true, deadline).await;
    Err(rejection)
}

/// Runs the plaintext negotiation that precedes the TLS handshake.
async fn negotiate(
    protocol: StartTls,
    conn: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> Result<(), Failure> {
    match protocol {
        StartTls::Smtp => lines::negotiate(&lines::SMTP, conn, deadline).await,
        StartTls::Imap => lines::negotiate(&lines::IMAP, conn, deadline).await,
        StartTls::Pop3 => lines::negotiate(&lines::POP3, conn, deadline).await,
        StartTls::Ftp => lines::negotiate(&lines::FTP, conn, deadline).await,
        StartTls::Ldap => ldap::negotiate(conn, deadline).await,
        StartTls::Postgres => postgres::negotiate(conn, deadline).await,
        StartTls::Mysql => mysql::negotiate(conn, deadline).await,
    }
}

/// Returns the failure for a server that rejects TLS or doesn't follow the protocol.
fn negotiation_failure(conn: &Conversation<'_>, description: &str) -> Failure {
    Failure::target(Reason::Starttls, format!("{} {description}", conn.display_name()))
}

/// Reads until the response has at least `count` bytes.
async fn read_at_least(
    count: usize,
    conn: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> Result<(), Failure> {
    while conn.response().len() < count {
        conn.recv(deadline).await?;
    }
    Ok(())
}

/// Returns an error if the response is longer than `count` bytes.
fn ensure_no_trailing_data(count: usize, conn: &Conversation<'_>) -> Result<(), Failure> {
    if conn.response().len() > count {
        return Err(negotiation_failure(conn, "sent unencrypted data after accepting STARTTLS"));
    }
    Ok(())
}
