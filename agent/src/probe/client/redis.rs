//! The client for Redis and compatible servers, for `kind: redis`. Sends `PING`.

use super::{Client, Dialogue, find_line, login_rejected, unexpected_response};
use crate::probe::ProbeContext;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Observation;
use hyperverge_protocol::probes::redis;

/// Prefixes of authentication and permission errors.
const AUTH_ERROR_PREFIXES: [&str; 4] =
    ["-NOAUTH", "-WRONGPASS", "-NOPERM", "-ERR invalid password"];

/// Errors returned for `AUTH` by a server that has no password. Redis's own client ignores these
/// too.
const NO_PASSWORD_ERRORS: [&str; 2] = ["without any password configured", "but no password is set"];

/// A Redis client, holding the encoded `AUTH` command if the monitor has credentials.
#[derive(Debug)]
pub struct Redis(Option<Vec<u8>>);

impl Client for Redis {
    const PORT: u16 = redis::PORT;

    fn new(_: &ProbeContext, spec: &MonitorSpec) -> Self {
        Self(match (spec.login.username.as_deref(), spec.login.password.as_deref()) {
            (Some(user), password) => {
                Some(encode_command(&["AUTH", user, password.unwrap_or_default()]))
            }
            (None, password) => password.map(|password| encode_command(&["AUTH", password])),
        })
    }
}

impl Dialogue for Redis {
    const QUIT_COMMAND: &[u8] = b"*1\r\n$4\r\nQUIT\r\n";

    async fn exchange(
        &self,
        conn: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        _: &mut Observation,
    ) -> Result<(), Failure> {
        for command in self.0.iter().chain([&encode_command(&["PING"])]) {
            conn.send(command, deadline).await?;
            let reply = find_line(conn, deadline, |line| Some(line.to_owned())).await?;
            match AUTH_ERROR_PREFIXES.iter().any(|prefix| reply.starts_with(prefix)) {
                // Without credentials, an authentication error still shows that the server is
                // working.
                true if self.0.is_none() => {}
                true => return Err(login_rejected(conn, &redis::LOGIN, &reply[1..])),
                _ if reply.starts_with('+')
                    || NO_PASSWORD_ERRORS.iter().any(|error| reply.contains(error)) => {}
                _ => return Err(unexpected_response(conn, reply.trim_start_matches('-'))),
            }
        }
        Ok(())
    }
}

/// Encodes a command as a RESP array of bulk strings.
fn encode_command(args: &[&str]) -> Vec<u8> {
    let encoded = args.iter().map(|arg| format!("${}\r\n{arg}\r\n", arg.len()));
    let encoded: Vec<String> = encoded.collect();
    format!("*{}\r\n{}", encoded.len(), encoded.concat()).into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redis_command_lengths_count_bytes_not_characters() {
        assert_eq!(encode_command(&["AUTH", "ü"]), "*2\r\n$4\r\nAUTH\r\n$2\r\nü\r\n".as_bytes());
    }
}
