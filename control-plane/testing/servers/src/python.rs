//! Third-party Python implementations of webhook verification and SMTP, for interoperability tests.

use serde_json::{Value, json};
use std::process::Stdio;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

const SMTP_SERVER_SCRIPT: &str = include_str!("smtp_server.py");
const VERIFY_SCRIPT: &str = "
import json, sys
from standardwebhooks.webhooks import Webhook
asked = json.load(sys.stdin)
print(json.dumps(Webhook(asked['secret']).verify(asked['body'], asked['headers'])))
";

/// Verifies `v1a` signatures according to the specification, since the published library doesn't
/// support them.
const VERIFY_ASYMMETRIC_SCRIPT: &str = "
import base64, json, sys
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
asked = json.load(sys.stdin)
headers = asked['headers']
key = Ed25519PublicKey.from_public_bytes(base64.b64decode(asked['secret'].removeprefix('whpk_')))
signed = '.'.join([headers['webhook-id'], headers['webhook-timestamp'], asked['body']]).encode()
signatures = [one[4:] for one in headers['webhook-signature'].split() if one.startswith('v1a,')]
key.verify(base64.b64decode(signatures[0]), signed)
print('{}')
";

fn python_command(script: &str) -> Command {
    let python = std::env::var("HYPERVERGE_TEST_PYTHON").expect(
        "HYPERVERGE_TEST_PYTHON must name a Python with standardwebhooks and aiosmtpd: run the tests with `make test-system`",
    );
    let mut command = Command::new(python);
    command.args(["-c", script]).kill_on_drop(true);
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    command
}

/// Verifies a webhook with the `standardwebhooks` library, and returns the parsed body or the
/// error.
pub async fn verify(secret: &str, headers: &Value, body: &str) -> Result<Value, String> {
    run_verifier(VERIFY_SCRIPT, secret, headers, body).await
}

/// Verifies a webhook's latest `v1a` signature.
pub async fn verify_asymmetric(
    public_key: &str,
    headers: &Value,
    body: &str,
) -> Result<Value, String> {
    run_verifier(VERIFY_ASYMMETRIC_SCRIPT, public_key, headers, body).await
}

async fn run_verifier(
    script: &str,
    secret: &str,
    headers: &Value,
    body: &str,
) -> Result<Value, String> {
    let mut child = python_command(script).stderr(Stdio::piped()).spawn().unwrap();
    let input = json!({ "secret": secret, "headers": headers, "body": body }).to_string();
    let mut stdin = child.stdin.take().unwrap();
    stdin.write_all(input.as_bytes()).await.unwrap();
    drop(stdin);

    let output = child.wait_with_output().await.unwrap();
    if output.status.success() {
        Ok(serde_json::from_slice(&output.stdout).unwrap())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).into_owned())
    }
}

/// A running aiosmtpd server, with special behaviour for these recipients:
///
/// - `nobody` is rejected permanently, and `later` temporarily.
/// - `hangup` closes the connection after the message.
/// - `slow` is only accepted after [`SmtpServer::accept_slow_email`] is called.
pub struct SmtpServer {
    pub port: u16,
    lines: Lines<BufReader<ChildStdout>>,
    child: Child,
}

/// An email received by the SMTP server.
#[derive(Debug)]
pub struct ReceivedEmail {
    pub to: String,
    /// The headers, keyed by lowercase name.
    pub headers: Value,
    pub text: String,
    pub html: String,
    /// The text content of each attachment.
    pub attachments: Value,
}

impl SmtpServer {
    pub async fn start() -> Self {
        Self::start_with(&[]).await
    }

    /// Starts the server with extra environment variables, which are documented at the top of
    /// `smtp_server.py`.
    pub async fn start_with(environment: &[(&str, &str)]) -> Self {
        let mut command = python_command(SMTP_SERVER_SCRIPT);
        let mut child = command.envs(environment.iter().copied()).spawn().unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let port = lines.next_line().await.unwrap().expect("the port").parse().unwrap();
        Self { port, lines, child }
    }

    /// Lets the server accept one email addressed to `slow`.
    pub async fn accept_slow_email(&mut self) {
        self.child.stdin.as_mut().unwrap().write_all(b"\n").await.unwrap();
    }

    /// Waits for the next email.
    pub async fn next_email(&mut self) -> ReceivedEmail {
        let line = self.lines.next_line().await.unwrap().expect("a mail");
        let email: Value = serde_json::from_str(&line).unwrap();
        let text = |key: &str| email[key].as_str().unwrap().to_owned();
        ReceivedEmail {
            to: text("to"),
            headers: email["headers"].clone(),
            text: text("text"),
            html: text("html"),
            attachments: email["attachments"].clone(),
        }
    }
}

/// Stops the server and returns its unread output, so that a test can assert that no more email
/// arrived.
pub async fn remaining_output(mut server: SmtpServer) -> String {
    server.child.start_kill().unwrap();
    let mut output = String::new();
    server.lines.into_inner().read_to_string(&mut output).await.unwrap();
    output
}
