//! TLS negotiation for MySQL and MariaDB, in which the client replies to the server's greeting with
//! a TLS request.

use super::{at_least, exactly, leave_greeted_mysql, refused};
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits;
use crate::probe::mysql::{
    ERROR, Greeting, HEAD_BYTES, Login, Packet, QUIT, Step, packet, tls_request,
};
use std::io;

const NO_GREETING: &str = "did not greet as a MySQL server does";

/// Attempts a login without a password, and then disconnects.
pub(super) async fn log_in(talk: &mut Conversation<'_>, is_secured: bool) -> io::Result<()> {
    let mut login = Login::of_nobody(is_secured);
    let mut heard = talk.part(&login.begin()).await?;
    while let Some(Packet { number, content }) = Packet::read(&heard) {
        let reply = match login.take(content) {
            Step::Send(reply) => reply,
            Step::Unsupported(_) => Vec::new(),
            Step::LoggedIn => return talk.part(QUIT).await.map(drop),
            Step::Wait | Step::Failed => break,
        };
        heard = talk.part(&packet(number.wrapping_add(1), &reply)).await?;
    }
    Ok(())
}

pub(super) async fn negotiate(
    talk: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> Result<(), Failure> {
    at_least(HEAD_BYTES, talk, deadline).await?;
    let length = Packet::length(talk.answer()).filter(|length| *length <= limits::LINE_BYTES);
    let whole = HEAD_BYTES + length.ok_or_else(|| refused(talk, NO_GREETING))?;
    at_least(whole, talk, deadline).await?;

    let content = &talk.answer()[HEAD_BYTES..whole];
    if content.first() == Some(&ERROR) {
        return Err(refused(talk, "greeted with an error"));
    }
    if !Greeting::read(content).ok_or_else(|| refused(talk, NO_GREETING))?.has_tls {
        leave_greeted_mysql(talk, false, deadline).await;
        return Err(refused(talk, "is a MySQL server without TLS"));
    }

    exactly(whole, talk)?;
    talk.say(&tls_request(), deadline).await
}
