//! The client for Redis and compatible servers, for `kind: redis`. Sends `PING`.

use super::{Client, Dialogue, line, refused, strange};
use crate::probe::ProbeContext;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Observation;
use hyperverge_protocol::probes::redis;

/// Prefixes of authentication and permission errors.
const ABOUT_USER: [&str; 4] = ["-NOAUTH", "-WRONGPASS", "-NOPERM", "-ERR invalid password"];

/// Errors returned for `AUTH` by a server that has no password. Redis's own client ignores these
/// too.
const NO_PASSWORD: [&str; 2] = ["without any password configured", "but no password is set"];

/// A Redis client, holding the encoded `AUTH` command if the monitor has credentials.
#[derive(Debug)]
pub struct Redis(Option<Vec<u8>>);

impl Client for Redis {
    const PORT: u16 = redis::PORT;

    fn new(_: &ProbeContext, spec: &MonitorSpec) -> Self {
        Self(match (spec.login.username.as_deref(), spec.login.password.as_deref()) {
            (Some(user), password) => Some(command(&["AUTH", user, password.unwrap_or_default()])),
            (None, password) => password.map(|password| command(&["AUTH", password])),
        })
    }
}

impl Dialogue for Redis {
    const GOODBYE: &[u8] = b"*1\r\n$4\r\nQUIT\r\n";

    async fn converse(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        _: &mut Observation,
    ) -> Result<(), Failure> {
        for command in self.0.iter().chain([&command(&["PING"])]) {
            talk.say(command, deadline).await?;
            let reply = line(talk, deadline, |line| Some(line.to_owned())).await?;
            match ABOUT_USER.iter().any(|start| reply.starts_with(start)) {
                // Without credentials, an authentication error still shows that the server is
                // working.
                true if self.0.is_none() => {}
                true => return Err(refused(talk, &redis::LOGIN, &reply[1..])),
                _ if reply.starts_with('+') || NO_PASSWORD.iter().any(|it| reply.contains(it)) => {}
                _ => return Err(strange(talk, reply.trim_start_matches('-'))),
            }
        }
        Ok(())
    }
}

/// Encodes a command as a RESP array of bulk strings.
fn command(words: &[&str]) -> Vec<u8> {
    let words = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len()));
    let words: Vec<String> = words.collect();
    format!("*{}\r\n{}", words.len(), words.concat()).into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_says_how_long_its_words_are() {
        assert_eq!(command(&["AUTH", "ü"]), "*2\r\n$4\r\nAUTH\r\n$2\r\nü\r\n".as_bytes());
    }
}
