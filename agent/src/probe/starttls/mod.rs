//! STARTTLS negotiation for protocols that start in plaintext.
//!
//! Each negotiation ends when the server agrees to start TLS. Any data between that point and the
//! handshake is rejected, because an on-path attacker could inject plaintext that would be treated
//! as encrypted (CVE-2011-0411, CVE-2021-23222).
//!
//! To support a line-based protocol, add a script to `lines.rs`. For other protocols, add a module
//! with a `negotiate` function and a match arm below. `close.rs` closes connections cleanly.

mod ldap;
mod leave;
mod lines;
mod mysql;
mod postgres;

use super::conversation::Conversation;
use super::deadline::Deadline;
use super::failure::Failure;
use super::tcp::Secure;
use hyperverge_protocol::monitor::StartTls;
use hyperverge_protocol::outcome::{Observation, Reason};
pub use leave::{leave, leave_greeted_mysql, leave_mysql, say_goodbye};

/// Upgrades the connection to TLS, negotiating STARTTLS first if `protocol` is set.
pub(super) async fn secure(
    protocol: Option<StartTls>,
    tls: &Secure,
    talk: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
    seen: &mut Observation,
) -> Result<(), Failure> {
    let handshake = tls.client.begin(&tls.name);
    if let Some(protocol) = protocol {
        negotiate(protocol, talk, deadline).await?;
    }
    if protocol != Some(StartTls::Mysql) {
        return talk.begin_tls(&handshake, deadline, seen).await;
    }

    // MySQL counts aborted handshakes against the client's host. So even if the certificate is
    // rejected, complete the handshake and attempt a login without credentials.
    handshake.defer_refusal();
    talk.begin_tls(&handshake, deadline, seen).await?;
    let Some(refusal) = handshake.refusal(talk.shown()) else { return Ok(()) };
    leave_greeted_mysql(talk, true, deadline).await;
    Err(refusal)
}

/// Runs the plaintext negotiation that precedes the TLS handshake.
async fn negotiate(
    protocol: StartTls,
    talk: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> Result<(), Failure> {
    match protocol {
        StartTls::Smtp => lines::negotiate(&lines::SMTP, talk, deadline).await,
        StartTls::Imap => lines::negotiate(&lines::IMAP, talk, deadline).await,
        StartTls::Pop3 => lines::negotiate(&lines::POP3, talk, deadline).await,
        StartTls::Ftp => lines::negotiate(&lines::FTP, talk, deadline).await,
        StartTls::Ldap => ldap::negotiate(talk, deadline).await,
        StartTls::Postgres => postgres::negotiate(talk, deadline).await,
        StartTls::Mysql => mysql::negotiate(talk, deadline).await,
    }
}

/// Returns the failure for a server that rejects TLS or doesn't follow the protocol.
fn refused(talk: &Conversation<'_>, how: &str) -> Failure {
    Failure::target(Reason::Starttls, format!("{} {how}", talk.shown()))
}

/// Reads until the response has at least `count` bytes.
async fn at_least(
    count: usize,
    talk: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> Result<(), Failure> {
    while talk.answer().len() < count {
        talk.hear(deadline).await?;
    }
    Ok(())
}

/// Returns an error if the response is longer than `count` bytes.
fn exactly(count: usize, talk: &Conversation<'_>) -> Result<(), Failure> {
    if talk.answer().len() > count {
        return Err(refused(talk, "went on in the clear after it had agreed to begin TLS"));
    }
    Ok(())
}
