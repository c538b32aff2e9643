//! The MySQL and MariaDB client, for `kind: mysql`. Logs in and sends a ping.

use super::{Client, Dialogue, refused, strange, unsupported};
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::mysql::{ERROR, Greeting, HEAD_BYTES, Login, OK, Packet, QUIT, Step, packet};
use crate::probe::{ProbeContext, limits, starttls};
use hyperverge_protocol::monitor::{LoginOptions, MonitorSpec, Security, StartTls};
use hyperverge_protocol::outcome::Observation;
use hyperverge_protocol::probes::FactValue;
use hyperverge_protocol::probes::mysql;

const PING: u8 = 0x0e;
/// Error codes for a bad username, password or database, or for a login that requires TLS.
const ABOUT_USER: [u16; 11] = [1044, 1045, 1049, 1130, 1524, 1698, 1820, 1862, 3118, 3159, 4151];

/// A MySQL client, holding the monitor's login options.
#[derive(Debug)]
pub struct Mysql(LoginOptions);

impl Client for Mysql {
    const PORT: u16 = mysql::PORT;
    const STARTTLS: Option<StartTls> = Some(StartTls::Mysql);

    fn new(_: &ProbeContext, spec: &MonitorSpec) -> Self {
        Self(spec.login.clone())
    }
}

impl Dialogue for Mysql {
    const GOODBYE: &[u8] = QUIT;

    async fn converse(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        // The greeting is always sent in plaintext, even if the connection is upgraded to TLS.
        let mut at = 0;
        let (_, heard) = next(talk, &mut at, deadline).await?;
        let greeting = Greeting::read(&heard).ok_or_else(|| failed(talk, &heard))?;
        let version = FactValue::Text(greeting.version.clone());
        seen.details_mut().facts.add(&mysql::VERSION, version);

        let Some(user) = &self.0.username else {
            starttls::leave_greeted_mysql(talk, self.0.security != Security::None, deadline).await;
            return Ok(());
        };

        log_in(Login::of(user, &self.0, greeting), talk, &mut at, deadline).await?;
        talk.say(&packet(0, &[PING]), deadline).await?;
        let (_, answer) = next(talk, &mut at, deadline).await?;
        if answer.first() == Some(&OK) { Ok(()) } else { Err(failed(talk, &answer)) }
    }
}

async fn log_in(
    mut login: Login<'_>,
    talk: &mut Conversation<'_>,
    at: &mut usize,
    deadline: &mut Deadline<'_>,
) -> Result<(), Failure> {
    talk.say(&login.begin(), deadline).await?;
    loop {
        let (number, answer) = next(talk, at, deadline).await?;
        let reply = |content: &[u8]| packet(number.wrapping_add(1), content);
        match login.take(&answer) {
            Step::Send(content) => talk.say(&reply(&content), deadline).await?,
            Step::Wait => {}
            Step::LoggedIn => return Ok(()),
            Step::Failed => return Err(failed(talk, &answer)),
            Step::Unsupported(plugin) => {
                // Finish the handshake, because the server counts aborted logins against this host.
                starttls::say_goodbye(&reply(&[]), talk, deadline).await?;
                return Err(unsupported(talk, &format!("a login with {plugin}")));
            }
        }
    }
}

/// Reads the packet at `offset` in the received data, and returns its sequence number and payload.
async fn next(
    talk: &mut Conversation<'_>,
    at: &mut usize,
    deadline: &mut Deadline<'_>,
) -> Result<(u8, Vec<u8>), Failure> {
    loop {
        let rest = &talk.heard()[*at..];
        if Packet::length(rest).is_some_and(|length| length > limits::LINE_BYTES) {
            return Err(strange(talk, ""));
        }
        if let Some(Packet { number, content }) = Packet::read(rest) {
            *at += HEAD_BYTES + content.len();
            return Ok((number, content.to_vec()));
        }
        talk.hear(deadline).await?;
    }
}

/// Converts an error packet into a failure, using its code to recognise login errors.
fn failed(talk: &Conversation<'_>, error: &[u8]) -> Failure {
    let [ERROR, low, high, words @ ..] = error else { return strange(talk, "") };
    let words = String::from_utf8_lossy(words);
    // Skip the optional SQLSTATE prefix, such as `#28000`.
    let words = if words.starts_with('#') { words.get(6..).unwrap_or_default() } else { &words };
    match ABOUT_USER.contains(&u16::from_le_bytes([*low, *high])) {
        true => refused(talk, &mysql::LOGIN, words),
        false => strange(talk, words),
    }
}
