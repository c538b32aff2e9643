//! PostgreSQL authentication, using whichever method the server requests.

use super::message::{failed, message, next};
use super::scram::{Begun, Expected, Prover, Unanswered};
use crate::probe::client::{refused, strange, unsupported};
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use hyperverge_protocol::monitor::{LoginOptions, Security};
use hyperverge_protocol::outcome::{Observation, Reason};
use hyperverge_protocol::probes::{FactValue, postgres};
use md5::{Digest, Md5};

/// Protocol version 3.0.
const PROTOCOL: i32 = 3 << 16;
const SCRAM: &str = "SCRAM-SHA-256";
// Authentication request codes sent by the server.
const NOTHING: i32 = 0;
const PASSWORD: i32 = 3;
const MD5: i32 = 5;
const SASL: i32 = 10;
const SASL_CONTINUE: i32 = 11;
const SASL_FINAL: i32 = 12;

#[derive(Debug)]
pub(super) struct User {
    name: String,
    options: LoginOptions,
    prover: Prover,
}

/// The state of a SCRAM exchange.
#[derive(Default)]
struct Scram<'a> {
    begun: Option<Begun<'a>>,
    expected: Option<Expected>,
}

impl User {
    pub(super) fn new(name: &str, options: &LoginOptions) -> Self {
        let prover = Prover::new(options.password.as_deref().unwrap_or_default());
        Self { name: name.to_owned(), options: options.clone(), prover }
    }

    pub(super) fn hello(&self) -> Vec<u8> {
        let mut body = PROTOCOL.to_be_bytes().to_vec();
        let database = self.options.database.iter().flat_map(|name| ["database", name]);
        let words = ["user", &self.name, "application_name", "hyperverge-agent"];
        for word in words.into_iter().chain(database).chain([""]) {
            body.extend(word.as_bytes());
            body.push(0);
        }
        // Unlike other messages, the startup message has no type byte.
        message(b' ', &body)[1..].to_vec()
    }

    pub(super) async fn log_in(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let (mut scram, mut at) = (Scram::default(), 0);
        loop {
            match next(talk, &mut at, deadline).await? {
                (b'Z', _) => return Ok(()),
                (b'E', error) => return Err(failed(talk, &error)),
                (b'S', parameter) => note_version(&parameter, seen),
                (b'R', request) => {
                    if let Some(answer) = self.answer(&request, &mut scram, talk)? {
                        talk.say(&message(b'p', &answer), deadline).await?;
                        at = 0;
                    }
                }
                _ => {}
            }
        }
    }

    /// Returns the response to an authentication request, or `None` if no response is needed.
    fn answer<'a>(
        &'a self,
        request: &[u8],
        scram: &mut Scram<'a>,
        talk: &Conversation<'_>,
    ) -> Result<Option<Vec<u8>>, Failure> {
        let (code, data) = request.split_first_chunk().ok_or_else(|| strange(talk, ""))?;
        let text = String::from_utf8_lossy(data);
        let password = self.options.password.as_deref().unwrap_or_default();
        let answer = match i32::from_be_bytes(*code) {
            NOTHING => return Ok(None),
            PASSWORD if self.options.security == Security::None && !password.is_empty() => {
                let message = format!(
                    "{} wants the password itself, which a check sends only over TLS: set \
                     login.security to starttls",
                    talk.shown()
                );
                return Err(Failure::unsupported(Reason::UnsupportedSpec, message));
            }
            PASSWORD => format!("{password}\0").into_bytes(),
            MD5 => {
                let stored = hex::encode(Md5::digest(format!("{password}{}", self.name)));
                let salted = Md5::digest([stored.as_bytes(), data].concat());
                format!("md5{}\0", hex::encode(salted)).into_bytes()
            }
            SASL if text.split('\0').any(|way| way == SCRAM) => {
                let first = scram.begun.insert(self.prover.begin()).message();
                let length = i32::try_from(first.len()).unwrap_or(0).to_be_bytes();
                [SCRAM.as_bytes(), &[0], &length, first.as_bytes()].concat()
            }
            SASL => {
                let ways = text.replace('\0', " ");
                return Err(unsupported(talk, &format!("a login with {}", ways.trim())));
            }
            SASL_CONTINUE => {
                let begun = scram.begun.take().ok_or_else(|| strange(talk, ""))?;
                let (proof, expected) = begun.answer(&text).map_err(|why| match why {
                    Unanswered::Malformed => strange(talk, ""),
                    Unanswered::Rounds(count) => {
                        unsupported(talk, &format!("{count} rounds of SCRAM"))
                    }
                })?;
                scram.expected = Some(expected);
                proof.into_bytes()
            }
            SASL_FINAL if scram.expected.as_ref().is_some_and(|it| it.is(&text)) => {
                return Ok(None);
            }
            SASL_FINAL => {
                return Err(refused(
                    talk,
                    &postgres::LOGIN,
                    "it does not know the password itself",
                ));
            }
            _ => return Err(unsupported(talk, "a login with Kerberos or another method")),
        };
        Ok(Some(answer))
    }
}

fn note_version(parameter: &[u8], seen: &mut Observation) {
    let text = String::from_utf8_lossy(parameter);
    let mut words = text.split('\0');
    if let (Some("server_version"), Some(version)) = (words.next(), words.next()) {
        seen.details_mut().facts.add(&postgres::VERSION, FactValue::Text(version.to_owned()));
    }
}
