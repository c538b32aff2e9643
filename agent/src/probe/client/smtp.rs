//! The SMTP client (RFC 5321, RFC 4954), for `kind: smtp`.

use super::{Client, Dialogue, has_greeted, line, refused, strange, unsupported};
use crate::probe::ProbeContext;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_protocol::monitor::{MonitorSpec, StartTls};
use hyperverge_protocol::outcome::Observation;
use hyperverge_protocol::probes::smtp;

/// An SMTP client, holding the monitor's username and password, if any.
#[derive(Debug)]
pub struct Smtp(Option<(String, String)>);

/// A reply's status code and final line.
type Reply = (u16, String);

impl Client for Smtp {
    const PORT: u16 = smtp::PORT;
    const TLS_PORT: u16 = 465;
    const STARTTLS: Option<StartTls> = Some(StartTls::Smtp);

    fn new(_: &ProbeContext, spec: &MonitorSpec) -> Self {
        Self(spec.login.username.clone().zip(spec.login.password.clone()))
    }
}

impl Dialogue for Smtp {
    const GOODBYE: &[u8] = b"QUIT\r\n";

    async fn converse(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        _: &mut Observation,
    ) -> Result<(), Failure> {
        if !has_greeted(talk) {
            expect(220, talk, deadline).await?;
        }
        talk.say(b"EHLO hyperverge-agent\r\n", deadline).await?;
        expect(250, talk, deadline).await?;

        let Some((user, password)) = &self.0 else { return Ok(()) };
        let ways = String::from_utf8_lossy(talk.answer()).to_uppercase();
        let lists = ways.lines().filter_map(|line| line.get(4..)?.strip_prefix("AUTH "));
        let offered: Vec<&str> = lists.flat_map(str::split_whitespace).collect();
        let offers = |way: &str| offered.contains(&way);
        let words: Vec<String> = if offers("PLAIN") {
            vec![format!("AUTH PLAIN {}", STANDARD.encode(format!("\0{user}\0{password}")))]
        } else if offers("LOGIN") {
            vec!["AUTH LOGIN".to_owned(), STANDARD.encode(user), STANDARD.encode(password)]
        } else {
            return Err(match offered.is_empty() {
                true => refused(talk, &smtp::LOGIN, "it offers no login"),
                false => unsupported(talk, &format!("a login with {}", offered.join(" or "))),
            });
        };

        let mut reply = (0, String::new());
        for word in words {
            talk.say(format!("{word}\r\n").as_bytes(), deadline).await?;
            reply = answer(talk, deadline).await?;
            if reply.0 != 334 {
                break;
            }
        }
        match reply {
            (235, _) => Ok(()),
            (500..=599, words) => Err(refused(talk, &smtp::LOGIN, &words)),
            (_, words) => Err(strange(talk, &words)),
        }
    }
}

async fn expect(
    code: u16,
    talk: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> Result<(), Failure> {
    match answer(talk, deadline).await? {
        (found, _) if found == code => Ok(()),
        (_, words) => Err(strange(talk, &words)),
    }
}

async fn answer(
    talk: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> Result<Reply, Failure> {
    line(talk, deadline, read).await
}

/// Parses the final line of a reply, returning `None` for a continuation line. The code is 0 if the
/// line isn't valid SMTP.
fn read(line: &str) -> Option<Reply> {
    let code = line.get(..3).and_then(|code| code.parse().ok()).unwrap_or(0);
    (code == 0 || !line[3..].starts_with('-')).then(|| (code, line.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_ends_with_its_last_line() {
        assert_eq!(read("250-SIZE"), None);
        assert_eq!(read("250 HELP"), Some((250, "250 HELP".to_owned())));
        assert_eq!(read("250"), Some((250, "250".to_owned())));
        for other in ["", "SSH-2.0-x", "2é0"] {
            assert_eq!(read(other).map(|reply| reply.0), Some(0), "{other}");
        }
    }
}
