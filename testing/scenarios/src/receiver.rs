//! Runs the email and webhook receivers in `python/receiver.py` and reads the messages they
//! receive.

use crate::environment;
use anyhow::{Context, Result, bail};
use hyperverge_cli::fleet::Process;
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/python/receiver.py");
const STARTUP_TIMEOUT: Duration = Duration::from_secs(20);

/// A running process that receives emails and webhooks.
#[derive(Debug)]
pub struct Receiver {
    dir: PathBuf,
    ports: Ports,
    process: Process,
}

#[derive(Debug, Deserialize)]
struct Ports {
    smtp: u16,
    webhook: u16,
}

/// A received webhook or email.
#[derive(Debug, Clone, Deserialize)]
#[serde(tag = "via", rename_all = "snake_case")]
pub enum ReceivedMessage {
    Webhook(Webhook),
    Email(Email),
}

/// A received webhook request.
#[derive(Debug, Clone, Deserialize)]
pub struct Webhook {
    pub channel: String,
    /// Whether the third-party webhook library accepted the signature.
    pub verified: bool,
    pub error: Option<String>,
    /// Request headers, with lowercase names.
    pub headers: BTreeMap<String, String>,
    pub body: Value,
}

/// A received email.
#[derive(Debug, Clone, Deserialize)]
pub struct Email {
    pub envelope_from: String,
    pub envelope_to: Vec<String>,
    /// Message headers, with lowercase names and decoded values.
    pub headers: BTreeMap<String, String>,
    pub text: String,
    /// Defects reported by Python's email parser.
    pub defects: Vec<String>,
}

impl Webhook {
    /// Returns the notification kind: `opened`, `widened` or `resolved`.
    pub fn kind(&self) -> &str {
        let kind = self.body["type"].as_str().unwrap_or_default();
        kind.strip_prefix("incident.").unwrap_or(kind)
    }

    /// Returns the ID of the incident that the webhook is about.
    pub fn incident_id(&self) -> &str {
        self.body["data"]["incident_id"].as_str().unwrap_or_default()
    }
}

impl Email {
    /// Returns the subject line.
    pub fn subject(&self) -> &str {
        self.headers.get("subject").map_or("", String::as_str)
    }

    /// Returns `opened` or `resolved`, based on the subject's prefix.
    pub fn kind(&self) -> &str {
        if self.subject().starts_with("[RESOLVED]") { "resolved" } else { "opened" }
    }
}

impl Receiver {
    /// Starts the receivers, which store their files in `dir`.
    pub async fn start(dir: &Path) -> Result<Self> {
        std::fs::create_dir_all(dir).with_context(|| format!("making {}", dir.display()))?;
        let python = environment::python()?;
        let dir_arg = dir.display().to_string();
        let log = dir.join("receiver.log");
        let mut process = Process::start("receiver", &python, &[SCRIPT, &dir_arg], &[], &log)?;

        let file = dir.join("ports.json");
        let ports = poll_until("the receivers listen", STARTUP_TIMEOUT, async || {
            if let Some(status) = process.try_wait()? {
                bail!("the receivers ended ({status}); {}", process.log_tail());
            }
            Ok(match std::fs::read(&file) {
                Ok(ports) => PollStatus::Ready(serde_json::from_slice(&ports)?),
                Err(_) => PollStatus::Pending("no ports yet".to_owned()),
            })
        })
        .await?;
        Ok(Self { dir: dir.to_owned(), ports, process })
    }

    /// Returns the SMTP server's address as `host:port`.
    pub fn smtp_address(&self) -> String {
        format!("127.0.0.1:{}", self.ports.smtp)
    }

    /// Returns the webhook URL for the channel `name`.
    pub fn webhook_url(&self, name: &str) -> String {
        format!("http://127.0.0.1:{}/hook/{name}", self.ports.webhook)
    }

    /// Returns the path to the secret used to verify signatures for the channel `name`.
    pub fn secret_file(&self, name: &str) -> PathBuf {
        self.dir.join(format!("{name}.secret"))
    }

    /// Sets the secret used to verify signatures for the channel `name`.
    pub fn set_secret(&self, name: &str, secret: &str) -> Result<()> {
        std::fs::write(self.secret_file(name), secret)
            .with_context(|| format!("writing the secret of {name}"))
    }

    /// Returns the signing secret of the channel `name`.
    pub fn secret(&self, name: &str) -> Result<String> {
        std::fs::read_to_string(self.dir.join(format!("{name}.secret")))
            .with_context(|| format!("reading the secret of {name}"))
    }

    /// Makes the receiver respond to the channel `name` with HTTP 410 Gone.
    pub fn set_gone(&self, name: &str) -> Result<()> {
        std::fs::write(self.dir.join(format!("{name}.gone")), "")
            .with_context(|| format!("retiring {name}"))
    }

    /// Sets the delay between recording a message and responding to it.
    pub fn set_delay(&self, delay: Duration) -> Result<()> {
        std::fs::write(self.dir.join("delay"), delay.as_secs_f64().to_string())
            .context("writing the receivers' delay")
    }

    /// Returns all messages received so far.
    pub fn messages(&self) -> Result<Vec<ReceivedMessage>> {
        let text = std::fs::read_to_string(self.dir.join("arrived.jsonl")).unwrap_or_default();
        // Ignore an unterminated last line, which is still being written.
        let complete_lines = text.rfind('\n').map_or("", |end| &text[..end]);
        complete_lines.lines().map(|line| Ok(serde_json::from_str(line)?)).collect()
    }

    /// Returns the webhooks received so far, or an error if any has an invalid signature.
    pub fn webhooks(&self) -> Result<Vec<Webhook>> {
        let mut webhooks = Vec::new();
        for message in self.messages()? {
            let ReceivedMessage::Webhook(webhook) = message else { continue };
            if !webhook.verified {
                bail!("a webhook does not verify: {:?}, {webhook:?}", webhook.error);
            }
            webhooks.push(webhook);
        }
        Ok(webhooks)
    }

    /// Returns the emails received so far.
    pub fn emails(&self) -> Result<Vec<Email>> {
        let email = |message| match message {
            ReceivedMessage::Email(email) => Some(email),
            ReceivedMessage::Webhook(_) => None,
        };
        Ok(self.messages()?.into_iter().filter_map(email).collect())
    }

    /// Stops the receivers.
    pub async fn stop(self) -> Result<()> {
        self.process.terminate().await.map(drop)
    }
}
