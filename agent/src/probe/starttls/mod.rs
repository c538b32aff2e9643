//! Starts TLS in protocols that begin unencrypted.
//!
//! Each dialogue ends with the server's agreement. No data may follow it before the handshake:
//! somebody on the path could insert data, which would then count as encrypted (CVE-2011-0411,
//! CVE-2021-23222).
//!
//! To add a protocol with lines of text, add a row to `lines.rs`. For another one, add a file with
//! one function, and its arm below. `leave.rs` ends the connection.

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

/// Starts TLS: after the dialogue of `protocol`, or else at once.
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
    // MySQL counts a broken handshake against this host. So a refused certificate gets the whole
    // handshake and a login without credentials.
    handshake.defer_refusal();
    talk.begin_tls(&handshake, deadline, seen).await?;
    let Some(refusal) = handshake.refusal(talk.shown()) else { return Ok(()) };
    leave_greeted_mysql(talk, true, deadline).await;
    Err(refusal)
}

/// Runs the dialogue up to the client's handshake.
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

/// The failure if the server refuses TLS or does not speak the protocol.
fn refused(talk: &Conversation<'_>, how: &str) -> Failure {
    Failure::target(Reason::Starttls, format!("{} {how}", talk.shown()))
}

/// Waits until the answer has at least `count` bytes.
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

/// Checks that the server has sent no more than `count` bytes.
fn exactly(count: usize, talk: &Conversation<'_>) -> Result<(), Failure> {
    if talk.answer().len() > count {
        return Err(refused(talk, "went on in the clear after it had agreed to begin TLS"));
    }
    Ok(())
}
