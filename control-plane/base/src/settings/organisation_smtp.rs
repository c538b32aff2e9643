//! An organisation's own SMTP server, which is used unless the operator sets `mail.smtp_url`.

use super::smtp_url::{SmtpServer, SmtpUrlError};
use super::{MailSettings, Secret, parse_sender};
use crate::limits::MAX_SMTP_FIELD_BYTES;
use hyperverge_control_core::notification::smtp::SmtpSecurity;
use hyperverge_protocol::placeholders::url_encode;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use url::Host;

/// The SMTP settings that an owner has entered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrganisationSmtp {
    pub host: String,
    pub port: u16,
    pub security: SmtpSecurity,
    /// Empty if the server doesn't require authentication.
    pub username: String,
    pub password: Secret,
    pub from: String,
}

impl OrganisationSmtp {
    /// Returns the equivalent `[mail]` section, with the limits from the operator's `defaults`.
    pub fn to_mail_settings(&self, defaults: &MailSettings) -> MailSettings {
        MailSettings { smtp_url: self.url(), from: self.from.clone(), ..defaults.clone() }
    }

    /// Returns `true` if the password of `other` may be reused, because it would be sent to the
    /// same account on the same server.
    pub fn has_same_account(&self, other: &Self) -> bool {
        self.parsed_host() == other.parsed_host()
            && self.port == other.port
            && self.username == other.username
    }

    /// Returns an error for each invalid field.
    pub fn validate(&self) -> Vec<FieldProblem> {
        let mut problems = Vec::new();
        let mut require = |is_valid: bool, field: &str, rule: &str| {
            if !is_valid {
                problems.push(FieldProblem::new(field, rule));
            }
        };

        let rule = format!("must be a single line of at most {MAX_SMTP_FIELD_BYTES} bytes");
        for (field, text) in [
            ("host", self.host.as_str()),
            ("username", self.username.as_str()),
            ("password", self.password.expose()),
            ("from", self.from.as_str()),
        ] {
            let is_valid = text.len() <= MAX_SMTP_FIELD_BYTES && !text.contains(char::is_control);
            require(is_valid, field, &rule);
        }

        require(
            self.parsed_host().is_some(),
            "host",
            "must be a hostname or IP address without a scheme or port, such as smtp.example.com",
        );
        require(self.port != 0, "port", "must be between 1 and 65535, not 0");
        require(
            parse_sender(&self.from).is_some(),
            "from",
            "must be an email address, such as Alerts <alerts@example.com>",
        );
        require(
            self.password.is_empty() || !self.username.is_empty(),
            "username",
            "is required with a password",
        );
        require(
            self.username.is_empty() || !self.password.is_empty(),
            "password",
            "is required when you set or change the host, port or username",
        );
        let server = SmtpServer::parse(self.url().expose());
        require(
            !matches!(server, Err(SmtpUrlError::PasswordWithoutTls)),
            "security",
            "must be starttls or tls, so that the password is not sent unencrypted",
        );
        problems
    }

    fn parsed_host(&self) -> Option<Host> {
        self.host.parse().map(Host::Ipv6).or_else(|_| Host::parse(&self.host)).ok()
    }

    fn url(&self) -> Secret {
        let (scheme, query) = match self.security {
            SmtpSecurity::StartTls => ("smtp", "?tls=required"),
            SmtpSecurity::Tls => ("smtps", ""),
            SmtpSecurity::None => ("smtp", "?tls=none"),
        };
        let login = if self.username.is_empty() {
            String::new()
        } else {
            let password = url_encode(self.password.expose());
            format!("{}:{password}@", url_encode(&self.username))
        };
        let host = self.parsed_host().map(|host| host.to_string()).unwrap_or_default();
        Secret::new(format!("{scheme}://{login}{host}:{}{query}", self.port))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use lettre::transport::smtp::authentication::Credentials;

    #[test]
    fn special_characters_reach_the_server_unchanged() {
        let username = "a+b@example.com";
        let password = "p@ss/w:o?r#d %41+é";
        for (host, expected_host) in [("SMTP.example.com", "smtp.example.com"), ("::1", "[::1]")] {
            let smtp = OrganisationSmtp {
                host: host.into(),
                port: 587,
                security: SmtpSecurity::StartTls,
                username: username.into(),
                password: Secret::new(password),
                from: username.into(),
            };
            assert!(smtp.validate().is_empty());

            let server = SmtpServer::parse(smtp.url().expose()).unwrap();
            assert_eq!(server.host(), expected_host);
            assert_eq!(
                server.credentials,
                Some(Credentials::new(username.into(), password.into()))
            );
        }
    }
}
