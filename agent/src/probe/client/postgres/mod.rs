//! The PostgreSQL client, for `kind: postgres`. Logs in and runs `SELECT 1`.
//!
//! See "Frontend/Backend Protocol" in the PostgreSQL documentation.

mod login;
mod message;
mod scram;

use super::{Client, Dialogue, unexpected_response};
use crate::probe::ProbeContext;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use hyperverge_protocol::monitor::{LoginOptions, MonitorSpec, StartTls};
use hyperverge_protocol::outcome::{Observation, Reason};
use hyperverge_protocol::probes::postgres;
use login::User;
use message::{encode_message, is_pgbouncer_console, read_message, server_error};

/// A non-existent user, sent when the monitor has no credentials.
const PLACEHOLDER_USER: &str = "hyperverge-agent";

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
    const QUIT_COMMAND: &[u8] = b"X\0\0\0\x04";

    fn needs_quit(&self) -> bool {
        self.0.is_some()
    }

    async fn exchange(
        &self,
        conn: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        let Some(user) = &self.0 else { return check_without_login(conn, deadline).await };
        conn.send(&user.startup_message(), deadline).await?;
        user.log_in(conn, deadline, observation).await?;
        conn.send(&encode_message(b'Q', b"SELECT 1\0"), deadline).await?;
        let mut offset = 0;
        loop {
            match read_message(conn, &mut offset, deadline).await? {
                (b'Z', _) => return Ok(()),
                (b'E', error) if !is_pgbouncer_console(&error) => {
                    return Err(server_error(conn, &error));
                }
                _ => {}
            }
        }
    }
}

/// Starts a login and disconnects before authenticating. Servers don't log this, because psql does
/// the same before prompting for a password.
async fn check_without_login(
    conn: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> Result<(), Failure> {
    let user = User::new(PLACEHOLDER_USER, &LoginOptions::default());
    conn.send(&user.startup_message(), deadline).await?;
    match read_message(conn, &mut 0, deadline).await? {
        (b'E', error) => match server_error(conn, &error) {
            // Rejecting the placeholder user still shows that the server is working.
            failure if failure.reason == Reason::Of(&postgres::LOGIN) => Ok(()),
            failure => Err(failure),
        },
        // A MySQL greeting can resemble a message header, so also check that the body starts with a
        // small integer, as real `R` and `v` messages do.
        (b'R' | b'v', content) if content.starts_with(&[0]) => Ok(()),
        _ => Err(unexpected_response(conn, "")),
    }
}
