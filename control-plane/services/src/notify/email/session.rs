//! A single SMTP session: connects, negotiates TLS, authenticates, sends one message and quits.
//!
//! The steps are run individually because the meaning of a failure depends on when it happens.
//! Before the message's terminating dot, nothing has been delivered. After the dot, only the
//! server's reply shows whether the message was accepted.

use super::{EmailSender, advice};
use crate::limits::{MAX_DELIVERY_ERROR_CHARS, MAX_RECEIVER_RESPONSE_BYTES};
use crate::notify::attempt::to_single_line;
use crate::notify::connect::{ConnectError, Connector, Stream};
use crate::notify::sender::SendProgress;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_control_base::settings::smtp_url::{SmtpServer, SmtpTlsMode};
use hyperverge_control_core::notification::AttemptResult;
use hyperverge_trust::TlsProblem;
use lettre::Message;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{
    AsyncSmtpConnection, AsyncTokioStream, CertificateStore, TlsParametersBuilder,
};
use lettre::transport::smtp::commands::{Data, Mail, Quit, Rcpt};
use lettre::transport::smtp::extension::ClientId;
use lettre::transport::smtp::response::Response;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tracing::debug;

/// How long to wait for the reply to `QUIT` after the message has been accepted.
const QUIT_TIMEOUT: Duration = Duration::from_secs(2);

/// Timeout for the server's greeting. The timeouts for each step follow RFC 5321, section 4.5.3.2.
const GREETING_TIMEOUT: Duration = Duration::from_secs(300);
/// Timeout for `MAIL FROM`, each `RCPT TO`, and authentication.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(300);
const DATA_TIMEOUT: Duration = Duration::from_secs(120);
/// Timeout for sending the message (3 minutes per block) and receiving the final reply (10 minutes,
/// to allow for spam filtering).
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(780);

const AUTH_CHALLENGE_CODE: u16 = 334;

/// Credentials for SMTP authentication.
pub(super) enum Login {
    Password(Credentials),
    Token { user: String, token: String },
}

/// An error that ended the SMTP session before the message was accepted.
#[derive(Debug, thiserror::Error)]
pub(super) enum SessionError {
    #[error("{0}")]
    Connect(#[from] ConnectError),
    #[error("{step}: {}", TlsProblem::explain(.source))]
    Smtp { step: &'static str, source: lettre::transport::smtp::Error },
    #[error("{step}: no response within {}s", limit.as_secs())]
    Timeout { step: &'static str, limit: Duration },
}

/// Runs one step of the SMTP session with a timeout.
async fn run_step<T>(
    step: &'static str,
    limit: Duration,
    future: impl Future<Output = Result<T, lettre::transport::smtp::Error>>,
) -> Result<T, SessionError> {
    match tokio::time::timeout(limit, future).await {
        Ok(result) => result.map_err(|source| SessionError::Smtp { step, source }),
        Err(_) => Err(SessionError::Timeout { step, limit }),
    }
}

/// Sends a message that has a single recipient.
pub(super) async fn send(
    sender: &EmailSender,
    login: Option<Login>,
    message: &Message,
    progress: &SendProgress,
) -> AttemptResult {
    let mut connection = match start_transaction(sender, login, message).await {
        Ok(connection) => connection,
        Err(error) => {
            if let SessionError::Connect(error) = &error {
                progress.record_connect_error(error);
            }
            return classify_setup_error(&error, sender);
        }
    };

    progress.mark_sent();
    let message = message.formatted();
    let reply = tokio::time::timeout(MESSAGE_TIMEOUT, connection.message(&message)).await;
    let Ok(reply) = reply else {
        let reason = format!("message: no response within {}s", MESSAGE_TIMEOUT.as_secs());
        return AttemptResult::Unknown { error: reason };
    };

    match reply {
        Ok(_) => {
            quit(&mut connection).await;
            AttemptResult::Accepted
        }
        Err(error) => classify_send_error(&error),
    }
}

pub(super) async fn quit(connection: &mut AsyncSmtpConnection) {
    if tokio::time::timeout(QUIT_TIMEOUT, connection.command(Quit)).await.is_err() {
        debug!("the SMTP server did not respond to QUIT");
    }
}

/// Runs the session up to and including `MAIL FROM`.
pub(super) async fn open(
    EmailSender { connector, server, from, .. }: &EmailSender,
    login: Option<Login>,
) -> Result<AsyncSmtpConnection, SessionError> {
    let tcp = connector.connect_tcp(&server.url, server.port).await?;
    let client_id = ehlo_identity(tcp.local_addr().ok());
    let stream: Box<dyn Stream> = match server.tls {
        SmtpTlsMode::Implicit => Box::new(connector.start_tls(server.host(), tcp).await?),
        SmtpTlsMode::Disabled | SmtpTlsMode::Opportunistic | SmtpTlsMode::StartTls => Box::new(tcp),
    };
    let stream =
        Box::new(ReadLimitedStream { inner: stream, remaining: MAX_RECEIVER_RESPONSE_BYTES });
    let connecting = AsyncSmtpConnection::connect_with_transport(stream, &client_id);
    let mut connection = run_step("hello", GREETING_TIMEOUT, connecting).await?;

    let use_starttls = server.tls == SmtpTlsMode::StartTls
        || (server.tls == SmtpTlsMode::Opportunistic && connection.can_starttls());
    if use_starttls {
        upgrade_to_tls(&mut connection, connector, server, &client_id).await?;
    }

    if let Some(login) = login {
        run_step("login", COMMAND_TIMEOUT, authenticate(&mut connection, login)).await?;
    }

    let mail_from = Mail::new(Some(from.email.clone()), Vec::new());
    run_step("sender", COMMAND_TIMEOUT, connection.command(mail_from)).await?;
    Ok(connection)
}

/// Runs the session up to and including `DATA`, so that the server is ready to receive the message.
async fn start_transaction(
    sender: &EmailSender,
    login: Option<Login>,
    message: &Message,
) -> Result<AsyncSmtpConnection, SessionError> {
    let mut connection = open(sender, login).await?;
    for recipient in message.envelope().to() {
        let rcpt = Rcpt::new(recipient.clone(), Vec::new());
        run_step("recipient", COMMAND_TIMEOUT, connection.command(rcpt)).await?;
    }
    run_step("data", DATA_TIMEOUT, connection.command(Data)).await?;
    Ok(connection)
}

async fn authenticate(
    connection: &mut AsyncSmtpConnection,
    login: Login,
) -> Result<Response, lettre::transport::smtp::Error> {
    let (user, token) = match login {
        Login::Password(credentials) => {
            return connection.auth(DEFAULT_MECHANISMS, &credentials).await;
        }
        Login::Token { user, token } => (user, token),
    };

    let initial_response = STANDARD.encode(format!("user={user}\x01auth=Bearer {token}\x01\x01"));
    let reply = connection.command(format!("AUTH XOAUTH2 {initial_response}\r\n")).await?;
    // Gmail rejects a token by sending a challenge, and only gives the reason after an empty reply,
    // which lettre's own XOAUTH2 support doesn't send.
    if reply.has_code(AUTH_CHALLENGE_CODE) { connection.command("\r\n").await } else { Ok(reply) }
}

/// Returns the `EHLO` identity: the fully qualified host name if there is one, or else the local IP
/// address.
fn ehlo_identity(address: Option<SocketAddr>) -> ClientId {
    let name = hyperverge_platform::os::host_name();
    let is_fqdn = name.contains('.')
        && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'.');
    match address.map(|address| address.ip()) {
        _ if is_fqdn => ClientId::Domain(name),
        Some(IpAddr::V4(ip)) => ClientId::Ipv4(ip),
        Some(IpAddr::V6(ip)) => ClientId::Ipv6(ip),
        None => ClientId::Ipv4(Ipv4Addr::LOCALHOST),
    }
}

/// Runs STARTTLS and, if TLS is required, verifies the server's certificate.
///
/// Opportunistic TLS accepts any certificate (RFC 7435). Relays often have a self-signed one, and
/// anyone who could impersonate the server could also hide its STARTTLS offer.
///
/// lettre doesn't accept a custom verifier, so it only checks that the server holds the certificate's
/// key, and the connector then verifies the certificate. Only `EHLO` is sent in between.
async fn upgrade_to_tls(
    connection: &mut AsyncSmtpConnection,
    connector: &Connector,
    server: &SmtpServer,
    client_id: &ClientId,
) -> Result<(), SessionError> {
    let host = server.host();
    let handshake = async {
        let parameters = TlsParametersBuilder::new(host.trim_matches(['[', ']']).to_owned())
            .certificate_store(CertificateStore::None)
            .dangerous_accept_invalid_certs(true)
            .dangerous_accept_invalid_hostnames(true)
            .build()?;
        connection.starttls(parameters, client_id).await?;
        connection.certificate_chain()
    };
    let chain = run_step("STARTTLS", COMMAND_TIMEOUT, handshake).await?;
    if server.tls == SmtpTlsMode::Opportunistic {
        return Ok(());
    }
    Ok(connector.verify_chain(host, chain)?)
}

/// Returns `true` if retrying won't help. This excludes the 5xx replies that Gmail and Microsoft
/// 365 send for daily quotas, which reset automatically.
fn is_permanent_failure(error: &lettre::transport::smtp::Error) -> bool {
    let text = error.to_string();
    error.is_permanent()
        && !["5.4.5", "SubmissionQuotaExceeded"].iter().any(|marker| text.contains(marker))
}

fn classify_setup_error(error: &SessionError, sender: &EmailSender) -> AttemptResult {
    let reason = advice::describe(error, sender);
    match error {
        SessionError::Smtp { source, .. } if is_permanent_failure(source) => {
            AttemptResult::Rejected { error: reason }
        }
        SessionError::Smtp { .. } | SessionError::Connect(_) | SessionError::Timeout { .. } => {
            AttemptResult::Failed { error: reason, retry_after: None }
        }
    }
}

fn classify_send_error(error: &lettre::transport::smtp::Error) -> AttemptResult {
    let reason = to_single_line(&format!("message: {error}"), MAX_DELIVERY_ERROR_CHARS);
    if is_permanent_failure(error) {
        AttemptResult::Rejected { error: reason }
    } else if error.is_transient() || error.is_permanent() {
        AttemptResult::Failed { error: reason, retry_after: None }
    } else {
        AttemptResult::Unknown { error: reason }
    }
}

/// A stream that fails once the server has sent more than a fixed number of bytes.
#[derive(Debug)]
struct ReadLimitedStream {
    inner: Box<dyn Stream>,
    remaining: usize,
}

impl AsyncTokioStream for ReadLimitedStream {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        // Return a placeholder. lettre only passes this on to callers, and nothing here uses it.
        Ok((Ipv4Addr::UNSPECIFIED, 0).into())
    }
}

impl AsyncRead for ReadLimitedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.remaining == 0 {
            return Poll::Ready(Err(io::Error::other("the server's response is too long")));
        }

        let initial_len = buffer.filled().len();
        ready!(Pin::new(&mut self.inner).poll_read(cx, buffer))?;
        let bytes_read = buffer.filled().len() - initial_len;
        self.remaining = self.remaining.saturating_sub(bytes_read);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for ReadLimitedStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}
