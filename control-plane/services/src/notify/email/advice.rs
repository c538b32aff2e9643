//! Explains which setting to change after an SMTP session fails.

use super::session::SessionError;
use super::{EmailSender, ServerSource};
use crate::limits::MAX_DELIVERY_ERROR_CHARS;
use crate::notify::attempt::to_single_line;
use crate::notify::connect::ConnectError;
use hyperverge_control_base::settings::smtp_url::SmtpTlsMode;
use lettre::transport::smtp::Error as SmtpError;
use std::io::{self, ErrorKind};

const CHECK_SECURITY: &str =
    "check the port and security mode (usually 587 with STARTTLS, or 465 with TLS)";

/// The reply of a server that requires authentication or STARTTLS first (RFC 4954 and RFC 3207).
const AUTHENTICATION_REQUIRED: u16 = 530;

const CHECK_PASSWORD: &str = "check the username and password";
const USE_OAUTH: &str = "use OAuth: set [mail] smtp_url and [mail_oauth] in control-plane.toml";

/// Advice for replies that contain a lower-case phrase. The first match wins, because Microsoft 365
/// uses 5.7.139 both for a wrong password and for policies that no password can satisfy.
const PROVIDER_ADVICE: [(&str, &str); 9] = [
    ("smtpclientauthentication is disabled", "ask your admin to enable SMTP AUTH for the mailbox"),
    ("basic authentication is", USE_OAUTH),
    ("security defaults", "security defaults block this login: use OAuth ([mail_oauth])"),
    ("credentials were incorrect", CHECK_PASSWORD),
    ("password has expired", "renew the account's password"),
    ("account is locked", "ask your admin to unlock the account"),
    ("5.7.139", "ask your admin about SMTP AUTH and sign-in policies, or use OAuth"),
    ("application-specific password", "use an app password, or OAuth"),
    ("web browser", "sign in to the account in a browser to unblock it"),
];

/// Describes the failure in one line. A long server reply is truncated, so that the advice fits.
pub(super) fn describe(error: &SessionError, sender: &EmailSender) -> String {
    let advice = match error {
        SessionError::Connect(error) => connection_advice(error, sender.source),
        SessionError::Smtp { step, source } => reply_advice(step, source, sender),
        SessionError::Timeout { step: "hello", .. } => Some(CHECK_SECURITY),
        SessionError::Timeout { .. } => None,
    };
    let advice = advice.map(|advice| format!("; {advice}")).unwrap_or_default();
    to_single_line(&cause(error), MAX_DELIVERY_ERROR_CHARS.saturating_sub(advice.len())) + &advice
}

fn cause(error: &SessionError) -> String {
    match error {
        SessionError::Connect(ConnectError::Connect(address, error)) => {
            format!("cannot connect to {address}: {}", error.kind())
        }
        SessionError::Connect(ConnectError::Tls(host, error)) if is_not_tls(error) => {
            format!("{host} did not respond with TLS")
        }
        // Don't quote the response, which could come from any service on a private network.
        SessionError::Smtp { step: "hello", source } if source.status().is_none() => {
            "the server did not send an SMTP greeting".to_owned()
        }
        SessionError::Smtp { step: "STARTTLS", source } if source.is_client() => {
            "the server does not support STARTTLS".to_owned()
        }
        SessionError::Smtp { step: "login", source } if source.is_client() => {
            "the server does not offer password login".to_owned()
        }
        _ => error.to_string(),
    }
}

fn connection_advice(error: &ConnectError, source: ServerSource) -> Option<&'static str> {
    Some(match error {
        ConnectError::Connect(..) if source == ServerSource::Default => {
            "no SMTP server is set up; an owner can add one under Settings > Email, or with \
             `hyperverge smtp set`"
        }
        ConnectError::Connect(_, error) if error.kind() != ErrorKind::ConnectionRefused => {
            "check the SMTP host, and whether a firewall or your hosting provider blocks the port"
        }
        ConnectError::Connect(..) | ConnectError::Resolve(..) | ConnectError::NoAddress(_)
            if source == ServerSource::Operator =>
        {
            "check the host and port in [mail] smtp_url"
        }
        ConnectError::Connect(..) => "check the SMTP host and port (usually 587 or 465)",
        ConnectError::Resolve(..) | ConnectError::NoAddress(_) => "check the SMTP host",
        ConnectError::Tls(_, error) if is_not_tls(error) => CHECK_SECURITY,
        _ => return None,
    })
}

fn reply_advice(step: &str, error: &SmtpError, sender: &EmailSender) -> Option<&'static str> {
    let reply = error.to_string().to_ascii_lowercase();
    let known_reply = PROVIDER_ADVICE.iter().find(|(phrase, _)| reply.contains(phrase));
    // A later reply would describe the recipient's account.
    if let ("login" | "sender", Some((_, advice))) = (step, known_reply) {
        return Some(advice);
    }

    let code = error.status().map(u16::from);
    Some(match step {
        _ if code == Some(AUTHENTICATION_REQUIRED) => {
            "use STARTTLS or TLS, with a username and password"
        }
        "hello" if code.is_none() => CHECK_SECURITY,
        "STARTTLS" if sender.server.tls == SmtpTlsMode::Opportunistic => {
            "fix TLS on the server, or add ?tls=none to [mail] smtp_url"
        }
        "STARTTLS" if error.is_client() => CHECK_SECURITY,
        "login" if error.is_client() => "use STARTTLS or TLS, or remove the username",
        "login" if error.is_permanent() && sender.oauth_tokens.is_some() => {
            "check that the [mail_oauth] application may send as this user"
        }
        "login" if error.is_permanent() => CHECK_PASSWORD,
        "sender" if error.is_permanent() => {
            "check that this account may send from the From address"
        }
        "recipient" if error.is_permanent() => {
            "check the address, and whether the server requires a login"
        }
        _ => return None,
    })
}

/// Returns `true` if a handshake failed because the server speaks plain text or hung up.
fn is_not_tls(error: &io::Error) -> bool {
    let tls_error = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    matches!(tls_error, None | Some(rustls::Error::InvalidMessage(_)))
}
