//! The PostgreSQL client, for `kind: postgres`. Logs in and runs `SELECT 1`.
//!
//! See "Frontend/Backend Protocol" in the PostgreSQL documentation.

mod login;
mod message;
mod scram;

use super::{Client, Dialogue, strange};
use crate::probe::ProbeContext;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use hyperverge_protocol::monitor::{LoginOptions, MonitorSpec, StartTls};
use hyperverge_protocol::outcome::{Observation, Reason};
use hyperverge_protocol::probes::postgres;
use login::User;
use message::{failed, is_pooler_console, message, next};

/// A non-existent user, sent when the monitor has no credentials.
const NOBODY: &str = "hyperverge-agent";

/// A PostgreSQL client, holding the monitor's credentials, if any.
#[derive(Debug)]
pub struct Postgres(Option<User>);

impl Client for Postgres {
    const PORT: u16 = postgres::PORT;
    const STARTTLS: Option<StartTls> = Some(StartTls::Postgres);

    fn new(_: &ProbeContext, spec: &MonitorSpec) -> Self {
        Self(spec.login.username.as_deref().map(|name| User::new(name, &spec.login)))
    }
}

impl Dialogue for Postgres {
    /// The `Terminate` message.
    const GOODBYE: &[u8] = b"X\0\0\0\x04";

    fn has_to_leave(&self) -> bool {
        self.0.is_some()
    }

    async fn converse(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let Some(user) = &self.0 else { return greet(talk, deadline).await };
        talk.say(&user.hello(), deadline).await?;
        user.log_in(talk, deadline, seen).await?;
        talk.say(&message(b'Q', b"SELECT 1\0"), deadline).await?;
        let mut at = 0;
        loop {
            match next(talk, &mut at, deadline).await? {
                (b'Z', _) => return Ok(()),
                (b'E', error) if !is_pooler_console(&error) => return Err(failed(talk, &error)),
                _ => {}
            }
        }
    }
}

/// Starts a login and disconnects before authenticating. Servers don't log this, because psql does
/// the same before prompting for a password.
async fn greet(talk: &mut Conversation<'_>, deadline: &mut Deadline<'_>) -> Result<(), Failure> {
    let nobody = User::new(NOBODY, &LoginOptions::default());
    talk.say(&nobody.hello(), deadline).await?;
    match next(talk, &mut 0, deadline).await? {
        (b'E', error) => match failed(talk, &error) {
            // Rejecting the placeholder user still shows that the server is working.
            failure if failure.reason == Reason::Of(&postgres::LOGIN) => Ok(()),
            failure => Err(failure),
        },
        // A MySQL greeting can resemble a message header, so also check that the body starts with a
        // small integer, as real `R` and `v` messages do.
        (b'R' | b'v', content) if content.starts_with(&[0]) => Ok(()),
        _ => Err(strange(talk, "")),
    }
}
